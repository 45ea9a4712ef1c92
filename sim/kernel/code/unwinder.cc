// Tested by tests/tools/test_hangs.py.
#include "sim/kernel/code/unwinder.h"

#include <elfutils/libdwfl.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <utility>

#include "core/base/check.h"
#include "sim/kernel/code/authors.h"
#include "sim/kernel/code/code_file.h"

namespace keelson::packaged {

namespace {

constexpr pid_t kOnlyThread = 1;
constexpr std::size_t kMaxFrames = 64;

const Tracee& unwound_thread(void* slot) {
  const Tracee* const thread = *static_cast<const Tracee**>(slot);
  CHECK(thread != nullptr);
  return *thread;
}

pid_t give_thread(Dwfl*, void* slot, void** for_thread) {
  return std::exchange(*for_thread, slot) == nullptr ? kOnlyThread : 0;
}

bool give_word(Dwfl*, Dwarf_Addr address, Dwarf_Word* word, void* slot) {
  return unwound_thread(slot).read(address, {reinterpret_cast<char*>(word), sizeof *word});
}

bool give_registers(Dwfl_Thread* thread, void* slot) {
  const user_regs_struct& all = unwound_thread(slot).registers();
  const Dwarf_Word by_number[] = {all.rax, all.rdx, all.rcx, all.rbx, all.rsi, all.rdi,
                                  all.rbp, all.rsp, all.r8,  all.r9,  all.r10, all.r11,
                                  all.r12, all.r13, all.r14, all.r15, all.rip};
  return dwfl_thread_state_registers(thread, 0, std::size(by_number), by_number);
}

int find_no_debug_file(Dwfl_Module*, void**, const char*, Dwarf_Addr, const char*, const char*,
                       GElf_Word, char**) {
  return -1;
}

int take_frame(Dwfl_Frame* frame, void* found) {
  auto& addresses = *static_cast<std::vector<std::uint64_t>*>(found);
  Dwarf_Addr address = 0;
  bool is_exact = false;
  if (!dwfl_frame_pc(frame, &address, &is_exact)) return DWARF_CB_ABORT;
  addresses.push_back(is_exact ? address : address - 1);  // A return address follows its call.
  return addresses.size() < kMaxFrames ? DWARF_CB_OK : DWARF_CB_ABORT;
}

constexpr Dwfl_Callbacks kFileCallbacks = {nullptr, find_no_debug_file, nullptr, nullptr};
constexpr Dwfl_Thread_Callbacks kThreadCallbacks = {give_thread,    nullptr, give_word,
                                                    give_registers, nullptr, nullptr};

}  // namespace

Unwinder::Unwinder(std::vector<LoadedCode> files)
    : files_(std::move(files)), session_(dwfl_begin(&kFileCallbacks)) {
  CHECK(session_ != nullptr);
  on_large_stack([this] {
    for (const auto& [code, base] : files_) {
      const ElfImage& image = code.file->image();
      const int copy = fcntl(image.descriptor(), F_DUPFD_CLOEXEC, 0);
      const std::uint64_t bias = base + image.code().offset - image.code().address;
      const char* const name = code.path.c_str();
      if (copy >= 0 && dwfl_report_elf(session_, name, name, copy, bias, true) == nullptr)
        close(copy);
    }
    dwfl_report_end(session_, nullptr, nullptr);
    (void)dwfl_attach_state(session_, nullptr, kOnlyThread, &kThreadCallbacks, &thread_);
  });
}

Unwinder::~Unwinder() {
  dwfl_end(session_);
}

std::vector<SourceLine> Unwinder::stack_of(const Tracee& thread) {
  CHECK(!thread.has_ended());
  thread.stop_for_ptrace();
  thread_ = &thread;
  std::vector<std::uint64_t> addresses;
  on_large_stack([&] { dwfl_getthread_frames(session_, kOnlyThread, take_frame, &addresses); });
  if (addresses.empty()) addresses.push_back(thread.registers().rip);
  std::vector<SourceLine> stack;
  stack.reserve(addresses.size());
  for (const std::uint64_t address : addresses) stack.push_back(line_at(address));
  return stack;
}

std::string Unwinder::name_of(std::uint64_t address) const {
  GElf_Off offset = 0;
  GElf_Sym symbol = {};
  const char* name = nullptr;
  on_large_stack([&] {
    Dwfl_Module* const file = dwfl_addrmodule(session_, address);
    if (file == nullptr) return;
    name = dwfl_module_addrinfo(file, address, &offset, &symbol, nullptr, nullptr, nullptr);
  });
  if (name == nullptr || offset >= symbol.st_size) return fmt::format("{:#x}", address);
  return readable_name(name) + (offset == 0 ? "" : fmt::format("+{:#x}", offset));
}

SourceLine Unwinder::line_at(std::uint64_t address) const {
  for (const auto& [code, base] : files_) {
    const ElfImage::Part& part = code.file->image().code();
    if (address - base - part.offset < part.bytes.size()) {
      return code.file->line_at(address - base, code.path);
    }
  }
  return {.file = fmt::format("{:#x}", address), .author = Author::runtime};
}

}  // namespace keelson::packaged

// Tested by tests/tools/test_hangs.py and test_places.py.
#include "sim/kernel/instruments/process_code.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/base/check.h"
#include "sim/kernel/code/authors.h"
#include "sim/kernel/code/code_file.h"
#include "sim/kernel/files/mappings.h"
#include "sim/kernel/tracing/stops.h"

namespace keelson::packaged {

namespace {

// No program can map this address, so a return to it stops the thread.
constexpr std::uint64_t kReturnAddress = 0x6b5;

class CalledFunctions final : public ThreadHooks {
 public:
  Taken on_signal(Thread& thread) override {
    if (thread.tracee().registers().rip != kReturnAddress) return Taken::no;
    const auto call = by_thread.extract(thread.id);
    if (call.empty()) return Taken::no;
    thread.tracee().set_registers(call.mapped().first);
    call.mapped().second();
    return Taken::unseen;
  }

  std::map<int, std::pair<user_regs_struct, std::function<void()>>> by_thread;
};

}  // namespace

std::vector<LoadedCode> loaded_code(const Process& process) {
  CHECK(process.mappings != nullptr);
  std::vector<LoadedCode> all;
  for (const CodeArea& area : process.mappings->code_areas()) {
    if (!all.empty() && all.back().base == area.base) continue;
    if (auto file = process.mappings->code_at(area.begin)) {
      all.push_back({{area.path, std::move(file)}, area.base});
    }
  }
  return all;
}

std::string say_function(const Thread& thread) {
  const std::uint64_t address = thread.tracee().registers().rip;
  const std::optional<MappedPlace> place = thread.process.mappings->find(address);
  const std::shared_ptr<CodeFile> file = thread.process.mappings->code_at(address);
  const CodeFunction* const function = place && file ? file->function_at(place->offset) : nullptr;
  if (function == nullptr || function->symbol.empty()) return "";
  return fmt::format("{}+{:#x}", readable_name(function->symbol), place->offset - function->begin);
}

std::string say_source(const Thread& thread, bool unwinds) {
  const std::uint64_t address = thread.tracee().registers().rip;
  const std::optional<MappedPlace> place = thread.process.mappings->find(address);
  const std::shared_ptr<CodeFile> file = thread.process.mappings->code_at(address);
  SourceLine line = place && file ? file->line_at(place->offset, place->path) : SourceLine();
  if (unwinds) {
    const auto rank = [](const SourceLine& each) {
      return std::pair(each.function.empty(), each.author);
    };
    line =
        std::ranges::min(Unwinder(loaded_code(thread.process)).stack_of(thread.tracee()), {}, rank);
  }
  if (line.function.empty()) return "";
  return " in " + line.function + (line.number > 0 ? " (" + line.brief() + ")" : "");
}

Runtime runtime_of(const Process& process) {
  for (const CodeArea& area : process.mappings->code_areas()) {
    if (area.path.ends_with("/libjvm.so")) return Runtime::java;
  }
  if (find_runtime_function(process, "runtime.main")) return Runtime::go;
  return find_runtime_function(process, "PyRun_SimpleStringFlags") ? Runtime::python
                                                                   : Runtime::native;
}

std::optional<std::uint64_t> find_runtime_function(const Process& process,
                                                   const std::string& symbol) {
  CHECK(process.mappings != nullptr);
  for (const CodeArea& area : process.mappings->code_areas()) {
    if (!area.path.starts_with(process.executable) && !area.path.contains("/libpython3")) {
      continue;
    }
    const std::shared_ptr<CodeFile> file = process.mappings->code_at(area.begin);
    const auto offset = file ? file->find_function(symbol) : std::nullopt;
    if (offset) return area.base + *offset;
  }
  return std::nullopt;
}

void call_function(Thread& thread, std::uint64_t function, std::string_view text,
                   std::function<void()> then) {
  CHECK(function != 0 && then != nullptr);
  constexpr std::uint64_t kRedZone = 128, kSpillBytes = 32;
  Tracee& tracee = thread.tracee();
  user_regs_struct registers = tracee.registers();
  registers.orig_rax = stops::kNoCall;
  hooks_of<CalledFunctions>(thread.kernel).by_thread[thread.id] = {registers, std::move(then)};
  Bytes frame(reinterpret_cast<const char*>(&kReturnAddress), sizeof kReturnAddress);
  frame.append(kSpillBytes, '\0').append(text).push_back('\0');
  registers.rsp = (registers.rsp - kRedZone - frame.size()) / 16 * 16 - sizeof kReturnAddress;
  registers.rdi = registers.rsp + sizeof kReturnAddress + kSpillBytes;
  registers.rsi = registers.rax = 0;
  // A thread whose stack is full returns at once.
  registers.rip = tracee.write(registers.rsp, frame) ? function : kReturnAddress;
  tracee.set_registers(registers);
}

}  // namespace keelson::packaged

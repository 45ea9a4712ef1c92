// Tested by tests/sim/kernel/program_test.cc.
#include "sim/kernel/core/injection.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <cstring>
#include <fstream>
#include <vector>

#include "core/base/check.h"
#include "sim/kernel/code/code_file.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/tracing/call_listener.h"
#include "sim/kernel/tracing/memory.h"
#include "sim/kernel/tracing/time_instructions.h"
#include "sim/tripwire/tripwire.h"

namespace keelson::packaged {

namespace {

using namespace std::string_view_literals;

constexpr std::string_view kTrap = "\x0f\x0b"sv;  // ud2

void give_time(Thread& thread, user_regs_struct& registers, bool names_processor) {
  Clocks& clocks = thread.kernel.clocks;
  read_clock(clocks.page());
  thread.clock_reads = clocks.page().reads;
  constexpr std::int64_t kTicksPerNs = 3;
  const auto ticks = static_cast<std::uint64_t>(clocks.now().ns * kTicksPerNs);
  registers.rax = ticks & 0xffffffff;
  registers.rdx = ticks >> 32;
  if (names_processor) registers.rcx = thread.scheduling.processor;
}

void give_cpuid(user_regs_struct& registers) {
  const CpuidAnswer answer = cpuid_of_any_core(static_cast<std::uint32_t>(registers.rax),
                                               static_cast<std::uint32_t>(registers.rcx));
  registers.rax = answer.eax;
  registers.rbx = answer.ebx;
  registers.rcx = answer.ecx;
  registers.rdx = answer.edx;
}

// Does the work of rdrand, rdseed and rdpid. `prefixes` say which it is, and name the register.
void give_random(Thread& thread, user_regs_struct& all, BytesView prefixes, char operand) {
  const unsigned rex = !prefixes.empty() && (prefixes.back() & 0xf0) == 0x40 ? prefixes.back() : 0;
  const std::array targets = {&all.rax, &all.rcx, &all.rdx, &all.rbx, &all.rsp, &all.rbp,
                              &all.rsi, &all.rdi, &all.r8,  &all.r9,  &all.r10, &all.r11,
                              &all.r12, &all.r13, &all.r14, &all.r15};
  auto& target = *targets.at((rex & 1) * 8 + (operand & 7));
  if (prefixes.starts_with(kRdpidPrefix)) {
    target = thread.scheduling.processor;
    return;
  }
  std::uint64_t value = 0;
  thread.kernel.fill_randomly({reinterpret_cast<char*>(&value), sizeof value});
  if ((rex & 8) != 0) {
    target = value;
  } else if (prefixes.starts_with('\x66')) {
    target = (target & ~0xffffULL) | (value & 0xffff);
  } else {
    target = value & 0xffffffff;
  }
  constexpr std::uint64_t kArithmeticFlags = 0x8d5, kCarry = 1;
  all.eflags = (all.eflags & ~kArithmeticFlags) | kCarry;
}

// glibc asks cpuid at each start, which would be slow, and uses no core's number.
bool needs_cpuid_replaced(std::string_view path) {
  const std::string_view name = path.substr(path.rfind('/') + 1);
  return !host_traps_cpuid() && !name.starts_with("ld-linux") && !name.starts_with("libc.so");
}

}  // namespace

std::vector<Region> regions_of(const Process& process) {
  const sim::TripwireLifted lifted;  // Only the real kernel knows the anonymous memory.
  std::ifstream maps(fmt::format("/proc/{}/maps", process.real_id));
  std::vector<Region> regions;
  for (std::string line; std::getline(maps, line);) {
    Region region;
    char modes[8] = {};
    if (std::sscanf(line.c_str(), "%lx-%lx %7s", &region.begin, &region.end, modes) != 3) continue;
    region.modes = modes;
    // Programs do not see the reservation, which may have merged with one of theirs.
    if (region.modes == "---p" && region.begin < kReservedEnd) {
      region.end = std::min(region.end, kReservedBegin);
    }
    if (region.begin < region.end) regions.push_back(region);
  }
  return regions;
}

void prepare_code(Thread& thread, std::uint64_t begin, std::uint64_t size, int descriptor,
                  std::uint64_t offset, std::string_view path) {
  FileRange range = {.offset = offset, .size = size};
  CHECK(begin % kPageBytes == 0 && fstat(descriptor, &range.file) == 0);
  const auto length = static_cast<std::uint64_t>(range.file.st_size);
  range.size = std::min(size, length - std::min(length, offset));
  const auto read = [&] {
    std::string code(range.size, '\0');
    const ssize_t got = pread(descriptor, code.data(), code.size(), static_cast<off_t>(offset));
    code.resize(static_cast<std::size_t>(std::max<ssize_t>(got, 0)));
    return code;
  };
  std::shared_ptr<CodeFile> file;
  const BeginsInstruction is_cpuid = [&](std::uint64_t at) {
    if (!file && needs_cpuid_replaced(path)) file = CodeFile::open(descriptor);
    return file && file->begins_instruction(offset + at);
  };
  // A file in memory has no name, and may change without a trace in its times.
  const std::vector<TimeInstruction> found = range.file.st_nlink != 0
                                                 ? find_time_instructions(range, read, is_cpuid)
                                                 : find_time_instructions(read(), is_cpuid);
  for (const TimeInstruction& instruction : found) {
    const std::uint64_t address = begin + instruction.offset;
    Bytes code(instruction.size, '\0');
    if (!thread.tracee().read(address, code)) continue;
    thread.process.loaded.replaced[address] = code;
    thread.tracee().change_code(address, kTrap);
  }
}

bool emulate_instruction(Thread& thread) {
  Tracee& tracee = thread.tracee();
  const int signal = tracee.stop_signal();
  user_regs_struct registers = tracee.registers();
  Bytes code(3, '\0');
  if ((signal != SIGSEGV && signal != SIGILL) || !tracee.read(registers.rip, code)) return false;
  Bytes prefixes;
  if (signal == SIGILL) {
    // The prefixes of an instruction are still there, before its trap.
    prefixes = code.substr(0, code.find(kTrap.front()));
    const auto found = thread.process.loaded.replaced.find(registers.rip + prefixes.size());
    if (found == thread.process.loaded.replaced.end()) return false;
    code = found->second;
  }
  std::size_t size = size_of_time_instruction(code);
  if (size != 0) {
    give_time(thread, registers, size == 3);
  } else if (code.starts_with(kCpuid)) {
    size = kCpuid.size();
    give_cpuid(registers);
  } else if (signal == SIGILL) {
    size = code.size();
    give_random(thread, registers, prefixes, code.back());
  } else {
    return false;
  }
  registers.rip += prefixes.size() + size;
  tracee.set_registers(registers);
  // Stored runs from hosts that cannot trap cpuid have no change of threads there.
  if (signal == SIGILL && code == kCpuid) return true;
  thread.kernel.clocks.end_turn();  // A loop may wait for another thread while it reads the time.
  return true;
}

long call_in_program(Thread& thread, long number, const std::array<std::uint64_t, 6>& arguments) {
  return thread.tracee().call(traced_instruction(), number, arguments);
}

long open_in_program(Thread& thread, int descriptor, int flags) {
  // The dynamic loader maps a library in several parts, and each real call stops the thread twice.
  struct stat file = {};
  CHECK(fstat(descriptor, &file) == 0);
  const std::array<std::uint64_t, 3> key = {file.st_dev, file.st_ino,
                                            static_cast<std::uint64_t>(flags)};
  Process::RealFile& known = thread.process.real_file;
  if (known.descriptor >= 0 && known.key == key) return known.descriptor;
  // Descriptors are closed in batches. A new process may have inherited some.
  constexpr long kBatch = 32;
  if (known.descriptor < 0 || known.descriptor >= kBatch) {
    CHECK(call_in_program(thread, SYS_close_range, {0, kClockFile - 1}) == 0);
  }
  ClockPage& page = thread.kernel.clocks.page();
  const std::string path = fmt::format("/proc/{}/fd/{}", getpid(), descriptor);
  CHECK(path.size() < sizeof page.scratch);
  std::memcpy(page.scratch, path.c_str(), path.size() + 1);
  const long opened = call_in_program(
      thread, SYS_openat,
      {static_cast<std::uint64_t>(AT_FDCWD), kClockPageAddress + offsetof(ClockPage, scratch),
       static_cast<std::uint64_t>(flags), 0, 0, 0});
  // Programs can read this memory: nothing in it depends on the real process.
  std::memset(page.scratch, 0, path.size());
  known = {.key = key, .descriptor = opened};
  return opened;
}

std::string place_of(const Thread& thread, std::uint64_t address) {
  const auto place = thread.kernel.upper.mapped_at(thread.process, address);
  if (!place) return fmt::format("{:#x}", address);
  return fmt::format("{}+{:#x}", place->path.substr(place->path.rfind('/') + 1), place->offset);
}

}  // namespace keelson::packaged

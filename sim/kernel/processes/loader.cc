// Tested by tests/sim/kernel/program_test.cc.
#include "sim/kernel/processes/loader.h"

#include <elf.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <csignal>
#include <cstring>
#include <fstream>
#include <vector>

#include "core/base/check.h"
#include "sim/kernel/kernel.h"
#include "sim/kernel/calls/memory.h"
#include "sim/tripwire/tripwire.h"

extern "C" const char _binary_vdso_so_start[];

namespace keelson::packaged {

namespace {

using namespace std::string_view_literals;

constexpr std::string_view kTrap = "\x0f\x0b"sv;  // ud2

// Where the shared object has its syscall instruction.
std::uint64_t system_call_address() {
  Elf64_Ehdr header = {};
  std::memcpy(&header, _binary_vdso_so_start, sizeof header);
  CHECK(header.e_entry != 0 && header.e_entry < kPageBytes);
  return kVdsoAddress + header.e_entry;
}

struct Region {
  std::uint64_t begin = 0, end = 0, offset = 0;
  bool is_code = false;
  std::string file = {};
};

std::vector<Region> regions_of(const Thread& thread) {
  const sim::TripwireLifted lifted;  // How the real kernel tells of the program.
  std::ifstream maps(fmt::format("/proc/{}/maps", thread.process.real_id));
  std::vector<Region> regions;
  for (std::string line; std::getline(maps, line);) {
    Region region;
    char modes[8] = {}, file[4096] = {};
    if (std::sscanf(line.c_str(), "%lx-%lx %7s %lx %*s %*s %4095[^\n]", &region.begin, &region.end,
                    modes, &region.offset, file) < 4) {
      continue;
    }
    region.is_code = modes[2] == 'x';
    region.file = file;
    regions.push_back(region);
  }
  return regions;
}

// The first call in a program that has no syscall instruction of ours yet.
void map_clocks(Thread& thread) {
  Tracee& tracee = thread.tracee();
  const std::uint64_t begin = tracee.registers().rip;
  std::array<char, 8> code = {};
  CHECK(tracee.read(begin, code));
  tracee.change_code(begin, "\x0f\x05\x0f\x0b\x0f\x0b\x0f\x0b"sv);
  const auto map = [&](std::uint64_t address, int protection, std::uint64_t offset) {
    const long mapped = tracee.call(begin, SYS_mmap,
                                    {address, kPageBytes, static_cast<std::uint64_t>(protection),
                                     MAP_SHARED | MAP_FIXED, kClockFile, offset});
    CHECK(mapped == static_cast<long>(address));
  };
  map(kVdsoAddress, PROT_READ | PROT_EXEC, 0);
  map(kClockPageAddress, PROT_READ | PROT_WRITE, kPageBytes);
  tracee.change_code(begin, {code.data(), code.size()});
}

// The vector that the kernel leaves above the arguments and the environment.
void prepare_auxiliary_vector(Tracee& tracee) {
  std::uint64_t at = tracee.registers().rsp;
  const auto next = [&] {
    const auto word = read_value<std::uint64_t>(tracee, at);
    CHECK(word.has_value());
    at += sizeof *word;
    return *word;
  };
  const std::uint64_t arguments = next();
  at += (arguments + 1) * sizeof at;
  while (next() != 0) continue;
  for (std::uint64_t key = next(); key != AT_NULL; key = next()) {
    const std::uint64_t place = at;
    const std::uint64_t value = next();
    if (key == AT_SYSINFO_EHDR) CHECK(write_value(tracee, place, kVdsoAddress) == 0);
    if (key == AT_RANDOM) CHECK(tracee.write(value, "keelson keelson "));
  }
}

}  // namespace

void prepare_program(Thread& thread) {
  map_clocks(thread);
  prepare_auxiliary_vector(thread.tracee());
  for (const Region& region : regions_of(thread)) {
    const bool is_ours = region.begin == kVdsoAddress;
    if (!region.is_code || !region.file.starts_with('/') || is_ours) continue;
    FileRange range = {.offset = region.offset, .size = region.end - region.begin};
    const bool is_there = stat(region.file.c_str(), &range.file) == 0;
    prepare_code(thread, region.begin, range.size, is_there ? &range : nullptr);
  }
}

void prepare_code(Thread& thread, std::uint64_t begin, std::uint64_t size,
                  const FileRange* source) {
  CHECK(begin % kPageBytes == 0);
  const auto read = [&] {
    std::string code(size, '\0');
    if (!thread.tracee().read(begin, code)) code.clear();
    return code;
  };
  const std::vector<TimeInstruction> found =
      source != nullptr ? find_time_instructions(*source, read) : find_time_instructions(read());
  for (const TimeInstruction& instruction : found) {
    thread.process.replaced[begin + instruction.offset] = instruction.size;
    thread.tracee().change_code(begin + instruction.offset, kTrap);
  }
}

bool emulate_instruction(Thread& thread) {
  Tracee& tracee = thread.tracee();
  const int signal = tracee.stop_signal();
  if (signal != SIGSEGV && signal != SIGILL) return false;
  user_regs_struct registers = tracee.registers();
  std::size_t size = 0;
  if (signal == SIGILL) {
    const auto found = thread.process.replaced.find(registers.rip);
    if (found != thread.process.replaced.end()) size = found->second;
  } else {
    std::array<char, 3> code = {};
    if (!tracee.read(registers.rip, code)) return false;
    size = size_of_time_instruction({code.data(), code.size()});
  }
  if (size == 0) return false;
  Clocks& clocks = thread.process.kernel.clocks;
  clocks.spend(std::chrono::nanoseconds(50));
  constexpr std::int64_t kTicksPerNs = 3;
  const auto ticks = static_cast<std::uint64_t>(clocks.now().ns * kTicksPerNs);
  registers.rax = ticks & 0xffffffff;
  registers.rdx = ticks >> 32;
  constexpr std::size_t kRdtscpBytes = 3;
  if (size == kRdtscpBytes) registers.rcx = 0;  // rdtscp also returns the number of the processor.
  registers.rip += size;
  tracee.set_registers(registers);
  return true;
}

long call_in_program(Thread& thread, long number, const std::array<std::uint64_t, 6>& arguments) {
  return thread.tracee().call(system_call_address(), number, arguments);
}

long open_in_program(Thread& thread, int descriptor, int flags) {
  ClockPage& page = thread.process.kernel.clocks.page();
  const std::string path = fmt::format("/proc/{}/fd/{}", getpid(), descriptor);
  CHECK(path.size() < sizeof page.scratch);
  std::memcpy(page.scratch, path.c_str(), path.size() + 1);
  const long opened = call_in_program(
      thread, SYS_openat,
      {static_cast<std::uint64_t>(AT_FDCWD), kClockPageAddress + offsetof(ClockPage, scratch),
       static_cast<std::uint64_t>(flags), 0, 0, 0});
  // Programs can read this memory: nothing in it depends on the real process.
  std::memset(page.scratch, 0, path.size());
  return opened;
}

std::string place_of(Thread& thread, std::uint64_t address) {
  for (const Region& region : regions_of(thread)) {
    if (address < region.begin || address >= region.end) continue;
    const std::string name = region.file.substr(region.file.rfind('/') + 1);
    return fmt::format("{}+{:#x}", name, address - region.begin + region.offset);
  }
  return fmt::format("{:#x}", address);
}

}  // namespace keelson::packaged

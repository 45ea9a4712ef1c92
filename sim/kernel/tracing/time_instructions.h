// Finds the instructions in a program's code whose results do not come from the seed: rdtsc and
// rdtscp, which read the processor's time, rdrand and rdseed, and rdpid and cpuid. It also has the
// answers of cpuid.
#pragma once

#include <sys/stat.h>

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace keelson::packaged {

// This prefix turns rdseed into rdpid, which reads the number of the core.
inline constexpr char kRdpidPrefix = '\xf3';
inline constexpr std::string_view kCpuid = "\x0f\xa2";

struct TimeInstruction {
  std::uint64_t offset = 0;
  std::size_t size = 0;
  bool operator==(const TimeInstruction&) const = default;
};

// The size of the instruction that `code` begins with, or 0 if that does not read the time.
std::size_t size_of_time_instruction(std::string_view code);

// Takes an offset in the code, and returns true if an instruction begins there.
using BeginsInstruction = std::function<bool(std::uint64_t offset)>;

// Finds only the forms that compilers emit: two bytes alone are often part of another instruction.
// cpuid has no such form, so it is found only with `begins_instruction`.
std::vector<TimeInstruction> find_time_instructions(
    std::string_view code, const BeginsInstruction& begins_instruction = {});

// A range of a file on this computer.
struct FileRange {
  struct stat file = {};
  std::uint64_t offset = 0;
  std::uint64_t size = 0;
};

// The same for code from a file. `read` is called only the first time, or if the file has changed:
// a storm starts a program many times, and a search of its libraries takes longer than the start.
std::vector<TimeInstruction> find_time_instructions(
    const FileRange& range, const std::function<std::string()>& read,
    const BeginsInstruction& begins_instruction = {});

// The answers of the cpuid instruction, without what tells the host's cores apart.

struct CpuidAnswer {
  std::uint32_t eax = 0;
  std::uint32_t ebx = 0;
  std::uint32_t ecx = 0;
  std::uint32_t edx = 0;
};

// Returns what the host's first core would answer.
CpuidAnswer cpuid_of_any_core(std::uint32_t leaf, std::uint32_t subleaf);

// Most AMD processors cannot make cpuid fault.
bool host_traps_cpuid();

// Makes cpuid fault in the simulator itself, or work again. This is for speed: a switch between two
// threads that differ in this writes a model-specific register, which in a virtual machine doubles
// the cost of a simulated system call. If the simulator then executes cpuid, the trap is lifted.
void set_own_cpuid_trap(bool is_wanted);

}  // namespace keelson::packaged

// The answers of the cpuid instruction, without what tells the host's cores apart.
#pragma once

#include <cstdint>

namespace keelson::packaged {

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

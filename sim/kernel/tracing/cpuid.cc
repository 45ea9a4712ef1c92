// Tested by tests/scenarios/programs/test_hosts.py.
#include "sim/kernel/tracing/cpuid.h"

#include <asm/prctl.h>
#include <cpuid.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <csignal>
#include <map>
#include <utility>

namespace keelson::packaged {

namespace {

constexpr std::uint32_t kFeaturesLeaf = 1;
constexpr std::uint32_t kMoreFeaturesLeaf = 7;
constexpr std::uint32_t kTopologyLeaf = 0xb;
constexpr std::uint32_t kCoreTypeLeaf = 0x1a;
constexpr std::uint32_t kNewTopologyLeaf = 0x1f;
constexpr std::uint32_t kAmdIdsLeaf = 0x8000001e;
constexpr std::uint32_t kAmdTopologyLeaf = 0x80000026;

// The handler of SIGSEGV reads this, and has no argument for it.
struct OwnTrap {
  volatile bool is_set = false;
  bool is_possible = true;
  struct sigaction former_action = {};
};
constinit OwnTrap own_trap;

void lift_own_trap() {
  syscall(SYS_arch_prctl, ARCH_SET_CPUID, 1);
  sigaction(SIGSEGV, &own_trap.former_action, nullptr);
  own_trap.is_set = false;
}

// The instruction runs again. If it was no cpuid, it faults again and reaches the former handler.
void on_own_fault(int signal, siginfo_t* about, void*) {
  lift_own_trap();
  if (about->si_code <= SI_USER) raise(signal);
}

CpuidAnswer ask_processor(std::uint32_t leaf, std::uint32_t subleaf) {
  set_own_cpuid_trap(false);
  CpuidAnswer answer;
  // Intel answers an unknown leaf like its highest one, which may hold the core's number.
  if (__get_cpuid_count(leaf, subleaf, &answer.eax, &answer.ebx, &answer.ecx, &answer.edx) == 0) {
    return {};
  }
  switch (leaf) {
    case kFeaturesLeaf:
      answer.ebx &= 0xffffffU;
      break;
    case kMoreFeaturesLeaf:
      // rdpid cannot be trapped. Programs that find it missing ask the kernel.
      if (subleaf == 0) answer.ecx &= ~std::uint32_t{bit_RDPID};
      break;
    case kTopologyLeaf:
    case kNewTopologyLeaf:
    case kAmdTopologyLeaf:
      answer.edx = 0;
      break;
    case kCoreTypeLeaf:
      return {};
    case kAmdIdsLeaf:
      return {.eax = 0, .ebx = answer.ebx & ~0xffU, .ecx = answer.ecx & ~0xffU, .edx = answer.edx};
    default:
      break;
  }
  return answer;
}

}  // namespace

bool host_traps_cpuid() {
  static const bool kTraps = syscall(SYS_arch_prctl, ARCH_SET_CPUID, own_trap.is_set ? 0 : 1) == 0;
  return kTraps;
}

void set_own_cpuid_trap(bool is_wanted) {
  if (is_wanted == own_trap.is_set || !own_trap.is_possible) return;
  if (!is_wanted) return lift_own_trap();
  struct sigaction action = {};
  action.sa_sigaction = on_own_fault;
  action.sa_flags = SA_SIGINFO | SA_ONSTACK;
  sigaction(SIGSEGV, &action, &own_trap.former_action);
  own_trap.is_set = true;
  own_trap.is_possible = syscall(SYS_arch_prctl, ARCH_SET_CPUID, 0) == 0;
  if (!own_trap.is_possible) lift_own_trap();
}

// In a virtual machine the instruction is slow, and so is lifting its trap.
CpuidAnswer cpuid_of_any_core(std::uint32_t leaf, std::uint32_t subleaf) {
  constexpr std::size_t kMostKept = 4096;
  static std::map<std::pair<std::uint32_t, std::uint32_t>, CpuidAnswer> kept;
  if (kept.size() == kMostKept) kept.clear();
  const auto [place, is_new] = kept.try_emplace({leaf, subleaf});
  if (is_new) place->second = ask_processor(leaf, subleaf);
  return place->second;
}

}  // namespace keelson::packaged

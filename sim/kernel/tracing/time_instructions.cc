// Tested by tests/scenarios/programs/test_hosts.py.
#include "sim/kernel/tracing/time_instructions.h"

#include <asm/prctl.h>
#include <cpuid.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <bit>
#include <csignal>
#include <cstring>
#include <map>
#include <utility>

#include "core/base/check.h"

namespace keelson::packaged {

namespace {

using namespace std::string_view_literals;

constexpr std::string_view kRdtsc = "\x0f\x31"sv;
constexpr std::string_view kRdtscp = "\x0f\x01\xf9"sv;

// An instruction with what compilers put before or after it.
struct Pattern {
  std::string_view bytes;
  std::size_t offset;  // Where the instruction is in the bytes.
};
constexpr Pattern kPatterns[] = {
    {"\x0f\x01\xf9\x48\xc1\xe2\x20"sv, 0},  // rdtscp; shl $32, %rdx
    {"\x0f\xae\xe8\x0f\x31"sv, 3},          // lfence; rdtsc
    {"\x0f\xae\xf0\x0f\x31"sv, 3},          // mfence; rdtsc
    {"\x0f\x31\x48\xc1\xe2\x20"sv, 0},      // rdtsc; shl $32, %rdx
};

// The opcode of rdrand and rdseed is also common in the displacement of a call. An instruction is
// told from that by its operand, and by what follows: a store, or a test of the carry flag.
constexpr std::string_view kRandom = "\x0f\xc7"sv;

bool is_random_instruction(std::string_view code) {
  if (code.size() < 6) return false;
  const auto operand = static_cast<unsigned char>(code[2]);
  if (operand < 0xf0 || operand > 0xfb || operand == 0xf4) return false;
  std::string_view next = code.substr(3);
  if (next.front() == '\x66' || (next.front() & 0xf0) == 0x40) next.remove_prefix(1);
  constexpr std::string_view kUses[] = {"\x89",     "\x72",     "\x73",     "\x0f\x82",
                                        "\x0f\x83", "\x0f\x92", "\x0f\x42", "\x0f\x43"};
  return std::ranges::any_of(kUses, [next](std::string_view use) { return next.starts_with(use); });
}

bool is_rdpid(std::string_view code, std::size_t at) {
  const std::size_t rex = at > 0 && (code[at - 1] == '\x41' || code[at - 1] == '\x48') ? 1 : 0;
  if (at <= rex || code[at - rex - 1] != kRdpidPrefix || at + 2 >= code.size()) return false;
  // A higher operand is also the last byte of a call's displacement.
  const auto operand = static_cast<unsigned char>(code[at + 2]);
  return operand >= 0xf8 && operand <= 0xfb;
}

// Returns the next place with the first two bytes of one of these instructions, or the code's size.
// Their first byte alone is so common that a search for it takes longer than the program's start.
std::size_t next_candidate(std::string_view code, std::size_t from) {
  using Block = char __attribute__((vector_size(16)));
  const auto is_candidate = [](auto first, auto second) {
    return first == kRdtsc[0] && (second == kRdtsc[1] || second == kRdtscp[1] ||
                                  second == kRandom[1] || second == kCpuid[1]);
  };
  for (; from + sizeof(Block) < code.size(); from += sizeof(Block)) {
    Block first, second;
    std::memcpy(&first, &code[from], sizeof first);
    std::memcpy(&second, &code[from + 1], sizeof second);
    const auto hits = std::bit_cast<std::array<std::uint64_t, 2>>(is_candidate(first, second));
    if ((hits[0] | hits[1]) != 0) break;
  }
  for (; from + 1 < code.size(); ++from) {
    if (is_candidate(code[from], code[from + 1])) return from;
  }
  return code.size();
}

using RangeKey = std::array<std::uint64_t, 7>;

RangeKey key_of(const FileRange& range) {
  const struct stat& file = range.file;
  return {file.st_dev,
          file.st_ino,
          static_cast<std::uint64_t>(file.st_size),
          static_cast<std::uint64_t>(file.st_ctim.tv_sec),
          static_cast<std::uint64_t>(file.st_ctim.tv_nsec),
          range.offset,
          range.size};
}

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

std::size_t size_of_time_instruction(std::string_view code) {
  if (code.starts_with(kRdtsc)) return kRdtsc.size();
  return code.starts_with(kRdtscp) ? kRdtscp.size() : 0;
}

std::vector<TimeInstruction> find_time_instructions(std::string_view code,
                                                    const BeginsInstruction& begins_instruction) {
  std::vector<TimeInstruction> found;
  for (std::size_t at = next_candidate(code, 0); at < code.size();
       at = next_candidate(code, at + 1)) {
    const std::string_view rest = code.substr(at);
    const auto matches = [&](const Pattern& pattern) {
      return at >= pattern.offset && code.substr(at - pattern.offset).starts_with(pattern.bytes);
    };
    if (rest.starts_with(kCpuid)) {
      if (begins_instruction && begins_instruction(at)) found.push_back({at, kCpuid.size()});
    } else if (rest.starts_with(kRandom)) {
      if (!is_random_instruction(rest) && !is_rdpid(code, at)) continue;
      found.push_back({.offset = at, .size = kRandom.size() + 1});
    } else if (std::ranges::any_of(kPatterns, matches)) {
      found.push_back({.offset = at, .size = size_of_time_instruction(rest)});
      CHECK(found.back().size != 0);
    }
  }
  return found;
}

std::vector<TimeInstruction> find_time_instructions(const FileRange& range,
                                                    const std::function<std::string()>& read,
                                                    const BeginsInstruction& begins_instruction) {
  static std::map<RangeKey, std::vector<TimeInstruction>> searched;
  const RangeKey key = key_of(range);
  if (const auto known = searched.find(key); known != searched.end()) return known->second;
  const std::string code = read();
  std::vector<TimeInstruction> found = find_time_instructions(code, begins_instruction);
  if (code.size() == range.size) searched.emplace(key, found);
  return found;
}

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

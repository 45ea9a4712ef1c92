#include "sim/kernel/calls/table.h"

#include <cpuid.h>
#include <gtest/gtest.h>
#include <sched.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <csignal>

#include "sim/kernel/tracing/abilities.h"
#include "sim/kernel/tracing/one_core.h"
#include "sim/kernel/tracing/time_instructions.h"

namespace keelson::packaged {
namespace {

TEST(Calls, HaveTheNamesOfTheirNumbers) {
  EXPECT_EQ(name_of_call(SYS_read), "read");
  EXPECT_EQ(name_of_call(SYS_openat), "openat");
  EXPECT_EQ(name_of_call(SYS_rseq), "rseq");
  EXPECT_EQ(name_of_call(SYS_io_uring_setup), "io_uring_setup");
  EXPECT_EQ(name_of_call(SYS_clone3), "clone3");
  EXPECT_EQ(name_of_call(400), "system call 400");
  EXPECT_EQ(name_of_call(100'000), "system call 100000");
}

TEST(Calls, ThoseThatAreNotSupportedHaveNoHandler) {
  EXPECT_NE(system_call(SYS_read).handler, nullptr);
  for (const long number : {long{SYS_reboot}, -1L, 100'000L}) {
    EXPECT_EQ(system_call(number).handler, nullptr);
    EXPECT_EQ(system_call(number).support, Support::missing);
  }
}

TEST(Calls, OneThatIsNotFullySupportedSaysWhy) {
  for (const SystemCall& call : system_calls()) {
    const bool needs_note = call.support != Support::full && call.support != Support::missing;
    EXPECT_EQ(!call.note.empty(), needs_note) << call.name;
  }
}

TEST(Abilities, WhatIsMissingIsToldWithItsConsequence) {
  const std::vector<Ability> some = {
      {.name = "ptrace", .is_there = true, .is_needed = true, .consequence = "nothing runs"},
      {.name = "rdtsc", .is_there = false, .is_needed = false, .consequence = "runs may differ"}};
  EXPECT_EQ(missing(some), "rdtsc: not possible on this computer, so runs may differ\n");
  EXPECT_TRUE(are_enough(some));
  EXPECT_FALSE(are_enough(
      {{.name = "ptrace", .is_there = false, .is_needed = true, .consequence = "nothing runs"}}));
}

TEST(Abilities, AreLookedForEachTime) {
  const auto found = check_abilities();
  EXPECT_EQ(found.size(), 6U);
  EXPECT_EQ(missing(found), missing(check_abilities()));
}

TEST(OwnCpuidTrap, LetsTheSimulatorUseCpuid) {
  const unsigned highest_leaf = __get_cpuid_max(0, nullptr);
  set_own_cpuid_trap(true);
  EXPECT_EQ(__get_cpuid_max(0, nullptr), highest_leaf);
  set_own_cpuid_trap(false);
}

TEST(OwnCpuidTrap, PassesOtherFaultsOn) {
  const auto fault = [](bool is_sent) {
    std::signal(SIGSEGV, [](int) { _exit(7); });
    void* const page = mmap(nullptr, 1, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    set_own_cpuid_trap(true);
    if (is_sent) raise(SIGSEGV);
    if (!is_sent) *static_cast<volatile char*>(page) = 1;
  };
  EXPECT_EXIT(fault(false), testing::ExitedWithCode(7), "");
  EXPECT_EXIT(fault(true), testing::ExitedWithCode(7), "");
}

int cores() {
  cpu_set_t set;
  CPU_ZERO(&set);
  EXPECT_EQ(sched_getaffinity(0, sizeof set, &set), 0);
  return CPU_COUNT(&set);
}

TEST(OneCore, IsHeldAsLongAsSomebodyNeedsIt) {
  const int before = cores();
  {
    const OneCore first;
    const int held = cores();
    EXPECT_EQ(held, 1);
    const OneCore second;
    EXPECT_EQ(cores(), held);
  }
  EXPECT_EQ(cores(), before);
}

}  // namespace
}  // namespace keelson::packaged

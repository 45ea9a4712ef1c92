// The faults of a storm over packaged programs, by the names that a file gives them.
#pragma once

#include <string>
#include <vector>

#include "scenarios/base/faults/fault_plan.h"
#include "scenarios/base/faults/fault_table.h"

namespace keelson::programs {

// Threads lose the processor between two instructions (sim/kernel/core/preemption.h).
constexpr const char* kPreemption = "preemption";

// These are drawn by deployment/operator_faults.h, and not by the nemesis.
constexpr const char* kClockJump = "clock_jump";
constexpr const char* kClockJumpAll = "clock_jump_all";
constexpr const char* kClockJumpAtBoot = "clock_jump_at_boot";
constexpr const char* kAction = "action";
constexpr const char* kUpgrade = "upgrade";

// These strike at system calls (deployment/aimed_faults.h).
constexpr const char* kAimedPark = "aimed_park";
constexpr const char* kAimedPause = "aimed_pause";
constexpr const char* kAimedKill = "aimed_kill";
constexpr const char* kAimedCrash = "aimed_crash";
constexpr const char* kAimedError = "aimed_error";
constexpr const char* kAimedFaults[] = {kAimedPark, kAimedPause, kAimedKill, kAimedCrash,
                                        kAimedError};
// This one strikes a request or its reply (deployment/storm/aimed_resets.h).
constexpr const char* kAimedReset = "aimed_reset";

// All that there are, but for those that need to know how a program lays out its files.
std::vector<std::string> fault_names();
// All but the aimed faults, and those that few systems promise to survive: clock jumps and damage.
std::vector<std::string> default_faults();
// The faults that destroy durable data.
std::vector<std::string> damaging_faults();

// The faults that a harness for Antithesis expects: no machine ends, and no disk or clock fails.
std::vector<std::string> antithesis_faults();

// Draws these faults alone. REQUIRES: each is one of fault_names().
scenarios::FaultProfile profile_of(const std::vector<std::string>& names);
// Makes the conditions among `named` that `profile` has, such as `bad_disk`, hold in nearly all
// runs.
void favor_conditions(const std::vector<std::string>& named, scenarios::FaultProfile& profile);

}  // namespace keelson::programs

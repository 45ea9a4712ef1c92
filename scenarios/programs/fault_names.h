// The faults of a storm over packaged programs, by the names that a file gives them.
#pragma once

#include <string>
#include <vector>

#include "scenarios/faults/fault_plan.h"

namespace keelson::programs {

// Threads lose the processor between two instructions (sim/kernel/processes/preemption.h).
constexpr const char* kPreemption = "preemption";

// All that there are, but for those that need to know how a program lays out its files.
std::vector<std::string> fault_names();

// Draws these faults alone. REQUIRES: each is one of fault_names().
scenarios::FaultProfile profile_of(const std::vector<std::string>& names);

}  // namespace keelson::programs

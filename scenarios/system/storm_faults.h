// StormFaults: which faults a storm may use, and how likely each is.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <string>
#include <vector>

#include "scenarios/faults/fault_names.h"
#include "scenarios/faults/fault_plan.h"

namespace keelson::programs {

// It is both a list of fault_names() and a profile, because programs of different releases use it
// as the one or the other. A fault strikes only if the list has it.
struct StormFaults : std::vector<std::string>, scenarios::FaultProfile {
  StormFaults(std::vector<std::string> names = {}) : vector(std::move(names)) {}
  StormFaults(std::initializer_list<std::string> names) : vector(names) {}
  // The profile alone says how likely damage is.
  StormFaults(const FaultProfile& profile);

  // Also adds the kind to the list.
  StormFaults& set(scenarios::FaultKind kind, std::uint32_t per_thousand);
  StormFaults& none();
};

// Returns the profile for the list, with the shares that the caller has changed.
scenarios::FaultProfile profile_of(const StormFaults& faults);

}  // namespace keelson::programs

// PlanBounds: the limits that a test sets to its random faults.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "scenarios/base/faults/fault_plan.h"

namespace keelson::scenarios {

struct PlanBounds {
  Duration span = std::chrono::seconds(3);  // Actions begin and end within it.
  std::size_t actions_most = 14;
  std::vector<FaultKind> kinds = {};  // Empty: all that leave synced data alone.
  bool bad_conditions = true;         // Of links, disks and clocks.
  std::int32_t drift_ppm_most = 1'000;
  int leader_aim_percent = 50;  // Of actions that can aim.
  bool one_victim = false;      // Every action is about one and the same node.
  // Where faults of one file strike, by how its path begins; "" is any file.
  std::vector<std::string> places = {""};
};

// Returns whether `kinds` and `one_victim` allow the kind, in a system of this size.
bool allows(const PlanBounds& bounds, FaultKind kind, std::size_t nodes);

// Gives the profile the times, the conditions and the aim of the bounds. It turns no kind on or
// off.
FaultProfile within_bounds(FaultProfile profile, const PlanBounds& bounds);

// Turns the action against this node. A fault of one link may also lead towards it.
void aim_at_victim(std::size_t victim, FaultAction& action);

}  // namespace keelson::scenarios

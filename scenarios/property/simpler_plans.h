// The ways in which a generated plan of faults shrinks.
#pragma once

#include <functional>
#include <vector>

#include "scenarios/faults/fault_plan.h"

namespace keelson::scenarios {

// The times of a generated plan are multiples of this, so that a person can read them.
inline constexpr Duration kPlanStep = std::chrono::milliseconds(10);

using PlanEdit = std::function<void(FaultPlan& plan)>;

// Returns edits that each make the plan simpler, the boldest first. A fault may become one that is
// earlier among `kinds`. Stored failures know an edit by its position.
std::vector<PlanEdit> simplifications_of(const FaultPlan& plan, std::size_t nodes,
                                         const std::vector<FaultKind>& kinds,
                                         const FaultProfile& profile);

}  // namespace keelson::scenarios

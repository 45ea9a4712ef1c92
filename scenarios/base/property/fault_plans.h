// Generators of fault plans for rapidcheck, for any system.
//
//     rc::check("the count only grows", [] {
//       const auto plan = *fault_plans(1, {.kinds = {FaultKind::crash}});
//       RC_ASSERT(!play(plan));   // A world of its own, with a Nemesis that carries out the plan.
//     });
//
// A generated plan is valid. It shrinks to fewer actions, then to simpler, earlier and shorter
// ones, and to healthy conditions. Its times are multiples of 10 ms, so that a person can read what
// is left.
#pragma once

#include <cstdint>
#include <functional>
#include <iosfwd>
#include <string>
#include <vector>

#include "scenarios/base/faults/fault_plan.h"
#include "scenarios/base/faults/plan_bounds.h"

// To use what the generators return, include <rapidcheck.h>.
namespace rc {
template <typename T>
class Gen;
}

namespace keelson::scenarios {

rc::Gen<FaultPlan> fault_plans(std::size_t nodes, const PlanBounds& bounds = {});

// For cases that draw the number of nodes as well: the plan is finished when the number is known,
// and each shrinks without the other. Its faults aim at the first 60 nodes.
rc::Gen<std::function<FaultPlan(std::size_t nodes)>> open_fault_plans(
    const PlanBounds& bounds = {});

// All kinds of fault, the ones that are easiest to picture first: shrinking goes to the front.
const std::vector<FaultKind>& kinds_by_simplicity();

// How rapidcheck prints a plan; it demands the name.
void showValue(const FaultPlan& plan, std::ostream& out);

}  // namespace keelson::scenarios

// Tested by tests/properties/generators_test.cc and tests/scenarios/property/property_test.cc.
#include "scenarios/property/fault_plans.h"

#include <fmt/format.h>
#include <rapidcheck.h>

#include <algorithm>
#include <optional>
#include <ostream>
#include <utility>

#include "core/base/check.h"
#include "scenarios/faults/fault_table.h"
#include "scenarios/property/ranges.h"
#include "scenarios/property/simpler_plans.h"

namespace keelson::scenarios {

namespace {

// An open plan is drawn for this many nodes, which fold evenly onto any number up to six.
constexpr std::size_t kNodesOfOpenPlan = 60;

std::vector<FaultKind> kinds_within(const PlanBounds& bounds, std::size_t nodes) {
  std::vector<FaultKind> kinds = bounds.kinds.empty() ? kinds_by_simplicity() : bounds.kinds;
  std::erase_if(kinds, [&](FaultKind kind) {
    return !allows(bounds, kind, nodes) ||
           (bounds.kinds.empty() && row_of(kind).has(FaultRow::on_request | FaultRow::node_only));
  });
  if (kinds.empty()) misuse(fmt::format("no kind of the plan can strike {} machine(s)", nodes));
  return kinds;
}

FaultProfile profile_within(const PlanBounds& bounds, const std::vector<FaultKind>& kinds) {
  if (bounds.span < kPlanStep) misuse("the span of a plan must be at least 10 ms");
  FaultProfile profile;
  profile.none();
  for (const FaultKind kind : kinds) profile.set(kind, 500);
  profile.places = profile.written_places = bounds.places;
  return within_bounds(std::move(profile), bounds);
}

FaultPlan with_round_times(FaultPlan plan, Duration span) {
  for (FaultAction& action : plan.actions) {
    action.at = std::min(action.at, span - kPlanStep) / kPlanStep * kPlanStep;
    action.duration = std::max(action.duration / kPlanStep * kPlanStep, kPlanStep);
  }
  return plan;
}

void fold_onto(std::size_t nodes, FaultAction& action) {
  std::vector<std::size_t> targets;
  for (std::size_t node : action.targets) {
    if (targets.size() == nodes) break;
    while (std::ranges::count(targets, node % nodes) > 0) ++node;
    targets.push_back(node % nodes);
  }
  action.targets = targets;
  action.others = 1 + (action.others - 1) % std::max<std::size_t>(1, nodes / 2);
}

FaultPlan fitted_to(FaultPlan plan, std::size_t nodes, std::optional<std::size_t> victim) {
  if (nodes == 0) misuse("a plan of faults needs at least one machine");
  if (!plan.conditions.clocks.empty()) plan.conditions.clocks.resize(nodes);
  for (FaultAction& action : plan.actions) {
    fold_onto(nodes, action);
    if (victim) aim_at_victim(*victim % nodes, action);
  }
  std::erase_if(plan.actions, [&](const FaultAction& each) { return !is_valid(each, nodes); });
  std::ranges::stable_sort(plan.actions, {}, [](const FaultAction& each) {
    return std::pair(each.at, row_of(each.kind).complexity);
  });
  return plan;
}

// The plans are those of a storm (fault_plan.h). rapidcheck only gives the seed.
rc::Gen<std::function<FaultPlan(std::size_t)>> plans_for_up_to(std::size_t most,
                                                               const PlanBounds& bounds) {
  const std::vector<FaultKind> kinds = kinds_within(bounds, most);
  const FaultProfile profile = profile_within(bounds, kinds);
  const auto simpler = [=](const FaultPlan& plan) {
    return rc::seq::map(rc::seq::fromContainer(simplifications_of(plan, most, kinds, profile)),
                        [plan](const PlanEdit& edit) {
                          FaultPlan edited = plan;
                          edit(edited);
                          return edited;
                        });
  };
  const rc::Gen<FaultPlan> plans = [=](rc::Random random, int /*size*/) {
    sim::Choices choices(random.next());
    return rc::shrinkable::shrinkRecur(
        with_round_times(draw_fault_plan(choices, most, bounds.span, profile), bounds.span),
        simpler);
  };
  const auto open = [has_victim = bounds.one_victim](const FaultPlan& plan, std::size_t victim) {
    return std::function([=](std::size_t nodes) {
      return fitted_to(plan, nodes, has_victim ? std::optional(victim) : std::nullopt);
    });
  };
  return rc::gen::apply(open, plans, within<std::size_t>(0, bounds.one_victim ? most - 1 : 0));
}

}  // namespace

const std::vector<FaultKind>& kinds_by_simplicity() {
  static const std::vector<FaultKind> kinds = [] {
    std::vector<FaultKind> all(kFaultKinds);
    for (std::size_t row = 0; row < kFaultKinds; ++row) all[row] = static_cast<FaultKind>(row);
    std::ranges::stable_sort(all, {}, [](FaultKind kind) { return row_of(kind).complexity; });
    return all;
  }();
  return kinds;
}

rc::Gen<std::function<FaultPlan(std::size_t nodes)>> open_fault_plans(const PlanBounds& bounds) {
  return plans_for_up_to(kNodesOfOpenPlan, bounds);
}

rc::Gen<FaultPlan> fault_plans(std::size_t nodes, const PlanBounds& bounds) {
  return rc::gen::map(plans_for_up_to(nodes, bounds),
                      [nodes](const auto& plan_for) { return plan_for(nodes); });
}

void showValue(const FaultPlan& plan, std::ostream& out) {
  out << describe(plan);
}

}  // namespace keelson::scenarios

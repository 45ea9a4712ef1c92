// Tested by tests/properties/generators_test.cc and tests/scenarios/property/property_test.cc.
#include "scenarios/base/property/fault_plans.h"

#include <fmt/format.h>
#include <rapidcheck.h>

#include <algorithm>
#include <functional>
#include <optional>
#include <ostream>
#include <utility>
#include <vector>

#include "core/base/check.h"
#include "scenarios/base/faults/fault_plan.h"
#include "scenarios/base/faults/fault_table.h"
#include "scenarios/base/property/ranges.h"

namespace keelson::scenarios {

namespace {

// The ways in which a generated plan of faults shrinks.

// The times of a generated plan are multiples of this, so that a person can read them.
constexpr Duration kPlanStep = std::chrono::milliseconds(10);

using PlanEdit = std::function<void(FaultPlan& plan)>;

using PlanEdits = std::vector<PlanEdit>;

void add_removals(std::ptrdiff_t actions, PlanEdits& edits) {
  for (std::ptrdiff_t count = actions; count > 0; count /= 2) {
    for (std::ptrdiff_t first = 0; first + count <= actions; first += count) {
      edits.emplace_back([=](FaultPlan& plan) {
        plan.actions.erase(plan.actions.begin() + first, plan.actions.begin() + first + count);
      });
    }
  }
}

// `part` selects some conditions of a plan. Their `fields` become healthy together, then singly.
template <typename Part, typename Healthy, typename... Fields>
void add_healing(const FaultPlan& now, PlanEdits& edits, Part part, const Healthy& healthy,
                 Fields... fields) {
  const auto heal = [&](auto... some) {
    if (((part(now).*some == healthy.*some) && ...)) return;
    edits.emplace_back([=](FaultPlan& plan) { ((part(plan).*some = healthy.*some), ...); });
  };
  heal(fields...);
  (heal(fields), ...);
}

void add_healthier_conditions(const FaultPlan& now, PlanEdits& edits) {
  using Links = sim::LinkConditions;
  using Disks = sim::DiskConditions;
  using Loss = sim::LossShares;
  if (now.conditions.links.base_delay_most != Links().base_delay_most) {
    edits.emplace_back([](FaultPlan& plan) {
      plan.conditions.links.base_delay_least = Links().base_delay_least;
      plan.conditions.links.base_delay_most = Links().base_delay_most;
    });
  }
  const auto links = [](auto& plan) -> auto& {
    return plan.conditions.links;
  };
  add_healing(now, edits, links, Links(), &Links::tail_per_million, &Links::tail_unit,
              &Links::loss_per_million, &Links::retransmit_after, &Links::segment_per_million,
              &Links::short_read_per_million, &Links::refuse_per_million, &Links::bytes_per_second,
              &Links::window_bytes, &Links::give_up_after);
  const auto disks = [](auto& plan) -> auto& {
    return plan.conditions.disks;
  };
  add_healing(now, edits, disks, Disks(), &Disks::sync_latency, &Disks::write_latency,
              &Disks::tail_per_million, &Disks::tail_unit);
  const auto loss = [](auto& plan) -> auto& {
    return plan.conditions.disks.at_power_loss;
  };
  add_healing(now, edits, loss, Disks().at_power_loss, &Loss::lose_all_per_million,
              &Loss::lose_write_per_million, &Loss::tear_write_per_million,
              &Loss::lose_entry_per_million);
  if (now.conditions.clocks.empty()) return;
  edits.emplace_back([](FaultPlan& plan) { plan.conditions.clocks.clear(); });
  for (std::size_t node = 0; node < now.conditions.clocks.size(); ++node) {
    const auto clock = [node](auto& plan) -> auto& {
      return plan.conditions.clocks[node];
    };
    add_healing(now, edits, clock, NodeClock(), &NodeClock::drift_ppm, &NodeClock::wall_offset_ms);
  }
}

FaultAction with_first_target(FaultAction action, std::size_t node) {
  if (action.targets.empty()) return action;
  std::ranges::replace(action.targets, node, std::size_t{action.targets[0]});
  action.targets[0] = node;
  return action;
}

// Returns the plainest fault of this kind that has the times of `action`.
FaultAction plainest_like(const FaultAction& action, FaultKind kind, std::size_t nodes,
                          const FaultProfile& profile) {
  sim::Choices zeros{sim::ChoicesByStream()};
  FaultAction plain = draw_fault_action(zeros.stream("zeros"), kind, nodes, profile);
  plain.at = action.at;
  plain.duration = action.duration;
  return plain;
}

std::vector<FaultAction> simpler_actions(const FaultAction& action, std::size_t nodes,
                                         const std::vector<FaultKind>& kinds,
                                         const FaultProfile& profile) {
  constexpr std::size_t kTargetsTried = 5;
  const std::size_t target = action.targets.empty() ? 0 : action.targets[0];
  std::vector<FaultAction> all;
  for (const FaultKind kind : kinds) {
    FaultAction& other =
        all.emplace_back(with_first_target(plainest_like(action, kind, nodes, profile), target));
    other.aims_at_leader = action.aims_at_leader && !other.targets.empty();
    if (kind == action.kind) break;
  }
  all.emplace_back(action).aims_at_leader = false;
  for (std::size_t node = 0; node < std::min(nodes, kTargetsTried); ++node) {
    if (node >= target && !action.aims_at_leader) break;
    all.emplace_back(with_first_target(action, node)).aims_at_leader = false;
  }
  const auto lower = [&](Duration FaultAction::*field, Duration least) {
    for (auto steps = (action.*field - least) / kPlanStep; steps != 0; steps /= 2) {
      all.emplace_back(action).*field -= steps * kPlanStep;
    }
  };
  lower(&FaultAction::at, {});
  lower(&FaultAction::duration, kPlanStep);
  lower(&FaultAction::amount, row_of(action.kind).least * (action.amount.count() < 0 ? -1 : 1));
  std::erase(all, action);
  return all;
}

// Returns edits that each make the plan simpler, the boldest first. A fault may become one that is
// earlier among `kinds`. Stored failures know an edit by its position.
std::vector<PlanEdit> simplifications_of(const FaultPlan& plan, std::size_t nodes,
                                         const std::vector<FaultKind>& kinds,
                                         const FaultProfile& profile) {
  PlanEdits edits;
  add_removals(std::ssize(plan.actions), edits);
  add_healthier_conditions(plan, edits);
  for (std::size_t i = 0; i < plan.actions.size(); ++i) {
    for (const FaultAction& action : simpler_actions(plan.actions[i], nodes, kinds, profile)) {
      edits.emplace_back([i, action](FaultPlan& edited) { edited.actions[i] = action; });
    }
  }
  return edits;
}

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

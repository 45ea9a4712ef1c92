// Tested by tests/properties/generators_test.cc.
#include "scenarios/property/simpler_plans.h"

#include <algorithm>

#include "scenarios/faults/fault_table.h"

namespace keelson::scenarios {

namespace {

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

}  // namespace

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

}  // namespace keelson::scenarios

// Tested by tests/properties/generators_test.cc.
#include "scenarios/base/faults/plan_bounds.h"

#include <algorithm>

#include "scenarios/base/faults/fault_table.h"

namespace keelson::scenarios {

bool allows(const PlanBounds& bounds, FaultKind kind, std::size_t nodes) {
  const FaultRow& row = row_of(kind);
  const bool strikes_all = row.machines == FaultRow::Machines::none || kind == FaultKind::bridge;
  return nodes >= row.nodes_needed && !(bounds.one_victim && strikes_all) &&
         (bounds.kinds.empty() || std::ranges::count(bounds.kinds, kind) > 0);
}

FaultProfile within_bounds(FaultProfile profile, const PlanBounds& bounds) {
  constexpr std::ptrdiff_t kFewKinds = 4;  // Every plan may have all of so few.
  const auto is_on = [](std::uint32_t share) { return share > 0; };
  if (std::ranges::count_if(profile.on_per_thousand, is_on) <= kFewKinds)
    std::ranges::replace_if(profile.on_per_thousand, is_on, 1000U);
  for (const FaultRow& row : fault_table()) {
    if (row.share != nullptr && !bounds.bad_conditions) profile.*row.share = 0;
  }
  profile.may_be_calm = false;
  profile.drift_ppm_most = std::abs(bounds.drift_ppm_most);
  profile.leader_aim_per_thousand = 10 * std::clamp(bounds.leader_aim_percent, 0, 100);
  profile.election_timeout = bounds.span / 12;  // The longest fault then fills the span.
  const auto slots = static_cast<std::int64_t>(std::min<std::size_t>(bounds.actions_most, 100'000));
  profile.slot = slots == 0 ? 2 * bounds.span : bounds.span / slots;
  return profile;
}

void aim_at_victim(std::size_t victim, FaultAction& action) {
  action.aims_at_leader = false;
  action.others = 1;
  const auto found = std::ranges::find(action.targets, victim);
  if (found == action.targets.end()) {
    action.targets[0] = victim;
  } else if (row_of(action.kind).machines != FaultRow::Machines::two) {
    std::iter_swap(action.targets.begin(), found);
  }
}

}  // namespace keelson::scenarios

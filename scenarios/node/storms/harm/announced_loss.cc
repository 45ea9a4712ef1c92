// Tested by the planted bug R43.
#include "scenarios/node/storms/harm/announced_loss.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/kv/rows.h"
#include "core/recovery/doubts.h"

namespace keelson::scenarios {

std::optional<recovery::Plan> AnnouncedLoss::read_plan(recovery::Recovery& recovery,
                                                       Deadline deadline) {
  recovery::Survey survey = recovery.survey(deadline);
  if (!recovery::plan(survey).groups.empty()) survey = recovery.survey(deadline, /*examines=*/true);
  recovery::Plan plan = recovery::plan(survey);
  if (plan.groups.empty()) forget();
  for (const GroupId group : plan.ids()) {
    for (const recovery::Replica* const one : survey.replicas_of(group)) {
      if (one->has_data && (one->is_damaged || one->lacks_entries) && !one->is_forecast)
        return std::nullopt;
    }
  }
  return plan;
}

Result<std::vector<recovery::Recovered>> AnnouncedLoss::order(recovery::Recovery& recovery,
                                                              const recovery::Plan& plan,
                                                              const std::set<NodeId>& lost,
                                                              Deadline deadline) {
  // Other groups, other machines or a newly found bad state make it another order.
  const auto was_damaged = [this](const auto& room) { return first_->rooms.contains(room.first); };
  if (!first_ || first_->ids() != plan.ids() || first_->silent != plan.silent ||
      !std::ranges::all_of(plan.rooms, was_damaged)) {
    first_ = plan;
  }
  const recovery::Plan announced = *first_;
  auto outcome = recovery.recover(plan.ids(), lost, deadline);
  if (outcome || outcome.error().message.find("look at the plan again") != std::string::npos)
    forget();
  if (!outcome) return outcome;
  for (const recovery::Recovered& group : *outcome) check(announced, group);
  return outcome;
}

// Other oracles check that each row outside of the listed ranges is right.
void AnnouncedLoss::check(const recovery::Plan& announced, const recovery::Recovered& outcome) {
  const auto plan = std::ranges::find(announced.groups, outcome.group, &recovery::GroupPlan::group);
  CHECK(plan != announced.groups.end());
  const bool has_lost_all = outcome.last_index.value == 0 && plan->last_index.value != 0;
  recovery::Doubts beyond(has_lost_all ? std::vector<kv::KeyRange>(1) : outcome.lost);
  beyond.remove({{}, kv::first_user_key({})});
  if (beyond.is_empty()) return;
  context_.report.reached("recovery: a loss was compared with its plan");
  for (const kv::KeyRange& range : plan->greatest_loss) beyond.remove(range);
  if (beyond.is_empty()) return;
  const std::vector<kv::KeyRange> ranges = beyond.ranges();
  context_.fail(
      "recovery", "more than announced",
      fmt::format("{} has lost {} ranges beyond the {} of its plan, first [{:.48}, {:.48})",
                  to_string(outcome.group), ranges.size(), plan->greatest_loss.size(),
                  to_hex(ranges.front().from), to_hex(ranges.front().to)));
}

}  // namespace keelson::scenarios

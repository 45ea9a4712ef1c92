// Tested by the planted bugs R43 and R44.
#include "scenarios/node/storms/harm/announced_loss.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/kv/rows.h"
#include "core/recovery/consent.h"
#include "core/recovery/doubts.h"

namespace keelson::scenarios {

namespace {

std::vector<recovery::Consent> consents_of(const recovery::Plan& plan) {
  std::vector<recovery::Consent> consents(plan.groups.size());
  std::ranges::transform(plan.groups, consents.begin(), recovery::consent_to);
  return consents;
}

}  // namespace

std::optional<recovery::Plan> AnnouncedLoss::read_plan(recovery::Recovery& recovery,
                                                       Deadline deadline) {
  recovery::Survey survey = recovery.survey(deadline);
  if (!recovery::plan(survey).groups.empty()) survey = recovery.survey(deadline, /*examines=*/true);
  recovery::Plan plan = recovery::plan(survey);
  if (plan.groups.empty()) noted_.reset();
  if (std::ranges::any_of(plan.groups, &recovery::GroupPlan::is_being_measured))
    return std::nullopt;
  return plan;
}

void AnnouncedLoss::note(const recovery::Plan& plan) {
  if (!noted_ || !std::ranges::includes(plan.ids(), noted_->ids())) noted_ = plan;
}

Result<std::vector<recovery::Recovered>> AnnouncedLoss::order(recovery::Recovery& recovery,
                                                              const recovery::Plan& plan,
                                                              const std::set<NodeId>& lost,
                                                              Deadline deadline) {
  note(plan);
  const bool is_outdated = consents_of(*noted_) != consents_of(plan);
  auto outcome = order_noted(recovery, lost, deadline);
  if (outcome || outcome.error().code != ErrorCode::conflict || !is_outdated) return outcome;
  context_.report.reached("recovery: the order of an outdated plan was refused");
  noted_ = plan;
  return order_noted(recovery, lost, deadline);
}

Result<std::vector<recovery::Recovered>> AnnouncedLoss::order_noted(recovery::Recovery& recovery,
                                                                    const std::set<NodeId>& lost,
                                                                    Deadline deadline) {
  const recovery::Plan announced = *noted_;
  auto recovered = recovery.run(
      {.groups = announced.ids(), .lost_machines = lost, .consents = consents_of(announced)},
      deadline);
  context_.world.trace().remark(recovered ? "a recovery has ended"
                                          : "a recovery fails: " + recovered.error().message);
  if (!recovered) return recovered;
  noted_.reset();
  for (const recovery::Recovered& group : *recovered) check(announced, group);
  return recovered;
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

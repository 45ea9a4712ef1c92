// Tested by tests/core/node/damage_table_test.cc and damage_merge_test.cc.
#include "core/recovery/self_recovery.h"

#include <algorithm>
#include <utility>

#include "core/state/set_aside_state.h"
#include "core/state/state_damage.h"

namespace keelson::recovery {

namespace {

bool can_read_every_row(const Survey& survey, GroupId group) {
  return survey.unreadable(group).empty() || survey.best_replica(group) == nullptr;
}

// Returns the lost groups, if `self` is the first node with a damaged replica of one.
std::set<GroupId> lost_groups_of(const Survey& survey, NodeId self) {
  if (!survey.silent().empty() || !survey.unable().empty()) return {};
  std::set<GroupId> lost;
  std::set<NodeId> damaged;
  for (const GroupId group : survey.groups()) {
    if (!survey.is_lost(group)) continue;
    if (!survey.has_whole_log(group) || survey.may_lack_founder(group)) return {};
    lost.insert(group);
    for (const Replica* const replica : survey.replicas_of(group)) {
      if (!replica->is_damaged) continue;
      // The only node goes on serving what it can read: nothing may be there to start it again.
      if (survey.reports().size() == 1 && !replica->is_set_aside) return {};
      damaged.insert(replica->node);
    }
  }
  return !damaged.empty() && *damaged.begin() == self ? lost : std::set<GroupId>();
}

}  // namespace

void SelfRecovery::start() {
  fiber_.spawn("self recovery", [this] { run(); });
}

void SelfRecovery::run() {
  constexpr Duration kRecoveryTime = std::chrono::minutes(1);
  std::set<GroupId> seen;
  for (Duration pause = election_timeout_ / 2;;) {
    while (!state_.set_aside_state().is_kept() && state_.damage().groups().empty()) {
      pause = election_timeout_ / 2;
      state_.damage().wait(Deadline::never());
    }
    env_.scheduler.sleep_for(pause);
    // An examination reads all rows. It is not asked for while a healthy peer can send them.
    const Survey survey = recovery_.survey(Deadline::never(), /*examines=*/!seen.empty());
    // The reports are not of one moment, so one survey may be wrong.
    const std::set<GroupId> before = std::exchange(seen, lost_groups_of(survey, self_));
    if (before.empty() || before != seen) continue;
    // A node sets the state of all its groups aside, so the rows of all groups count.
    const auto is_readable = [&](GroupId group) { return can_read_every_row(survey, group); };
    if (!std::ranges::all_of(survey.groups(), is_readable)) continue;
    const auto done = recovery_.recover_without_loss(seen, Deadline::in(env_.clock, kRecoveryTime));
    seen.clear();
    if (done) {
      SOMETIMES(env_.marks, "recovery: ran by itself");
      env_.log.event("recovery", "has merged the damaged replicas, and nothing is lost");
      continue;
    }
    env_.log.event("recovery", "has not merged the damaged replicas: " + done.error().message);
    pause = done.error().code == ErrorCode::corrupt ? 10 * kRecoveryTime
                                                    : std::min(2 * pause, kRecoveryTime);
  }
}

}  // namespace keelson::recovery

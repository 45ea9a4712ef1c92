// Tested by tests/core/node/copies_test.cc, the scenario lost_majority and the storm's part
// recovery.
#include "core/node/holds.h"

#include <algorithm>

#include "core/node/key_owner.h"

namespace keelson {

namespace {

constexpr GroupId kDefaultGroup(0);

}  // namespace

void Holds::start(Duration heartbeat_interval) {
  interval_ = heartbeat_interval;
  refresh();
}

bool Holds::admit(NodeId from, Incarnation directory, GroupId group, raft::Epoch epoch) {
  if (epoch == raft::Epoch()) return true;
  const auto known = epochs_.known().find(group);
  if (known == epochs_.known().end() || epoch > known->second) {
    if (timeline_.keeps_writes() || has_more_than_forks()) {
      SOMETIMES(env_.marks, "node: kept the writes that a recovery lacks");
      if (timeline_.hold({from, directory, epoch, {group}, /*has_writes=*/true})) refresh();
      return false;
    }
    // A hold that this node has only heard of was to last until it could judge for itself.
    if (timeline_.end_holds()) refresh();
  }
  if (timeline_.holds().empty()) timeline_.adopt_forks(epoch);
  return true;
}

bool Holds::has_more_than_forks() const {
  const std::vector<recovery::Fork> forks = timeline_.known_forks();
  if (forks.empty()) return false;
  return std::ranges::any_of(raft_.groups(), [&](GroupId group) {
    const raft::Raft& core = raft_.core(group);
    const auto* const fork = fork_for(forks, group, core.current_term(), core.last_log_term());
    return fork != nullptr &&
           has_writes_beyond(*fork, core.log(), state_.memory(group).clock.last, is_of_clients);
  });
}

// The plan has made sure that no replica of a later epoch takes part, so this side is chosen.
void Holds::take_part(const std::vector<GroupId>& sealed) {
  const std::set<GroupId> held = timeline_.held_groups();
  if (std::ranges::none_of(sealed, [&](GroupId group) { return held.contains(group); })) return;
  timeline_.end_holds();
  refresh();
}

void Holds::refresh() {
  const std::set<GroupId> held = timeline_.held_groups();
  for (const GroupId group : raft_.groups()) raft_.set_frozen(group, held.contains(group));
  if (held.empty() || fiber_.size() > 0) return;
  fiber_.spawn("hand over while superseded", [this] {
    while (!timeline_.holds().empty()) {
      hand_over_default_group(Deadline::in(env_.clock, 10 * interval_));
      env_.scheduler.sleep_for(interval_);
    }
  });
}

// Load balancers and background jobs follow the leader of this group. This node would fail their
// probes, and does not know that a repair is due.
void Holds::hand_over_default_group(Deadline deadline) {
  const raft::Raft& core = raft_.core(kDefaultGroup);
  for (const Hold& hold : timeline_.holds()) {
    const raft::Progress* const progress = core.progress_of(hold.node);
    if (progress == nullptr || progress->copied_index() < core.commit_index() ||
        !core.configuration().is_voter(hold.node) ||
        !raft_.is_fit_to_lead(kDefaultGroup, hold.node)) {
      continue;
    }
    (void)raft_.transfer_leadership(kDefaultGroup, hold.node, deadline);
    return;
  }
}

}  // namespace keelson

// Tested by tests/core/node/copies_test.cc, the scenario lost_majority and the storm's part
// recovery.
#include "core/node/holds.h"

#include <algorithm>
#include <utility>

#include "core/node/key_owner.h"

namespace keelson {

namespace {

constexpr GroupId kDefaultGroup(0);

}  // namespace

void Holds::start(Duration heartbeat_interval, Duration election_timeout) {
  interval_ = heartbeat_interval;
  patience_ = 2 * election_timeout;  // Within this time a node has dialled all peers.
  refresh();
}

bool Holds::admit(NodeId from, Incarnation directory, GroupId group, raft::Epoch epoch) {
  if (epoch == raft::Epoch()) return true;
  const auto known = epochs_.known().find(group);
  if (known == epochs_.known().end() || epoch > known->second) {
    const Hold told{from, directory, epoch, {group}};
    if (awaits_forks(told) || !may_enter(told)) return false;
  }
  if (timeline_.holds().empty()) timeline_.adopt_forks(epoch);
  return true;
}

bool Holds::may_enter(const Hold& told) {
  if (timeline_.keeps_writes() || has_more_than_forks()) {
    SOMETIMES(env_.marks, "node: kept the writes that a recovery lacks");
    if (timeline_.hold({told.node, told.directory, told.epoch, told.groups, true})) refresh();
    return false;
  }
  // Any other hold was only to last until the node could judge for itself.
  if (timeline_.end_holds()) refresh();
  return true;
}

bool Holds::awaits_forks(const Hold& told) {
  const GroupId group = told.groups.front();
  const bool has_log = raft_.has_group(group) && raft_.core(group).last_log_index().value > 0;
  if (!has_log || timeline_.tells_forks(told.node) || timeline_.keeps_writes()) return false;
  if (told_without_forks_.empty()) wait_ends_ = env_.clock.now() + patience_;
  Hold& latest = told_without_forks_[group];
  if (told.epoch > latest.epoch) latest = told;
  timeline_.hold(told);
  refresh();
  return true;
}

// A peer that does not lead tells an epoch only once, so the node must remember it.
void Holds::end_wait_for_forks() {
  // Such a hold has ended because the peer was emptied, or because another has told the forks.
  std::erase_if(told_without_forks_, [this](const auto& each) {
    return std::ranges::count(timeline_.holds(), each.second.directory, &Hold::directory) == 0;
  });
  if (env_.clock.now() < wait_ends_) return;
  for (const auto& [group, told] : std::exchange(told_without_forks_, {})) {
    if (!may_enter(told)) continue;
    timeline_.adopt_forks(told.epoch);
    epochs_.enter(group, told.epoch);
  }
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
  if (held.empty() || is_stopped_ || fiber_.size() > 0) return;
  fiber_.spawn("hold replicas", [this] {
    while (!timeline_.holds().empty() || !told_without_forks_.empty()) {
      hand_over_default_group(Deadline::in(env_.clock, patience_));
      env_.scheduler.sleep_for(interval_);
      end_wait_for_forks();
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

// Tested by tests/core/node/copies_test.cc, the scenario lost_majority and the storm's part
// recovery.
#include "core/node/holds.h"

#include <algorithm>
#include <utility>

#include "core/node/key_owner.h"
#include "core/placement/directory.h"

namespace keelson {

bool Holds::admit(NodeId from, Incarnation directory, GroupId group, raft::Epoch epoch) {
  if (epoch == raft::Epoch()) return true;
  const auto known = epochs_.known().find(group);
  if (known == epochs_.known().end() || epoch > known->second) {
    const Hold told{from, directory, epoch, {group}, /*keeper=*/{}, /*is_first_hand=*/true};
    if (keeps_writes(told)) return false;
    if (must_wait(from, group)) {
      wait(told);
      return false;
    }
    // Such holds were only to last until the node could judge for itself.
    if (timeline_.end_holds()) refresh();
  }
  if (timeline_.holds().empty()) timeline_.adopt_forks(epoch);
  return true;
}

bool Holds::keeps_writes(const Hold& told) {
  if (!timeline_.keeps_writes() && !has_more_than_forks()) return false;
  SOMETIMES(env_.marks, "node: kept the writes that a recovery lacks");
  if (timeline_.hold({told.node, told.directory, told.epoch, told.groups, config_.node_id}))
    refresh();
  return true;
}

bool Holds::must_wait(NodeId from, GroupId group) const {
  const bool has_log = raft_.has_group(group) && raft_.core(group).last_log_index().value > 0;
  if (!timeline_.tells_forks(from) && has_log) return true;
  // Even a core without any log waits, because it would tell the epoch on whichever side stays.
  if (config_.cores == 1) return false;
  return !awaited_.empty() ||
         std::ranges::any_of(timeline_.known_forks(), [this](const recovery::Fork& fork) {
           const auto known = epochs_.known().find(fork.group);
           return known == epochs_.known().end() || fork.epoch > known->second;
         });
}

// A peer that does not lead tells an epoch only once, so the node must remember it.
void Holds::wait(const Hold& told) {
  // Within this time a machine has dialled all peers, from all its cores.
  if (awaited_.empty()) wait_ends_ = env_.clock.now() + 2 * config_.election_timeout;
  Hold& latest = awaited_[told.groups.front()];
  if (told.epoch > latest.epoch) latest = told;
  timeline_.hold(told);
  refresh();
}

void Holds::end_wait() {
  // Such a hold has ended because the peer was emptied, or because another has told the forks.
  std::erase_if(awaited_, [this](const auto& each) {
    return std::ranges::count(timeline_.holds(), each.second.directory, &Hold::directory) == 0;
  });
  if (env_.clock.now() < wait_ends_) return;
  for (const auto& [group, told] : std::exchange(awaited_, {})) {
    if (keeps_writes(told)) continue;
    if (timeline_.end_holds()) refresh();
    timeline_.adopt_forks(told.epoch);
    timeline_.note_seal(told.epoch, marks_.own());
    epochs_.enter(group, told.epoch);
  }
}

// A crash may have kept the new term, and lost the end of the holds. No message would end them.
void Holds::end_outdated_holds() {
  const auto is_entered = [this](const Hold& hold) {
    return std::ranges::all_of(hold.groups, [&](GroupId group) {
      const auto known = epochs_.known().find(group);
      return known != epochs_.known().end() && known->second >= hold.epoch;
    });
  };
  if (timeline_.keeps_writes() || !std::ranges::all_of(timeline_.holds(), is_entered)) return;
  if (timeline_.end_holds()) refresh();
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
    while (!timeline_.holds().empty() || !awaited_.empty()) {
      hand_over_default_group(Deadline::in(env_.clock, 2 * config_.election_timeout));
      env_.scheduler.sleep_for(config_.heartbeat_interval);
      end_wait();
      end_outdated_holds();
    }
  });
}

// Load balancers and background jobs follow the leader of this group. This node would fail their
// probes, and does not know that a repair is due.
void Holds::hand_over_default_group(Deadline deadline) {
  const raft::Raft& core = raft_.core(placement::kDefaultGroup);
  for (const Hold& hold : timeline_.holds()) {
    const raft::Progress* const progress = core.progress_of(hold.node);
    if (progress == nullptr || progress->copied_index() < core.commit_index() ||
        !core.configuration().is_voter(hold.node) ||
        !raft_.is_fit_to_lead(placement::kDefaultGroup, hold.node)) {
      continue;
    }
    (void)raft_.transfer_leadership(placement::kDefaultGroup, hold.node, deadline);
    return;
  }
}

}  // namespace keelson

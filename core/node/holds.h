// Holds: keeps a machine that returns after a recovery from losing the writes that only it has.
//
// The news of a later epoch lets the recovered side overwrite a replica. So the node first compares
// its logs with the recovery's forks (core/recovery/fork.h). If one has more, the node enters no
// later epoch in any group, so that an operator can go back to all of them. It freezes these
// replicas, and is superseded (timeline.h). Its sessions stay, because a group that was not
// recovered may need its vote.
//
// A peer of an earlier release tells the epoch, but no forks. The node then holds still for a
// moment, in which a later release may tell them.
#pragma once

#include <map>

#include "core/node/timeline.h"
#include "core/raft/raft_node.h"
#include "core/recovery/epochs.h"
#include "core/state/state_store.h"

namespace keelson {

class Holds {
 public:
  // The references outlive this object.
  Holds(Env& env, Timeline& timeline, raft::RaftNode& raft, const kv::StateStore& state,
        recovery::Epochs& epochs)
      : env_(env),
        timeline_(timeline),
        raft_(raft),
        state_(state),
        epochs_(epochs),
        fiber_(env.scheduler) {}

  // None of these suspends.
  void start(Duration heartbeat_interval, Duration election_timeout);
  void stop() {
    is_stopped_ = true;
    fiber_.stop();
  }

  // A peer has sent a message of this epoch. Returns false if the node must ignore it.
  bool admit(NodeId from, Incarnation directory, GroupId group, raft::Epoch epoch);
  // A recovery is about to seal these groups here.
  void take_part(const std::vector<GroupId>& sealed);
  // Freezes the replicas that the timeline holds, and no others.
  void refresh();

 private:
  bool may_enter(const Hold& told);
  bool awaits_forks(const Hold& told);
  void end_wait_for_forks();
  bool has_more_than_forks() const;
  void hand_over_default_group(Deadline deadline);

  Env& env_;
  Timeline& timeline_;
  raft::RaftNode& raft_;
  const kv::StateStore& state_;
  recovery::Epochs& epochs_;
  Duration interval_{};
  Duration patience_{};
  std::map<GroupId, Hold> told_without_forks_;
  Instant wait_ends_;  // It is valid while that map has an entry.
  bool is_stopped_ = false;
  TaskGroup fiber_;
};

}  // namespace keelson

// Holds: keeps a machine that returns after a recovery from losing the writes that only it has.
//
// The news of a later epoch lets the recovered side overwrite a replica. So the node first compares
// its logs with the recovery's forks (core/recovery/fork.h). If one has more, the node enters no
// later epoch in any group, so that an operator can go back to all of them. It freezes these
// replicas, and is superseded (timeline.h). Its sessions stay, because a group that was not
// recovered may need its vote.
//
// A node without such writes may first hold still for a moment. After a machine was emptied, its
// peers have yet to tell their forks anew. And a sibling may have writes: an operator empties whole
// machines, so all cores must take the same side.
#pragma once

#include <map>

#include "core/node/node_config.h"
#include "core/node/timeline.h"
#include "core/raft/raft_node.h"
#include "core/recovery/epochs.h"
#include "core/state/state_store.h"

namespace keelson {

class Holds {
 public:
  // The references outlive this object.
  Holds(Env& env, const NodeConfig& config, Timeline& timeline, const raft::PeerMarks& marks,
        raft::RaftNode& raft, const kv::StateStore& state, recovery::Epochs& epochs)
      : env_(env),
        config_(config),
        timeline_(timeline),
        marks_(marks),
        raft_(raft),
        state_(state),
        epochs_(epochs),
        fiber_(env.scheduler) {}

  // None of these suspends.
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
  bool keeps_writes(const Hold& told);
  bool must_wait(NodeId from, GroupId group) const;
  void wait(const Hold& told);
  void end_wait();
  void end_outdated_holds();
  bool has_more_than_forks() const;
  void hand_over_default_group(Deadline deadline);

  Env& env_;
  const NodeConfig& config_;
  Timeline& timeline_;
  const raft::PeerMarks& marks_;
  raft::RaftNode& raft_;
  const kv::StateStore& state_;
  recovery::Epochs& epochs_;
  std::map<GroupId, Hold> awaited_;  // It has the latest epoch that each group was told.
  Instant wait_ends_;                // It is valid while that map has an entry.
  bool is_stopped_ = false;
  TaskGroup fiber_;
};

}  // namespace keelson

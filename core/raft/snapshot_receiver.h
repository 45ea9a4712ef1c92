// SnapshotReceiver: the applier takes one chunk of a snapshot, and installs it after the last one.
//
// A snapshot grows beside the state that it replaces. If the disk cannot hold both, the old state
// goes first, but only once the leader has read the rest of the snapshot and that is known to fit.
// Until the snapshot is installed, the replica then neither stands for election nor acknowledges
// new entries. Only the .cc files of RaftNode include this.
#pragma once

#include "core/raft/raft_node.h"

namespace keelson::raft {

class RaftNode::SnapshotReceiver {
 public:
  // The references outlive this object.
  SnapshotReceiver(RaftNode& node, Group& group, const ReceivedChunk& received)
      : node_(node),
        env_(node.env_),
        state_machine_(node.state_machine_),
        group_(group),
        received_(received) {}

  // Suspends.
  void take_chunk();

 private:
  bool is_short() const;
  bool is_space_low() const;
  bool take_room();
  bool make_room(bool ran_out);
  bool reclaim_space();
  bool must_drop_state(bool ran_out);
  bool drop_state();
  Result<void> stage_and_install();
  void finish();
  // Returns false if the disk was full. Any other error ends the node.
  template <typename T>
  bool had_space(const Result<T>& result);

  RaftNode& node_;
  Env& env_;
  StateMachine& state_machine_;
  Group& group_;
  const ReceivedChunk& received_;
  std::uint64_t room_bytes_ = 0;  // It goes into the reply.
};

}  // namespace keelson::raft

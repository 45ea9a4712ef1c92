// Joining: how a node gets into a running cluster from one address.
//
// It dials the address, learns from the handshake which member listens there, and takes the rest
// from that member (cluster_shape.h). If it is configured so, it then asks the leader to add it to
// the default group as a learner. A data directory asks only until it is admitted, so a machine
// that has left does not come back by a restart.
#pragma once

#include "core/node/cluster_shape.h"

namespace keelson {

class Joining {
 public:
  // The references outlive this object. A call of `peers` reaches admit() on the other node.
  Joining(Env& env, const NodeConfig& config, raft::Transport& transport, kv::PeerCaller& peers,
          ClusterShape& shape)
      : env_(env),
        config_(config),
        transport_(transport),
        peers_(peers),
        shape_(shape),
        fibers_(env.scheduler) {}

  // Both begin work in the background. `leaders` must live until stop().
  void seek_members();
  void seek_admission(kv::LeaderView& leaders);
  void stop() { fibers_.stop(); }

  // Answers a node that asks for admission, and listens at `address`. Suspends.
  Bytes admit(raft::RaftNode& raft, NodeId node, BytesView address);

 private:
  bool reaches_a_member() const;
  void try_address(const Address& address);
  std::optional<ErrorCode> ask_for_admission(NodeId leader, Deadline deadline);

  Env& env_;
  const NodeConfig& config_;
  raft::Transport& transport_;
  kv::PeerCaller& peers_;
  ClusterShape& shape_;
  TaskGroup fibers_;
};

}  // namespace keelson

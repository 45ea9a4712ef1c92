// PeerSnapshots: snapshots between two replicas of a group without a leader
// (core/raft/entry_repair.h). The replica that needs one fetches it, chunk by chunk.
#pragma once

#include <map>
#include <memory>

#include "core/raft/raft_node.h"
#include "core/recovery/merge.h"

namespace keelson::recovery {

// Both calls suspend.
class PeerSnapshots {
 public:
  // A snapshot is closed if no chunk is asked for within `patience`. The references outlive this
  // object.
  PeerSnapshots(Env& env, raft::RaftNode& raft, kv::StateStore& state, Duration patience)
      : env_(env), raft_(raft), state_(state), patience_(patience), closer_(env.scheduler) {}

  // Errors: conflict (the snapshot is not wanted any more), corrupt, those of `call`.
  Result<void> fetch(const CallPeer& call, NodeId donor, GroupId group);
  // Errors: unavailable, io_error, corrupt.
  Result<raft::InstallSnapshot> serve(const ChunkRequest& request);

 private:
  struct Open {
    std::unique_ptr<raft::Snapshot> snapshot;
    raft::InstallSnapshot message;  // It has no data, and the number of the next chunk.
    Instant closes_at = {};
  };

  Result<Open> take(const ChunkRequest& request);
  void close_unused();

  Env& env_;
  raft::RaftNode& raft_;
  kv::StateStore& state_;
  const Duration patience_;
  std::map<std::uint64_t, Open> open_;  // A snapshot is taken out while it is read.
  TaskGroup closer_;
};

}  // namespace keelson::recovery

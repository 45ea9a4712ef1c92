// KeyRequirement: keeps a node that has lost its --credentials from opening the cluster to all.
//
// A node knows that the cluster requires keys if it has ever run with them, or if a peer says so in
// its hello. The hello precedes all data from that peer, so a new node knows in time. The file
// KEYS_REQUIRED keeps the fact, and only --allow-unsigned removes it.
//
// Keys are switched on one node at a time. So a process that has seen a majority of the voters
// serve without keys goes on serving, and the overview names it.
#pragma once

#include <functional>
#include <set>
#include <string>

#include "core/node/node_config.h"
#include "core/runtime/task_group.h"
#include "core/transport/transport.h"

namespace keelson {

class KeyRequirement {
 public:
  // The references outlive this object.
  KeyRequirement(Env& env, const NodeConfig& config, raft::Transport& transport)
      : env_(env), config_(config), transport_(transport), fibers_(env.scheduler) {}

  // Compares the flags with the data directory. REQUIRES: the transport has not started. Errors:
  // io_error.
  Result<void> open(Deadline deadline);
  // Calls `on_refusing` as soon as the node lacks its keys, which may be at once. That function
  // must not suspend. `raft` must live until stop().
  void start(raft::RaftNode& raft, std::function<void()> on_refusing);
  void stop() { fibers_.stop(); }

  void on_connected(NodeId peer);

  raft::KeyUse use() const { return use_; }
  // Returns true if this node or a connected peer requires keys.
  bool is_required() const { return use_ != raft::KeyUse::open || !peers_with_keys().empty(); }
  // Says why this node refuses clients, or that it is more open than a peer. It is empty otherwise.
  std::string problem() const;

 private:
  void set_use(raft::KeyUse use);
  void store();
  bool has_seen_open_majority() const;
  std::vector<NodeId> peers_with_keys() const;
  void begin_refusing();
  void hand_leadership_over();

  Env& env_;
  const NodeConfig& config_;
  raft::Transport& transport_;
  raft::RaftNode* raft_ = nullptr;  // Null before start().
  std::function<void()> on_refusing_;
  raft::KeyUse use_ = raft::KeyUse::untold;
  std::set<NodeId> seen_open_;
  bool was_cluster_open_ = false;
  TaskGroup fibers_;
};

}  // namespace keelson

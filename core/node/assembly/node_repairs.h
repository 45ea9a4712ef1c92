// NodeRepairs: the parts of a node that deal with damage and loss.
#pragma once

#include "core/node/assembly/node_calls.h"
#include "core/node/assembly/node_directory.h"
#include "core/node/holds.h"
#include "core/recovery/recovery.h"
#include "core/recovery/watcher.h"
#include "core/repair/log_repair.h"
#include "core/repair/state_replacement.h"
#include "core/repair/value_repair.h"

namespace keelson {

struct NodeRepairs {
  // The references outlive this object.
  NodeRepairs(Env& env, const NodeConfig& config, NodeDirectory& directory, raft::RaftNode& raft,
              raft::Transport& transport, kv::Coordinator& coordinator, NodeCalls& calls);

  void start(const NodeConfig& config, const raft::Transport& transport);
  void stop();
  void renew_incarnation(Incarnation incarnation);

  ValueRepair values;
  StateReplacement state;
  recovery::Recovery groups;
  recovery::Watcher watcher;
  LogRepair log;
  Holds holds;
};

}  // namespace keelson

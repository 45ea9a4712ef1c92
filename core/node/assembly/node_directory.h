// NodeDirectory: what a node keeps in its data directory: its identity, its log and its state.
#pragma once

#include <memory>

#include "core/node/assembly/node_log.h"
#include "core/node/node_config.h"
#include "core/node/rollback.h"
#include "core/node/timeline.h"
#include "core/placement/group_file.h"
#include "core/state/state_store.h"

namespace keelson {

class NodeDirectory {
 public:
  // The references outlive this object.
  NodeDirectory(Env& env, const NodeConfig& config) : env_(env), config_(config) {}

  // Opens all but the state. Errors of both: those of Node::start().
  Result<void> open_log(Deadline deadline);
  Result<void> open_state(Deadline deadline);
  void close(Deadline deadline);

  storage::Identity& identity() { return identity_; }
  // True if a recovery has taken this node's peers, and the list of founders cannot show that.
  bool has_gone_on_alone() const { return has_gone_on_alone_; }
  // Suspends. If the file cannot be made, this is only known until the node ends.
  void note_lost_peers();
  Rollback& rollback() { return rollback_; }
  Timeline& timeline() { return timeline_; }
  placement::GroupFile& group_file() { return *group_file_; }
  storage::Wal& wal() { return *wal_; }
  raft::PeerMarks& marks() { return *marks_; }
  NodeLog& log() { return *log_; }
  kv::StateStore& state() { return *state_; }

 private:
  Env& env_;
  const NodeConfig& config_;
  storage::Identity identity_;
  bool has_gone_on_alone_ = false;
  Timeline timeline_{env_};
  Rollback rollback_{env_};
  std::unique_ptr<placement::GroupFile> group_file_;
  std::unique_ptr<storage::Wal> wal_;
  std::unique_ptr<raft::PeerMarks> marks_;
  std::unique_ptr<NodeLog> log_;
  std::unique_ptr<kv::StateStore> state_;
};

}  // namespace keelson

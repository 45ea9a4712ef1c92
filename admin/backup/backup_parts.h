// BackupParts: backups of a cluster in which the asked node lacks some groups. The leader of each
// group opens a moment of its state and keeps it. The asked node then reads the groups from these
// leaders, chunk by chunk, and makes the same file as a node that has all groups.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>

#include "core/raft/raft_node.h"
#include "core/runtime/task_group.h"
#include "core/state/state_store.h"

namespace keelson::admin {

class BackupParts {
 public:
  // Sends a request to serve() on another node.
  using Call = std::function<Result<Bytes>(NodeId to, BytesView request, Deadline deadline)>;
  struct Request;
  struct Reply;

  // The references outlive this object.
  BackupParts(Env& env, NodeId self, raft::RaftNode& raft, kv::StateStore& state, Call call);
  ~BackupParts();

  // Opens a moment on each of these leaders from which its groups can be cut at `at`. This object
  // outlives each call of the result, whose only error is unavailable. Errors: unavailable,
  // conflict (a leader has changed or has forgotten that time: choose another). With `absent`
  // groups, the leaders first wait for the transactions that other groups can still decide.
  Result<std::unique_ptr<kv::StateMoment>> gather(const std::map<GroupId, NodeId>& leaders,
                                                  kv::Timestamp at, Deadline deadline,
                                                  const std::vector<GroupId>& absent = {});

  // Answers a peer's request, or returns nothing if it is not about backups. Suspends.
  std::optional<Bytes> serve(BytesView bytes);

 private:
  class Gathered;
  class RemoteSnapshot;
  struct Part;

  Result<Reply> ask(NodeId node, const Request& request, Deadline deadline);
  Result<Reply> carry_out(const Request& request);
  Result<Reply> open(const Request& request);
  Result<void> await_transactions(const Request& request, Deadline deadline);
  Result<Reply> read(Part& part, const Request& request);
  void expire(const Bytes& backup);

  Env& env_;
  const NodeId self_;
  raft::RaftNode& raft_;
  kv::StateStore& state_;
  const Call call_;
  std::map<Bytes, std::unique_ptr<Part>> parts_;  // The key names the backup.
  TaskGroup timers_;
};

}  // namespace keelson::admin

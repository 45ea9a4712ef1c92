// ShardMover: carries out what the shard map says is to be (core/kv/shard_map.h). The leader of the
// default group writes the first map down; the leader of the group that a shard leaves moves it,
// step by step, from its own state, so that a new leader goes on wherever the last one was.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/coordinator/coordinator_options.h"
#include "core/coordinator/group_client.h"
#include "core/coordinator/resolver.h"
#include "core/coordinator/shard_directory.h"
#include "core/coordinator/token_rows.h"
#include "core/kv/command.h"
#include "core/kv/shard_map.h"
#include "core/raft/raft_node.h"
#include "core/runtime/env.h"
#include "core/runtime/task_group.h"
#include "core/state/state_store.h"

namespace keelson::kv {

// For metrics.
struct ShardCounts {
  std::uint64_t moved = 0;  // By this node, to their end.
  std::uint64_t rows_sent = 0;
};

class ShardMover {
 public:
  // The references outlive this object.
  ShardMover(Env& env, const CoordinatorOptions& options, GroupClient& client,
             ShardDirectory& shards, Resolver& resolver, raft::RaftNode& raft, StateStore& state);

  void start();
  void stop();

  ShardCounts counts() const { return counts_; }
  // Says what has last held up the move of a shard out of this group. It is empty if nothing has,
  // and on all nodes but the group's leader.
  std::string obstacle(GroupId source) const;

 private:
  void loop();
  void found_shards();
  void note_obstacle(const ShardMove& move, std::string why);
  Result<void> carry_on(const ShardMove& move);
  Result<void> copy_and_fence(const ShardMove& move);
  Result<void> fence(const ShardMove& move);
  Result<void> send_rows(const ShardMove& move);
  bool is_fenced(const ShardMove& move) const;
  Timestamp time_of(const ShardMove& move) const;
  Result<void> drop_rows(const ShardMove& move);
  Result<void> drop_token_rows(const ShardMove& move);
  Result<CommandResult> command(GroupId group, const Command& command, Timestamp at_least = {});

  Env& env_;
  const CoordinatorOptions& options_;
  GroupClient& client_;
  ShardDirectory& shards_;
  Resolver& resolver_;
  raft::RaftNode& raft_;
  StateStore& state_;
  ShardCounts counts_;
  ShardMove held_up_;  // `obstacle_` is about this move, in this phase.
  std::string obstacle_;
  TaskGroup fibers_;
};

// Reads rows that are to go to another group, those with lost values too. Errors: those of
// StateStore::scan_with_lost(), unavailable (a member that is down may have a good copy).
Result<std::vector<Row>> read_rows_to_move(raft::RaftNode& raft, StateStore& state,
                                           const ShardMove& move, const KeyRange& range,
                                           std::size_t limit);

// ShardCopy: copies a shard to another group while clients still use it. It runs on the leader of
// the source group, for one term. It notes the keys that change meanwhile and copies them again,
// so that only a few are left when the shard is fenced. A new leader starts a new copy.
class ShardCopy {
 public:
  // The references outlive this object. A node has one copy at a time.
  ShardCopy(Env& env, GroupClient& client, raft::RaftNode& raft, StateStore& state, ShardMove move);
  ~ShardCopy();
  ShardCopy(const ShardCopy&) = delete;
  ShardCopy& operator=(const ShardCopy&) = delete;

  // Copies all rows, and then most of the changes. Suspends. Errors: unsupported (the target takes
  // ReceiveRows only). After any error the copy is of no further use.
  Result<void> copy_all();
  // Copies the keys that have changed before this call. Suspends.
  Result<void> copy_changes();
  // Copies the recent tokens that no earlier call has copied (token_rows.h). Suspends.
  Result<void> copy_tokens();

  std::uint64_t rows_sent() const { return rows_sent_; }

 private:
  Result<void> send(std::vector<KeyRange> ranges);
  Result<void> copy_ring();
  Result<void> copy_token_rows(KeyRange range);
  Result<void> add_token(const TokenRow& token);
  Result<void> send_tokens();
  Result<void> check_leadership() const;
  Result<std::vector<RowSize>> sizes_in(const KeyRange& range);

  Env& env_;
  GroupClient& client_;
  raft::RaftNode& raft_;
  StateStore& state_;
  const ShardMove move_;
  const raft::Term term_;
  ChangedKeys changed_;
  std::uint64_t rows_sent_ = 0;
  std::optional<std::uint64_t> next_token_;  // The first copy_tokens() sets it.
  std::vector<Mutation> token_rows_;         // They were not sent yet.
};

}  // namespace keelson::kv

// ShardCopy: copies a shard to another group while clients still use it. It runs on the leader of
// the source group, for one term. It notes the keys that change meanwhile and copies them again,
// so that only a few are left when the shard is fenced. A new leader starts a new copy.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "core/coordinator/group_client.h"
#include "core/coordinator/token_rows.h"
#include "core/kv/command.h"
#include "core/raft/raft_node.h"
#include "core/state/state_store.h"

namespace keelson::kv {

// Reads rows that are to go to another group, those with lost values too. Errors: those of
// StateStore::scan_with_lost(), unavailable (some node might take a lost value for a good one).
Result<std::vector<Row>> read_rows_to_move(raft::RaftNode& raft, StateStore& state,
                                           const ShardMove& move, const KeyRange& range,
                                           std::size_t limit);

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

// ShardDirectory: which group has which keys, as this node knows it, and the way to change that.
#pragma once

#include "core/coordinator/coordinator_options.h"
#include "core/coordinator/group_client.h"
#include "core/kv/shard_map.h"
#include "core/state/state_store.h"

namespace keelson::kv {

class ShardDirectory {
 public:
  // The references outlive this object.
  ShardDirectory(const CoordinatorOptions& options, GroupClient& client, StateStore& state)
      : options_(options),
        client_(client),
        state_(state),
        initial_(ShardMap::initial(options.groups)) {}

  // Valid until the caller suspends.
  const ShardMap& map() const;

  // Changes the map, if it has that version; a move goes on by itself then. Errors: conflict (the
  // map is another one by now, after a lost connection perhaps by this very change; or a shard is
  // moving), invalid_argument (the change makes no sense: the message says why), unavailable,
  // timed_out (it may have happened).
  Result<void> change(const ShardChange& change, std::uint64_t version, Deadline deadline);

  // Makes sure that map() may be used. A node that knows no stored map asks the default group once.
  // Its own first map follows from --groups, and may never have been the cluster's: a group would
  // then serve keys that were never its own. Errors: unavailable.
  Result<void> confirm_map(Deadline deadline);

  // Asks the default group for its map. A node that belongs to that group has it in its state.
  void ask_for_map(Deadline deadline);

 private:
  const CoordinatorOptions& options_;
  GroupClient& client_;
  StateStore& state_;
  const ShardMap initial_;
  ShardMap heard_;  // What the default group has answered.
  bool has_answer_ = false;
};

}  // namespace keelson::kv

// Salvage: makes a replica whose state was set aside usable for a recovery.
//
// The replica gets the readable rows of that state, and then merges them with its peers' (merge.h).
// It may differ from them afterwards, which is why only a recovery does this: the group is sealed,
// and will go on from one state. A replica with a damaged entry takes the same way.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "core/raft/raft_node.h"
#include "core/recovery/merge.h"
#include "core/runtime/task_group.h"
#include "core/state/state_store.h"

namespace keelson::recovery {

class Salvage {
 public:
  // The references outlive this object.
  Salvage(Env& env, raft::RaftNode& raft, kv::StateStore& state, CallPeer call = {})
      : env_(env),
        raft_(raft),
        state_(state),
        call_(std::move(call)),
        fibers_(env.scheduler),
        examinations_(env.scheduler),
        checks_(env.scheduler) {}

  // True if this node has the group only in the state that was set aside, or has it from there.
  // Suspends.
  bool is_needed(GroupId group);
  // Returns the ranges in which rows are missing. The work goes on after the deadline, and a later
  // call gets its result. Errors: conflict (the group is not sealed), timed_out, no_space,
  // io_error, corrupt, unavailable (the new state is damaged, too, so the node restarts).
  Result<std::vector<kv::KeyRange>> run(GroupId group, Deadline deadline);
  // Does the same, and then `work`. It may outlast the call, so it owns what it uses.
  using Work = std::function<Result<void>(Merge&)>;
  Result<std::vector<kv::KeyRange>> run(GroupId group, Work work, Deadline deadline);
  // Returns Merge::doubted(), or nothing for a whole replica. Errors: unavailable (it is at work).
  Result<std::vector<kv::KeyRange>> doubted(GroupId group) const;

  // Returns the ranges in which run() would lack rows, and changes nothing. The result is missing
  // until a read in the background has ended.
  std::optional<std::vector<kv::KeyRange>> examine(GroupId group);
  // Adds to the report what a merge would lose. REQUIRES: examine() has just given a result.
  void add_forecast(Replica& replica) const;

  // Reads the pages of the groups' rows from the disk. The work goes on after the deadline, and a
  // later call gets its result. Errors: timed_out, unavailable (they cannot be read).
  Result<void> check_pages(const std::vector<GroupId>& groups, Deadline deadline);

  // Only simulations set it. It sees each merge after each of its steps, and may suspend.
  using Observer = std::function<void(const Merge&)>;
  void set_observer(Observer observer) { observer_ = std::move(observer); }

  // Sets the state aside and ends the node, after the caller has had time to answer.
  void restart_soon();

 private:
  struct Examination {
    std::optional<std::vector<kv::KeyRange>> missing;
    Instant repeat_at;
    std::vector<kv::KeyRange> forecast = {};
    bool was_damaged = false;  // The state was known to be damaged when `missing` was looked for.
  };

  Error refuse_for_damage(GroupId group);
  Result<void> begin_merge(GroupId group);
  Result<std::optional<kv::UnsureRows>> unsure_rows(GroupId group);
  Result<std::vector<kv::KeyRange>> find_missing(GroupId group);
  Result<std::vector<kv::KeyRange>> make_forecast(GroupId group, Doubts doubts);

  Env& env_;
  raft::RaftNode& raft_;
  kv::StateStore& state_;
  const CallPeer call_;
  Observer observer_;
  std::map<GroupId, Merge> merges_;
  std::map<GroupId, Examination> examined_;
  std::map<GroupId, raft::Term> checked_;  // It has the last terms of the logs at a long check.
  Instant check_expires_;
  Result<void> check_result_;
  std::uint64_t runs_ = 0;
  Result<std::vector<kv::KeyRange>> result_{std::in_place};  // The last run has left it.
  TaskGroup fibers_;
  TaskGroup examinations_;
  TaskGroup checks_;
};

// Returns the keys that are in both lists.
std::vector<kv::KeyRange> common_ranges(const std::vector<kv::KeyRange>& some,
                                        const std::vector<kv::KeyRange>& others);

}  // namespace keelson::recovery

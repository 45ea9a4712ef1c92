// Salvage: makes a replica whose state was set aside usable for a recovery.
//
// The replica gets the readable rows of that state, and applies its log to them. It may then differ
// from its peers, which is why only a recovery does this: the group is sealed, and will go on from
// one replica alone. That one takes the rows which it lacks from the others.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "core/raft/raft_node.h"
#include "core/runtime/task_group.h"
#include "core/state/state_store.h"

namespace keelson::recovery {

class Salvage {
 public:
  // The references outlive this object.
  Salvage(Env& env, raft::RaftNode& raft, kv::StateStore& state)
      : env_(env), raft_(raft), state_(state), fibers_(env.scheduler) {}

  // True if this node has the group only in the state that was set aside, or has it from there.
  // Suspends.
  bool is_needed(GroupId group);
  // Returns the ranges in which rows are missing. The work goes on after the deadline, and a later
  // call gets its result. REQUIRES: is_needed(); the group is sealed. Errors: timed_out, no_space,
  // io_error, corrupt.
  Result<std::vector<kv::KeyRange>> run(GroupId group, Deadline deadline);
  // Sets the state aside and ends the node, after the caller has had time to answer.
  void restart_soon();

 private:
  Result<std::vector<kv::KeyRange>> save_rows(GroupId group);

  Env& env_;
  raft::RaftNode& raft_;
  kv::StateStore& state_;
  std::map<GroupId, std::optional<Result<std::vector<kv::KeyRange>>>> results_;
  TaskGroup fibers_;
};

// Returns the keys that are in both lists.
std::vector<kv::KeyRange> common_ranges(const std::vector<kv::KeyRange>& some,
                                        const std::vector<kv::KeyRange>& others);

}  // namespace keelson::recovery

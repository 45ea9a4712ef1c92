// The rules for a cluster that starts from images of different ages. All but the newest images lose
// their votes (core/node/rollback.h), so the groups need a recovery.
//
// An operator has nothing to decide about it if every voter answers, and the best replica of each
// group has all that the others have. The first condition also keeps the claim: every voter leaves
// the old epoch before the new one begins. plan.h checks it, and these functions check the second.
// The message of an error tells an operator what stands in the way.
#pragma once

#include <functional>
#include <set>
#include <vector>

#include "core/kv/group_memory.h"
#include "core/raft/raft.h"
#include "core/raft/raft_node.h"
#include "core/recovery/survey.h"

namespace keelson::recovery {

struct Reply;
struct Request;
using AskNode = std::function<Result<Reply>(NodeId, const Request&)>;

struct EarlierPoint {
  raft::Epoch epoch = {};
  kv::Timestamp last_stamp = {};

  auto operator<=>(const EarlierPoint&) const = default;
};

// A recovery from images has gone on from here.
struct ResumePoint {
  raft::Epoch epoch = {};
  kv::Timestamp last_write = {};  // The newest command of the recovered groups.
  kv::Timestamp last_stamp = {};  // The newest command of any group, on any node that took part.
  // These earlier recoveries have begun a group. A node adds those that its own logs show, and
  // hears of the others. The list is sorted.
  std::vector<EarlierPoint> earlier = {};
};

// Returns the epochs in which this node's logs end.
std::set<raft::Epoch> begun_epochs(const raft::RaftNode& raft);

// Returns what a node stores in place of `stored`. A second attempt's point includes the writes of
// the groups that the first has begun. So it says nothing about a machine that has missed both.
ResumePoint point_after(const ResumePoint& stored, bool has_begun_a_group, ResumePoint next);

// A machine whose latest epoch is this one has lost nothing if it has no write after the result.
kv::Timestamp last_stamp_for(const ResumePoint& point, raft::Epoch its_epoch);

LastCommand last_command_of(const raft::Raft& core, const kv::GroupMemory& memory);

// True if the best replica has all that the other one has. Errors: those of `ask`.
Result<bool> continues(const Survey& survey, const Replica& best, const Replica& other,
                       const AskNode& ask);

// Checks that the best log of each group continues all others. Errors: corrupt (it does not), those
// of `ask`.
Result<void> check_logs_agree(const Survey& survey, const std::set<GroupId>& lost,
                              const AskNode& ask);

// Checks that each shard's rows are in the group that the map names. They are not if it has moved
// between the images. Errors: corrupt, those of `ask`.
Result<void> check_shards_agree(const Survey& sealed, const kv::ShardMap& map, const AskNode& ask);

ResumePoint resume_point(const Survey& sealed, const std::set<GroupId>& lost, raft::Epoch epoch);

}  // namespace keelson::recovery

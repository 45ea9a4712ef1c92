// The repair of the shard map when the default group is lost. The newest map that survives may lack
// the last moves. The groups that took part in them still know: each records the ranges that it has
// given away or is receiving, with the number of the move (core/kv/ownership.h).
#pragma once

#include <functional>
#include <map>

#include "core/kv/ownership.h"
#include "core/kv/shard_map.h"

namespace keelson::recovery {

struct GroupEvidence {
  kv::Ownership ownership = {};
  bool is_lost = false;  // Its record may lack steps, too.
};

// Says whether a group has a row in a range. May suspend.
using HasRows = std::function<Result<bool>(GroupId group, const kv::KeyRange& range)>;

// Returns `known` with the moves that it lacks. The last of them is the map's move if it has not
// ended. The version is at least the number of every move. Errors: those of `has_rows`.
Result<kv::ShardMap> repair_map(const kv::ShardMap& known,
                                const std::map<GroupId, GroupEvidence>& groups,
                                const HasRows& has_rows);

// True if the map gives the group a range of which a move has left it only some rows.
bool gets_partial_shard(const kv::ShardMap& map, GroupId group, const kv::Ownership& ownership);

}  // namespace keelson::recovery

// RareRows: scans a range of this node's own state that is mostly empty, for a job that polls it.
//
// Rows change only with a command, and each command moves its group's clock. So a range that was
// empty is not read again until the clock has moved, and an idle group costs no query.
#pragma once

#include <map>
#include <utility>
#include <vector>

#include "core/kv/key_range.h"
#include "core/state/state_store.h"

namespace keelson::kv {

class RareRows {
 public:
  // `state` outlives this object.
  RareRows(StateStore& state, KeyRange range) : state_(state), range_(std::move(range)) {}

  // Returns the first rows of the range. It suspends and fails as StateStore::scan() does.
  Result<std::vector<Row>> scan(GroupId group, std::size_t limit);

  const KeyRange& range() const { return range_; }

 private:
  StateStore& state_;
  const KeyRange range_;
  std::map<GroupId, Timestamp> empty_at_;  // By the group's clock.
};

}  // namespace keelson::kv

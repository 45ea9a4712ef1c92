// Tested by tests/core/node/idle_jobs_test.cc.
#include "core/coordinator/rare_rows.h"

#include "core/base/check.h"

namespace keelson::kv {

Result<std::vector<Row>> RareRows::scan(GroupId group, std::size_t limit) {
  CHECK(limit > 0);
  const auto known = empty_at_.find(group);
  if (known != empty_at_.end() && known->second == state_.memory(group).clock.last) {
    return std::vector<Row>();
  }
  auto rows = state_.scan(group, range_.from, range_.to, limit);
  // The scan may have waited for the applier, so the clock is read after it.
  if (rows && rows->empty()) empty_at_[group] = state_.memory(group).clock.last;
  return rows;
}

}  // namespace keelson::kv

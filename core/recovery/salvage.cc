// Tested by tests/core/node/damage_test.cc and the scenario damaged_pages.
#include "core/recovery/salvage.h"

#include <algorithm>

#include "core/state/set_aside_state.h"

namespace keelson::recovery {

bool Salvage::is_needed(GroupId group) {
  kv::StateStore::SetAside& old = state_.set_aside_state();
  return old.missing(group) || (raft_.core(group).needs_snapshot() && old.groups().contains(group));
}

Result<std::vector<kv::KeyRange>> Salvage::run(GroupId group, Deadline deadline) {
  // The caller's fiber ends with its client, and must not end inside a transaction.
  if (results_.try_emplace(group).second) {
    fibers_.spawn("salvage", [this, group] { results_[group] = save_rows(group); });
  }
  (void)fibers_.join(deadline);
  const auto found = results_.find(group);
  if (found == results_.end() || !found->second) {
    return Error{ErrorCode::timed_out, "it is still saving the rows of " + to_string(group)};
  }
  auto missing = *found->second;
  results_.erase(found);
  return missing;
}

Result<std::vector<kv::KeyRange>> Salvage::save_rows(GroupId group) {
  SOMETIMES(env_.marks, "recovery: rows were salvaged");
  kv::StateStore::SetAside& old = state_.set_aside_state();
  if (!old.missing(group)) TRY(old.salvage(group));
  std::vector<kv::KeyRange> everything(1);
  const raft::Raft& core = raft_.core(group);
  const raft::StateLabel label = state_.label(group);
  // The entries in between may have changed any key.
  if (label.index < core.log_start().index) return everything;
  // After a restart, the core knows of this state and has applied the log by itself.
  if (core.needs_snapshot() && core.log().contains(label.index, label.term)) {
    for (raft::LogIndex index = label.index; index < core.last_log_index();) {
      index = index.next();
      TRY(state_.apply({{group, core.log_entry(index)}}));
    }
  }
  return old.missing(group).value_or(everything);
}

void Salvage::restart_soon() {
  fibers_.spawn("restart", [this] {
    env_.scheduler.sleep_for(std::chrono::milliseconds(200));
    raft_.end_with_damaged_state({ErrorCode::corrupt, "a recovery will save its readable rows"});
  });
}

std::vector<kv::KeyRange> common_ranges(const std::vector<kv::KeyRange>& some,
                                        const std::vector<kv::KeyRange>& others) {
  std::vector<kv::KeyRange> common;
  for (const kv::KeyRange& one : some) {
    for (const kv::KeyRange& other : others) {
      if (!one.intersects(other)) continue;
      const bool ends_first = other.to.empty() || (!one.to.empty() && one.to < other.to);
      common.push_back({std::max(one.from, other.from), ends_first ? one.to : other.to});
    }
  }
  return common;
}

}  // namespace keelson::recovery

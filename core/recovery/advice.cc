// Tested by tests/core/node/damage_table_test.cc, which follows the advice.
#include "core/recovery/advice.h"

#include <algorithm>

namespace keelson::recovery {

Loss loss_of_recovery(const Survey& survey, GroupId group) {
  const Replica* const best = survey.best_replica(group);
  const bool has_keys =
      std::ranges::count(survey.newest_map().shards(), group, &kv::Shard::group) > 0;
  if (best == nullptr) return has_keys || group == GroupId(0) ? Loss::whole_group : Loss::nothing;
  if (!survey.has_whole_log(group) || survey.may_lack_founder(group)) return Loss::latest_writes;
  // Only the merge shows whether a readable row is also current.
  return best->lacks_entries || best->is_damaged ? Loss::damaged_rows : Loss::nothing;
}

Advice advise(const Survey& survey) {
  Advice advice;
  advice.groups = survey.groups();
  std::erase_if(advice.groups, [&](GroupId group) { return !survey.is_lost(group); });
  advice.silent = survey.silent_for(advice.groups);
  bool may_return = false;
  for (const GroupId group : advice.groups) {
    advice.loss = std::max(advice.loss, loss_of_recovery(survey, group));
    const Replica* const best = survey.best_replica(group);
    // Without a replica, even a machine that no node knows may have the group.
    may_return =
        may_return || best == nullptr || std::ranges::any_of(advice.silent, [best](NodeId node) {
          return best->configuration.find(node) != nullptr;
        });
  }
  if (advice.groups.empty()) return advice;
  if (may_return) advice.ways.push_back({Way::Action::start_nodes, Loss::nothing});
  advice.ways.push_back({Way::Action::recover, advice.loss});
  advice.ways.push_back({Way::Action::restore, Loss::since_backup});
  return advice;
}

}  // namespace keelson::recovery

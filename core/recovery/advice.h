// Lists the ways out for the groups that have lost their majority. It does not rank them, because
// no node knows how old the last backup is, or how many writes only the missing replicas had.
#pragma once

#include <set>
#include <vector>

#include "core/recovery/survey.h"

namespace keelson::recovery {

// Each loss of a recovery includes those before it.
enum class Loss : std::uint8_t {
  nothing,
  damaged_rows,   // At most the rows and entries that no replica can read.
  latest_writes,  // Also any write that only the missing replicas had.
  since_backup,
  whole_group,
};

struct Way {
  enum class Action : std::uint8_t { start_nodes, recover, restore };

  Action action;
  Loss loss;
  bool operator==(const Way&) const = default;
};

struct Advice {
  std::set<GroupId> groups;  // These are the arguments of Recovery::recover().
  std::set<NodeId> silent;
  Loss loss = Loss::nothing;  // That recovery loses this at most.
  std::vector<Way> ways;      // There is none unless a group is lost.
};

Loss loss_of_recovery(const Survey& survey, GroupId group);
Advice advise(const Survey& survey);

}  // namespace keelson::recovery

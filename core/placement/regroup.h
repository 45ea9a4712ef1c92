// The planner's rules for keys: they move shards off the default group, and create, split and merge
// groups. Like the other rules they are a pure function.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "core/placement/ledger.h"

namespace keelson::placement {

// This is the limit of --groups, too.
constexpr std::size_t kGroupsMax = 1024;

struct Regrouping {
  std::optional<Task> task = {};
  std::optional<NewGroup> new_group = {};  // Is set for a task of Rule::create.
  std::vector<std::string> waits = {};
};

// Returns the next task. `is_free` says whether a group may take part in one. REQUIRES: the survey
// has shards, and none moves.
Regrouping regroup(const Directory& directory, const Survey& survey, const Ledger& ledger,
                   const std::function<bool(const GroupReport&)>& is_free);

}  // namespace keelson::placement

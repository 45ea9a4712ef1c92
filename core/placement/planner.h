// The planner: a pure function that decides where replicas and leads go. README.md has its rules.
#pragma once

#include <string>
#include <vector>

#include "core/placement/directory.h"
#include "core/placement/survey.h"

namespace keelson::placement {

struct Plan {
  Directory directory;                  // Has the new tasks, and the new state of the earlier ones.
  std::vector<std::string> waits = {};  // Each says what a rule cannot do, and why.
  std::vector<std::string> stalls = {};  // Has those of the waits that need an operator.
};

// REQUIRES: the survey has every machine that its groups name, and the default group.
Plan plan(Directory directory, const Survey& survey);

// Finds out whether the planner is stalled: it has work that it does not get done.
// Returns one sentence for each stall. `plan` is the latest one, made from `survey`. A task may
// take `patience_ms`, and a second more for each MiB that it moves.
std::vector<std::string> find_stalls(const Plan& plan, const Survey& survey,
                                     std::int64_t patience_ms);

}  // namespace keelson::placement

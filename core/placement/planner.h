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

}  // namespace keelson::placement

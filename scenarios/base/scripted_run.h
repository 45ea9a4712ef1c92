// The caller of a scenario file's run can give it a script, and gets the run's faults back as one.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "sim/shrinking/script.h"
#include "sim/true_time.h"

namespace keelson::scenarios {

// A variant of a script is fair only if the scenario's own storm could have drawn it.
struct StormBounds {
  std::int64_t length_ns = 0;
  std::int64_t shortest_fault_ns = 0;
  std::int64_t longest_fault_ns = 0;
  std::int64_t machines = 0;  // Faults may strike so many.
  std::vector<std::string> faults = {};
};

struct ScriptRecord {
  // Each draft has the lines of one way to write the run's faults down. The plainest is the first.
  std::vector<std::vector<std::string>> drafts = {};
  StormBounds bounds = {};
  std::string refusal = {};  // If set, the scenario could not play the script for this reason.
};

struct ScriptedRun {
  sim::Script given = {};  // Unless it is empty, it replaces the scenario's storm.
  ScriptRecord record = {};
  sim::TrueTime storm_began_at = {};
};

}  // namespace keelson::scenarios

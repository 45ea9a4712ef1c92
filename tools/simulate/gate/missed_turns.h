// Says what a gate was meant to run, and did not get to.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "tools/simulate/gate/gate_report.h"

namespace keelson::simulate {

struct MissedTurns {
  std::vector<std::string> scenarios;  // Only a gate of all scenarios has these.
  std::vector<std::string> parts;      // They belong to scenarios that did run.
};

// One of several shards misses nothing, since the others may have run it.
MissedTurns missed_turns(const GateReport& report);

// Returns a line about the parts and pairs of each scenario that has parts, and one about what was
// missed. Unless it is verbose, that line has only the first few names.
std::string missed_turns_as_text(const GateReport& report, bool is_verbose);

// Says of each mark in the code of this program's system whether a seed has reached it. It is empty
// if the program has no list of its marks, or if the gate has tested another system.
std::map<std::string, bool> marks_by_reach(const GateReport& report);

}  // namespace keelson::simulate

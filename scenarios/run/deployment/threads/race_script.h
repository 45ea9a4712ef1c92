// Writes the stops of threads at slow places down as scripts.
#pragma once

#include <string>
#include <vector>

#include "sim/true_time.h"

namespace keelson::programs {

struct ThreadStop {
  std::string machine;
  std::string line;         // "bank.c:14".
  std::string instruction;  // "bank+0x11c9". In an interpreter, it is the line again.
  sim::Duration time;       // It counts from the storm's start.
  sim::Duration length;
};

// Returns ScriptRecord::drafts. Those with lines and without times come first, since they survive
// the most edits. REQUIRES: the stops are in the order of their times.
std::vector<std::vector<std::string>> scripts_of_stops(const std::vector<ThreadStop>& stops);

}  // namespace keelson::programs

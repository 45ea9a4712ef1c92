// OwnScript: writes the faults and operations of a test's run as C++, which a user can paste into a
// test. The seeds of that test then search the surroundings of one failure.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "scenarios/base/faults/fault_script.h"
#include "sim/trace.h"

namespace keelson::show {

class OwnScript {
 public:
  void hear(const sim::TraceEvent& event);
  // Returns nothing for a run without clients of a test.
  std::vector<std::string> lines() const;

 private:
  std::optional<sim::TrueTime> began_;
  std::vector<programs::ScriptStep> aimed_;  // These wait for calls, so all are given at time 0.
  std::vector<sim::TrueTime> struck_at_;     // It has a time for each of those.
  std::vector<programs::ScriptStep> timed_;
  std::set<std::string> with_;       // No line can name these parts and faults.
  std::set<std::string> unwritten_;  // Neither a line nor an option repeats these faults.
  std::map<std::string, std::vector<std::string>> operations_;  // By workload.
};

}  // namespace keelson::show

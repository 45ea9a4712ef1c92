// Lists the faults that struck in a run of a scenario file. A .repro file keeps the list, so that a
// gate can tell whether the stored failure still meets them.
#pragma once

#include <string>
#include <vector>

#include "scenarios/base/evidence.h"
#include "scenarios/base/faults/fault_event.h"
#include "sim/trace.h"

namespace keelson::simulate {

class StruckFaults {
 public:
  void hear(const sim::TraceEvent& event);
  // Returns texts such as "crash n1" and "aimed_kill n1 after fsync /data/log", in the run's order.
  // They have no times, which harmless edits of a program change.
  std::vector<std::string> list(const scenarios::Evidence& evidence) const;

 private:
  std::vector<scenarios::FaultEvent> begun_;
};

// Returns the faults of `recorded` that `struck` has less often.
std::vector<std::string> missed_faults(std::vector<std::string> recorded,
                                       std::vector<std::string> struck);

}  // namespace keelson::simulate

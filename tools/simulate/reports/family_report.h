// The parts of a report that speak of whole families of faults.
#pragma once

#include <string>

#include "tools/simulate/reports/summary.h"

namespace keelson::simulate {

inline constexpr const char* kClockTrials = "extra runs with clock jumps";  // It names a count.

// Returns a sentence after a blank, or nothing unless the scenario is a file with servers.
std::string say_left_out(const Summary& summary);
// If the failure needs faults of a single family, returns an indented line with its key.
std::string tolerance_as_text(const Outcome& failed);

}  // namespace keelson::simulate

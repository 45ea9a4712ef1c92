// Tells people what a gate found.
#pragma once

#include <string>

#include "tools/simulate/gate/gate_report.h"

namespace keelson::simulate {

// Built-in scenarios get a text that fits one screen, unless it `is_verbose`. Scenario files always
// get their evidence and their whole failures.
std::string to_text(const GateReport& report, bool is_verbose = true);

}  // namespace keelson::simulate

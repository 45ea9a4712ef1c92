// Tells people what a gate found.
#pragma once

#include <string>

#include "tools/simulate/gate/gate_report.h"

namespace keelson::simulate {

// Unless it `is_verbose`, the text names each kind of failure once, and aims at one screen.
std::string to_text(const GateReport& report, bool is_verbose = true);

}  // namespace keelson::simulate

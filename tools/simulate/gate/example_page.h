// The page of one run that put the claim to the test and kept it. It shows what a pass means.
#pragma once

#include <string>

#include "tools/simulate/gate/gate.h"
#include "tools/simulate/workers/outcome.h"

namespace keelson::simulate {

bool is_example_of_claim(const GateOptions& options, const Outcome& outcome);

// Repeats the run, and returns the path of its page. That is empty if no page could be written.
std::string write_example_page(const GateOptions& options, const Outcome& outcome);

}  // namespace keelson::simulate

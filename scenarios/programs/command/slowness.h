// Slowness alone is no bug: AWS may take a minute, and no test waits that long.
//
// A failed test is excused if it ran into a time limit, and no longer fails when the same run is
// repeated without its delays. A wrong result is never excused for that reason, even if it needs a
// delay. But a test that was given up goes on beside the later ones, so these must fail again, too.
#pragma once

#include <string_view>

#include "scenarios/programs/command/diagnosis.h"

namespace keelson::programs {

// True if the output of a failed test says that its runner or its client has stopped waiting.
// `was_waiting`: the test ended while the latest request was being delayed. That alone is no
// evidence, because a program may just then have found a wrong result.
bool has_run_into_limit(std::string_view output, bool was_waiting);

// Returns the same run, in which the faults of AWS cost no time.
Experiment with_fast_requests(const ExperimentResult& failed);

}  // namespace keelson::programs

// Makes a command run only one of its tests, so that the many runs of a diagnosis are short.
#pragma once

#include <optional>

#include "scenarios/run/command/test_output.h"
#include "sim/kernel/program.h"

namespace keelson::programs {

// Returns nothing if the test's runner has no filter that can be set from here. A script may still
// ignore the filter, so the caller must check its effect.
std::optional<packaged::Program> with_only_test(packaged::Program command,
                                                const TestResults::Test& test);

}  // namespace keelson::programs

// Shrinks a test's generated values and its world's choices in turns, because a simpler workload
// may need fewer faults, and the other way round.
#pragma once

#include <chrono>

#include "tools/gtest/case.h"

namespace keelson::gtest {

// Returns the simplest case with the same kind of failure that it finds within `budget`.
FailedCase shrink_case(const SimulatedTest& test, FailedCase failed, std::chrono::seconds budget);

}  // namespace keelson::gtest

// Makes a test's body a scenario of the engine (tools/simulate), and its assertions failures.
#pragma once

#include "tools/gtest/simulation.h"
#include "tools/simulate/this_program.h"

namespace keelson::gtest {

// Returns a program whose only scenario is the test. `test` outlives its runs.
simulate::ThisProgram program_of(const SimulatedTest& test);

}  // namespace keelson::gtest

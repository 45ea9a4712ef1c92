// Makes a test's body a scenario of the engine (tools/simulate), and its assertions failures.
#pragma once

#include "tools/engine/this_program.h"
#include "tools/gtest/fixture_of_run.h"
#include "tools/gtest/simulation.h"

namespace keelson::gtest {

// Returns a program whose only scenario is the test. The arguments outlive its runs.
simulate::ThisProgram program_of(const SimulatedTest& test, const RunOrder& order);

bool is_in_run();

}  // namespace keelson::gtest

// A program with simulated tests (tools/gtest) serves as the worker for one of them. It sets up the
// test's suite once, and forks for each job.
#pragma once

#include <sys/types.h>

#include <string>

#include "tools/engine/workers/outcome.h"

namespace keelson::simulate {

// Starts only this test of the program, as start_child() does.
pid_t start_test(const std::string& program, const std::string& test, int input, int output);

// Returns the test program of another build, which is that program or a checkout with it.
std::string program_in_build(const std::string& build, const std::string& program);

// The test reads its jobs from the first descriptor, and writes their outcomes to the second.
pid_t start_test_worker(const std::string& program, const std::string& test, int jobs,
                        int outcomes);

// Completes the outcome of a job whose worker has ended with this status of waitpid().
void explain_end_of_test_worker(int status, Outcome& outcome);

// In a test: true if start_test_worker() has started it.
bool is_test_worker();
// Answers jobs until its input ends. REQUIRES: is_test_worker().
void serve_as_test_worker();

}  // namespace keelson::simulate

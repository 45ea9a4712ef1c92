// Tested by tests/tools/gtest/test_gate.py.
#include "tools/engine/workers/test_worker.h"

#include <fcntl.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <iostream>

#include "core/base/number.h"
#include "tools/engine/subprocess.h"
#include "tools/engine/workers/worker_pool.h"
#include "tools/engine/workers/world_evidence.h"

namespace keelson::simulate {

namespace {

// GoogleTest prints to the standard output, so outcomes get a descriptor of their own.
constexpr const char* kDescriptorOfOutcomes = "KEELSON_OUTCOMES";

std::optional<std::uint64_t> descriptor_of_outcomes() {
  const char* const variable = std::getenv(kDescriptorOfOutcomes);
  return parse_number(variable == nullptr ? "" : variable);
}

}  // namespace

pid_t start_test(const std::string& program, const std::string& test, int input, int output) {
  // CI may have set these for its own runs of the program.
  for (const char* const name :
       {"GTEST_TOTAL_SHARDS", "GTEST_SHARD_INDEX", "GTEST_REPEAT", "GTEST_OUTPUT"})
    unsetenv(name);
  return start_child(program,
                     {program, "--gtest_filter=" + test, "--gtest_also_run_disabled_tests"}, input,
                     output);
}

std::string program_in_build(const std::string& build, const std::string& program) {
  if (build == kThisProgram) return program;
  std::error_code ignored;
  return std::filesystem::is_directory(build, ignored)
             ? (std::filesystem::path(build) / program).string()
             : build;
}

pid_t start_test_worker(const std::string& program, const std::string& test, int jobs,
                        int outcomes) {
  const int inherited = dup(outcomes);
  const int nowhere = open("/dev/null", O_WRONLY | O_CLOEXEC);
  setenv(kDescriptorOfOutcomes, std::to_string(inherited).c_str(), /*overwrite=*/1);
  const pid_t child = start_test(program, test, jobs, nowhere);
  unsetenv(kDescriptorOfOutcomes);
  close(inherited);
  close(nowhere);
  return child;
}

void explain_end_of_test_worker(int status, Outcome& outcome) {
  if (status == 0) {  // SetUpTestSuite() has skipped the test.
    outcome.failure.reset();
    outcome.counts[kFinishedRuns] = 0;
  } else if (outcome.failure) {
    add_to_message(
        *outcome.failure,
        "; if its suite could not be set up, the program shows why with --gtest_filter=" +
            outcome.scenario.source);
  }
}

bool is_test_worker() {
  return descriptor_of_outcomes().has_value();
}

void serve_as_test_worker() {
  const auto to = static_cast<int>(descriptor_of_outcomes().value_or(0));
  const auto answer = [to](std::size_t, Outcome outcome) {
    outcome.is_last = false;  // Only the fork has ended.
    outcome.skipped
        .clear();  // Its counts must reach the verdict, which then says why it is vacuous.
    write_to_pipe(to, to_json_line(outcome) + "\n");
  };
  for (std::string line; std::getline(std::cin, line);) {
    WorkerPool pool(1);
    pool.begin(0, *job_from_json(line));
    while (pool.is_busy(0)) (void)pool.wait(1000, answer);
  }
}

}  // namespace keelson::simulate

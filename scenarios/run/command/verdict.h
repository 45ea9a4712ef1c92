// Turns the end of a tested command, or of its check, into one failure for each failed test.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "scenarios/run/command/file_history.h"
#include "scenarios/run/command/hang_watch.h"
#include "scenarios/run/command/test_output.h"
#include "scenarios/run/command/tested_command.h"
#include "scenarios/run/deployment/command.h"
#include "scenarios/stage/findings.h"
#include "scenarios/stage/scenario.h"

namespace keelson::programs {

struct Ending {
  std::string promise;  // "command" or "check".
  CommandResult result;
  std::string last_crash;
  TestResults tests = {};
  std::string prelude = {};  // The message begins with it.
  std::vector<FileLoss> losses = {};
  Hang hang = {};            // Its threads may also be those of a Go program that has panicked.
  bool was_waiting = false;  // It ended while the latest request was being delayed.
  scenarios::FailureFacts facts_of_crash = {};  // They belong to `last_crash`.
};

// Both are sets of fingerprints. They include accepted failures, but none of the baseline.
struct TimedOutTests {
  std::set<std::string> themselves = {};
  std::set<std::string> later_failures = {};
};

// Adds the failures that the scenario does not accept to `findings`, and fails the run with the
// one that matters most. `failing_anyway` has the fingerprints of the baseline's failures.
void report_ending(scenarios::RunContext& context, const TestedCommand& test, const Ending& ending,
                   const std::set<std::string>& failing_anyway, scenarios::Findings& findings,
                   TimedOutTests& timed_out);

}  // namespace keelson::programs

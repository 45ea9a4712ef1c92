// Turns the end of a tested command, or of its check, into one failure for each failed test.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "scenarios/run/command/causes.h"
#include "scenarios/run/command/file_history.h"
#include "scenarios/run/command/hang_watch.h"
#include "scenarios/run/command/test_output.h"
#include "scenarios/run/command/tested_command.h"
#include "scenarios/run/deployment/command.h"
#include "scenarios/stage/findings.h"
#include "scenarios/stage/known_cause.h"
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

// The verdict compares failures with these.
struct EarlierFailures {
  std::vector<scenarios::KnownCause> known = {};
  std::set<std::string> of_baseline = {};  // These fingerprints lack the accepted failures.
  std::shared_ptr<CauseReader> reader = {};
};

// Both include accepted failures.
struct AllFailures {
  std::set<std::string> fingerprints = {};
  bool have_ended_run = false;  // Some tests may not have begun.
};

// Adds the failures that the scenario does not accept to `findings`, and fails the run with the
// one that matters most. An entry with a narrow need accepts nothing yet.
AllFailures report_ending(scenarios::RunContext& context, const TestedCommand& test,
                          const Ending& ending, const EarlierFailures& earlier,
                          scenarios::Findings& findings, TimedOutTests& timed_out);

}  // namespace keelson::programs

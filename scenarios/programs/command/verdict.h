// Turns the end of a tested command, or of its check, into one finding for each failed test.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "scenarios/base/scenario.h"
#include "scenarios/base/verdict/recorder.h"
#include "scenarios/programs/command/causes.h"
#include "scenarios/programs/command/hang_watch.h"
#include "scenarios/programs/command/power_loss.h"
#include "scenarios/programs/command/test_output.h"
#include "scenarios/programs/command/test_processes.h"
#include "scenarios/programs/command/tested_command.h"
#include "scenarios/programs/run/deployment/command.h"

namespace keelson::programs {

struct Ending {
  std::string promise;  // "command" or "check".
  CommandResult result;
  Death last_crash;
  TestResults tests = {};
  std::string prelude = {};  // The message begins with it.
  std::vector<FileLoss> losses = {};
  Hang hang = {};            // Its threads may also be those of a Go program that has panicked.
  bool was_waiting = false;  // It ended while the latest request was being delayed.
  std::optional<bool> is_silent_since_reset = {};  // See checks.h.
  std::vector<Death> deaths = {};                  // See TestProcesses.
};

// The verdict compares failures with these.
struct EarlierFailures {
  std::shared_ptr<scenarios::Recorder> recorder = {};
  std::set<std::string> of_baseline = {};  // These fingerprints lack the accepted failures.
  std::shared_ptr<CauseReader> reader = {};
  std::string of_skipping = {};  // The baseline has this fingerprint only without accepted tests.
};

// Both include accepted failures.
struct AllFailures {
  std::set<std::string> fingerprints = {};
  bool have_ended_run = false;   // Some tests may not have begun.
  bool may_hide_others = false;  // They explain the exit code, which so says nothing of the rest.
};

struct RunRecord;

void note_beside_skipped(scenarios::Finding& failure);

// Records each failure, the one that matters most first, and notes the red ones in `record`.
AllFailures report_ending(scenarios::RunContext& context, const TestedCommand& test,
                          const Ending& ending, const EarlierFailures& earlier, RunRecord& record);

}  // namespace keelson::programs

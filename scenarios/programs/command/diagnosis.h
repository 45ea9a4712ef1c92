// Learns what a failure of a tested command needs, by running it again with one thing changed.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "scenarios/base/search.h"
#include "scenarios/programs/command/command_run.h"

namespace keelson::programs {

struct Experiment {
  std::uint64_t seed = 0;
  std::optional<sim::ChoicesByStream> choices = {};  // They replace those of the seed.
  AddedSyncs syncs = {};
  std::optional<Duration> longest_request_delay = {};
  RaceTrial race_trial = {};
  // A run with more system calls is given up. Its record then has not ended, and has no failure.
  std::uint64_t most_calls = UINT64_MAX;
};

struct ExperimentResult {
  bool has_failed = false;
  RunRecord record;
  sim::ChoicesByStream choices;
  scenarios::NeededFaults struck = {};
  std::uint64_t seed = 0;
};

using RunExperiment = std::function<ExperimentResult(const Experiment&)>;

// It begins with the shrinker's first passes. Its further passes drop the faults of AWS that are
// not needed, and look for the missing sync of a check, or for a delay that is enough for a test.
// It makes no run once `is_over`, and then says only what it has shown by then.
scenarios::Search::Diagnoses diagnose_failure(const ExperimentResult& failed,
                                              const std::string& fingerprint,
                                              const RunExperiment& run_one,
                                              const std::function<bool()>& is_over);

}  // namespace keelson::programs

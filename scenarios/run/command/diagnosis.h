// Learns what a failure of a tested command needs, by running it again with one thing changed.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "scenarios/run/command/command_run.h"
#include "scenarios/stage/search.h"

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
};

using RunExperiment = std::function<ExperimentResult(const Experiment&)>;

// It first drops the faults of AWS that are not needed. For a check, it then looks for the missing
// sync. For a test, it looks for a delay that is enough.
// It makes no run once `is_over`, and then says only what it has shown by then.
scenarios::Search::Diagnoses diagnose_failure(const ExperimentResult& failed,
                                              const std::string& fingerprint,
                                              const RunExperiment& run_one,
                                              const std::function<bool()>& is_over);

}  // namespace keelson::programs

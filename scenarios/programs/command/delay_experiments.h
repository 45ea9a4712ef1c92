// DelayExperiments: repeats a run with other delays at places, within a budget of runs.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/programs/command/diagnosis.h"

namespace keelson::programs {

using PlaceDelays = std::vector<PlaceDelay>;

// Computing takes no time, so few races need more than this. A test's timers are longer.
inline constexpr Duration kShortDelay = std::chrono::milliseconds(1);

// Scales the delays down, so that together they take about kShortDelay.
PlaceDelays shortened_delays(PlaceDelays delays);

// True if the other threads have mostly waited during delays of this length, and not worked.
bool was_idle(const RaceRecord& record, Duration length);

// Returns a run that has these delays at places, and keeps all other choices.
Experiment with_place_delays(sim::ChoicesByStream choices, const PlaceDelays& delays,
                             RaceTrial trial = {});
// Returns Experiment::most_calls for the variations of a run.
std::uint64_t most_calls_after(const RunRecord& failed);

// The *effect* is what the delays are to explain. It is the test's failure, or that it passes if it
// fails without any fault.
class DelayExperiments {
 public:
  // The references outlive this object. REQUIRES: the run has that failure.
  DelayExperiments(const ExperimentResult& failed, const std::string& fingerprint,
                   const RunExperiment& run);

  const scenarios::Finding& test() const { return test_; }
  // Steps that only make the report shorter stop when this is 0.
  std::uint64_t spare_runs() const { return spare_runs_; }

  // Returns nothing unless the run has the effect.
  std::optional<ExperimentResult> run(Experiment experiment);
  // A run without the effect may have failed in another way, or may have been given up.
  bool last_run_had_opposite() const { return had_opposite_; }
  // A test that has failed may then hang in its clean-up, so that the failure is never printed.
  void count_hang_as_failure(bool counts) { counts_hang_ = counts; }
  // The calls of with() keep all of these choices but the delays.
  void use_choices(const sim::ChoicesByStream& choices) { choices_ = choices; }
  std::optional<RaceRecord> with(const PlaceDelays& delays, RaceTrial trial = {});

 private:
  const std::string& fingerprint_;
  const scenarios::Finding& test_;
  const RunExperiment& run_;
  std::uint64_t spare_runs_;
  const std::uint64_t most_calls_;
  bool had_opposite_ = false;
  bool counts_hang_ = false;
  sim::ChoicesByStream choices_;
};

// Returns as few delays as it can find that have the effect. REQUIRES: these have it.
PlaceDelays fewest_delays(DelayExperiments& experiments, PlaceDelays delays);

}  // namespace keelson::programs

// Search: the part of a scenario that outlasts its runs. It makes a baseline run without faults,
// and aims the seeds at what it has seen. The baseline depends only on the scenario, so a seed
// still means one run. A caller that ignores the search gets blind runs.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "scenarios/stage/chances.h"
#include "scenarios/stage/findings.h"
#include "scenarios/stage/request_record.h"
#include "scenarios/stage/run.h"

namespace keelson::scenarios {

class Search {
 public:
  virtual ~Search() = default;

  // --- for the caller of run_scenario() ---

  // Runs the scenario once, without a listener.
  using Run = std::function<RunResult(sim::Choices& choices)>;
  // Makes the baseline run, unless that is done.
  virtual void look_first(const Run& run) = 0;
  // Call it before each run. `replayed` is null unless the run has fixed choices.
  virtual void prepare(std::uint64_t seed, const sim::ChoicesByStream* replayed) = 0;
  // Returns those of the last run.
  virtual Findings findings() const = 0;
  // Call it after each run, which has recorded its `choices`. It withdraws the failures of tests
  // that were only too slow, which may take a further run.
  virtual void excuse_slowness(const sim::Choices& choices, RunResult& result, const Run& run) = 0;
  // Call it next if a diagnosis is to excuse failures. It gives each failed test its SeedGroup,
  // which may take two further runs.
  virtual void group_failures(const sim::Choices& /*choices*/, const Run& /*run*/) {}
  // Varies the seed's run until `is_over`, to learn what one of its failures needs. The result may
  // also explain other failures that have the same cause.
  using Diagnoses = std::map<std::string, Diagnosis>;  // By fingerprint.
  virtual Diagnoses diagnose(std::uint64_t seed, const std::string& fingerprint, const Run& run,
                             const std::function<bool()>& is_over) = 0;
  // Returns the files of the command's folder that the baseline has come across, by relative path,
  // each with its absolute one.
  virtual std::map<std::string, std::string> files_of_baseline() const = 0;

  // --- for a run ---

  // Returns the date on which the world begins, as WorldOptions::wall_epoch_ms.
  virtual std::int64_t begin_run() = 0;
  virtual Chances& chances() = 0;
  // A diagnosis may limit how long a request is delayed.
  virtual std::optional<Duration> longest_request_delay() const = 0;
  virtual RequestRecord& requests() = 0;
};

// A scenario with a search has this as its `run`.
struct SearchedRun {
  std::function<void(RunContext& context)> run;
  std::shared_ptr<Search> search;

  void operator()(RunContext& context) const { run(context); }
};

// Returns null if the scenario has none.
inline Search* search_of(const Scenario& scenario) {
  const auto* const searched = scenario.run.target<SearchedRun>();
  return searched == nullptr ? nullptr : searched->search.get();
}

}  // namespace keelson::scenarios

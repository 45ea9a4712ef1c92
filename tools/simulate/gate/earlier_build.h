// EarlierBuild: the build before a change. A failure that it has too is not the change's fault.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "scenarios/stage/known_cause.h"
#include "tools/simulate/gate/gate.h"
#include "tools/simulate/reports/known_in_summary.h"
#include "tools/simulate/runs/ordered_runs.h"

namespace keelson::simulate {

class EarlierBuild {
 public:
  // The references outlive this object. REQUIRES: the options name such a build.
  EarlierBuild(const GateOptions& options, ScenarioSpec scenario, WorkerPool& pool);

  // Returns the folder of its command, or an empty text.
  std::string folder() const;
  // Its baseline is made before the seeds, so that a late failure needs little time.
  std::optional<Job> job_of_baseline() const;
  void take_baseline(const Outcome& outcome);

  // Searches there for each failure, and withdraws those that it finds.
  void excuse(Summary& summary);

 private:
  void check_has_scenario();
  bool is_old(const DistinctFailure& failure) const;
  void note_failures(const Outcome& outcome);
  void repeat_seeds(const std::vector<DistinctFailure>& failures);
  std::uint64_t search(const DistinctFailure& failure);
  sim::Rate measure(std::uint64_t like, sim::Rate now,
                    const std::function<bool(const Outcome&)>& has_failure);
  void compare_listed_rates(Summary& summary);
  std::string compare_rates(const Summary& summary, const DistinctFailure& failure);
  Job job_of(std::uint64_t seed) const;

  const GateOptions& options_;
  Result<ScenarioSpec> scenario_;  // An error says why this build can excuse nothing.
  const ScenarioSpec present_;
  WorkerPool& present_pool_;
  WorkerPool own_pool_;  // Built-in scenarios run in the earlier program.
  WorkerPool& pool_;
  std::vector<scenarios::KnownCause> found_;
};

}  // namespace keelson::simulate

// EarlierBuild: the build before a change. A failure that it has too is not the change's fault.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "tools/simulate/gate/gate.h"
#include "tools/simulate/reports/summary.h"
#include "tools/simulate/reruns/ordered_runs.h"

namespace keelson::simulate {

class EarlierBuild {
 public:
  // The references outlive this object. REQUIRES: the options name such a build.
  EarlierBuild(const GateOptions& options, ScenarioSpec scenario, WorkerPool& pool);

  // Returns the folder of its command, or an empty text.
  std::string folder() const;

  // Answers Question::earlier_build for each finding. Nothing runs there before the first failure.
  void examine(Summary& summary);

 private:
  using Finding = scenarios::Finding;

  void start();
  bool is_old(const Finding& finding) const;
  std::vector<Finding> findings_in(const Outcome& outcome) const;
  void note_failures(const Outcome& outcome);
  void repeat_seeds(const std::vector<Finding>& findings);
  bool can_pass(const Finding& finding);
  std::uint64_t search(const Finding& finding);
  bool needs_same_faults(const Finding& finding);
  sim::Rate measure(const std::string& what, std::uint64_t like, sim::Rate now,
                    const scenarios::Ledger::Filter& is_it);
  void compare_rates(const Summary& summary, const Finding& finding,
                     const std::vector<Finding>& all, scenarios::EarlierResult& result);
  void compare_listed_rates(scenarios::Ledger& ledger);
  Job job_of(std::uint64_t seed) const;

  const GateOptions& options_;
  Result<ScenarioSpec> scenario_;  // An error says why this build can excuse nothing.
  const ScenarioSpec present_;
  WorkerPool& present_pool_;
  WorkerPool own_pool_;  // Built-in scenarios run in the earlier program.
  WorkerPool& pool_;
  bool has_started_ = false;
  std::vector<Finding> found_;
  // These four are by fingerprint.
  std::map<std::string, std::string> moved_;  // It gives an assertion's present one.
  std::map<std::string, Job> failing_jobs_;
  std::map<std::string, bool> can_pass_;
  std::map<std::string, std::uint64_t> searched_runs_;
  std::map<std::string, sim::Rate> rates_;  // By entry.
};

}  // namespace keelson::simulate

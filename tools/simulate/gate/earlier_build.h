// EarlierBuild: the build before a change. A failure that it has too is not the change's fault.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tools/engine/reports/summary.h"
#include "tools/simulate/gate/experiment.h"
#include "tools/simulate/gate/gate.h"
#include "tools/simulate/gate/source_edit.h"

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
  std::vector<Finding> bugs_in(const Outcome& outcome) const;
  void repeat_seed(const Finding& finding, const std::vector<Finding>& all);
  std::vector<Experiment::Jobs> searches_for(const Finding& finding);
  std::vector<Experiment::Jobs> searches_for_test(const Finding& finding, Job plain) const;
  std::vector<std::string> earlier_fingerprints(const Finding& finding) const;
  scenarios::Ledger::Filter same_cause(const Finding& finding, const std::string& cause) const;
  std::optional<Experiment::Aim> aim_of(Experiment::Suspect& suspect, Summary& summary);
  Experiment::Suspect& suspect(const std::string& name, const Finding& example,
                               const scenarios::Ledger::Filter& has_cause);
  std::vector<Experiment::Suspect*> suspects_in(const Finding& finding, const Summary& summary);

  const GateOptions& options_;
  Result<ScenarioSpec> scenario_;  // An error says why this build can excuse nothing.
  const ScenarioSpec present_;
  WorkerPool& present_pool_;
  WorkerPool own_pool_;  // Built-in scenarios run in the earlier program.
  WorkerPool& pool_;
  std::optional<Experiment> experiment_;  // These four are set once the build has started.
  std::optional<SourceEdit> edit_;
  std::vector<scenarios::SuitePart> parts_;
  std::vector<scenarios::SuitePart> present_parts_;
  std::map<std::string, Experiment::Suspect*> suspects_;  // By the text of an entry.
  std::vector<Finding> found_;                            // They are from outside the experiment.
  std::set<std::uint64_t> repeated_seeds_;
  std::map<std::string, std::string> moved_;  // It gives an assertion's present fingerprint.
};

}  // namespace keelson::simulate

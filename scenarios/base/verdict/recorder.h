// Recorder: notes each failure of a run as a finding, and lets the run go on if that is excused. It
// outlasts the runs of its scenario. It draws no choice, so each seed keeps its storm.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "scenarios/base/scenario.h"
#include "scenarios/base/secrets/secrets.h"
#include "scenarios/base/verdict/excuse_table.h"

namespace keelson::scenarios {

class Recorder {
 public:
  Policy policy_of_job;
  Secrets secrets;  // The readers of the scenario fill it in.

  // Returns the finding without the values of secrets. But a fingerprint or a cause that an entry
  // of the policy spells out stays as it is there, so that a process without the secrets can match
  // it.
  Finding masked(Finding finding) const;

  // --- for a run ---

  // From now on, RunContext::fail() records too, and `observe` adds the signs to those findings.
  // `policy` is that of the job, with what the scenario adds. The context lasts until end().
  void begin(RunContext& context, Policy policy, std::function<void(Finding&)> observe);
  // All later findings of the run get the sign.
  void note(Sign sign) { signs_of_run_.insert(sign); }
  // Returns the finding with its decision. Unless it is excused, it fails the run.
  Finding record(Finding finding);
  // Some failures end a run even if they are excused. The report then has no failure after this.
  void end();
  const Policy& policy() const { return policy_; }

  // A limit of real time ends the process in the middle of a run. This then adds to the failure
  // what the run knows. It is empty between runs.
  std::function<void(Failure&)> explain_interruption;

  // --- between runs ---

  // Returns those of the last run. The one that has ended it comes first.
  const std::vector<Finding>& found() const { return found_; }
  std::vector<Finding> take_found() { return std::exchange(found_, {}); }
  // Takes the findings of a run that prepares the seeds, so that they reach the verdict.
  void keep(std::vector<Finding> findings, Origin origin, const Signs& signs = {});
  const std::map<std::string, Finding>& kept() const { return kept_; }

 private:
  Finding decided(Finding finding) const;
  Finding masked_for_this_process(const Finding& finding) const;
  bool may_go_on_after(Finding finding);
  void add(const Finding& finding);

  RunContext* context_ = nullptr;
  Policy policy_;
  Signs signs_of_run_;
  std::optional<Finding> ending_;  // The report has its failure, and may still add to that.
  bool is_failing_run_ = false;
  std::vector<Finding> found_;
  std::set<std::string> identities_;
  std::map<std::string, Finding> kept_;  // By identity.
};

}  // namespace keelson::scenarios

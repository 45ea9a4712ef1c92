// Trials of a shrinker, run by worker processes side by side.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <vector>

#include "scenarios/base/own_calls.h"
#include "sim/choices.h"
#include "sim/shrinking/shrink.h"
#include "tools/engine/reruns/ordered_runs.h"

namespace keelson::simulate {

// A run that was stuck before needs only a short limit to show it again.
inline constexpr RunTimes kTimesIfStuck = {.event_ms = 200};

using OnFewerFaults = std::function<void(std::size_t faults, std::uint64_t runs)>;

// A candidate fails as demanded if its failure has the oracle and the fingerprint of the failure
// that is shrunk. It is cut off when it takes much longer than that: by events, by virtual time,
// and, as a loop within one event has neither, by processor time. Such a candidate has not passed,
// so thoroughly() gives it more time.
class WorkerTrials : public sim::Trials {
 public:
  // `failing` is the run that is shrunk. REQUIRES: it failed, and has its choices.
  // `on_fewer_faults` may be empty.
  WorkerTrials(OrderedRuns& runs, const Outcome& failing, OnFewerFaults on_fewer_faults);

  std::optional<Found> first_failing(const Candidates& candidate) override;
  bool is_over() const override { return runs_.is_over(); }

  bool fails_as_demanded(const Outcome& outcome) const;

  // Runs a pass of the shrinker with limits that stop only endless candidates. Returns false if
  // they have stopped any.
  bool patiently(const std::function<void()>& pass);
  // Runs the pass with the usual limits, which is quicker. If they have cut off any candidate, it
  // goes on with patiently(). Returns false if a candidate is still without a verdict.
  bool thoroughly(const std::function<void()>& pass);

  // These two shrink what a property has generated, and return whether any value has become
  // simpler. The first only drops elements of lists, which takes far fewer runs.
  bool drop_elements() { return shrink_each_value(/*only_cuts=*/true); }
  bool shrink_values() { return shrink_each_value(/*only_cuts=*/false); }
  // Takes the first run that fails with the present values, these choices and one of the redraws.
  bool take_redrawn(const sim::ChoicesByStream& fixed,
                    const std::vector<sim::Choices::Redraw>& redraws);
  // REQUIRES: smallest() has returned `earlier`.
  void go_back_to(Outcome earlier);
  // The last run that failed as demanded.
  const Outcome& smallest() const { return smallest_; }
  // Returns the faults of that run.
  scenarios::NeededFaults struck() const {
    return smallest_.failure ? smallest_.failure->facts.needs : scenarios::NeededFaults();
  }

 private:
  struct Retry;
  struct Taken;
  using EndsRow = std::function<bool(const Outcome& outcome)>;

  std::optional<std::size_t> take_first(const OrderedRuns::Jobs& jobs,
                                        const EndsRow& ends_row = {});
  void plan_retry(Retry retry, const Outcome& passed, std::vector<Retry>& retries) const;
  std::optional<Taken> first_failing_retry(std::vector<Retry> retries);
  bool shrink_each_value(bool only_cuts);
  std::vector<std::uint64_t> cuts_of(std::size_t value);
  std::optional<std::size_t> take_simpler(std::size_t value, bool only_cuts, std::size_t first);
  Job job_for(const Outcome& like, sim::ChoicesByStream choices) const;
  void set_usual_limits(const Outcome& like);
  void note_progress(const std::vector<sim::DrawnChoice>& left);

  OrderedRuns& runs_;
  const Outcome failing_;
  Outcome smallest_;
  const OnFewerFaults on_fewer_faults_;
  std::size_t faults_left_ = 0;
  scenarios::RunLimits limits_;
  RunTimes times_;
  bool has_cut_off_ = false;
  std::set<std::uint64_t> passed_;  // These jobs have run to their end since `smallest_` changed.
};

// Returns how many single faults were drawn.
std::size_t count_faults(const std::vector<sim::DrawnChoice>& choices);

// A fault of a test's client is drawn by the number of its call. A simpler run makes other calls,
// so that number may then mean another one. This moves the fault back to its own call.

struct MovedFaults {
  sim::ChoicesByStream choices;
  std::size_t count = 0;  // These faults are at calls, whether they have moved or not.
};

// The faults in `choices` have struck some calls of `before`. Each goes to the most similar call of
// `now`, or else is dropped.
MovedFaults with_faults_at_their_calls(sim::ChoicesByStream choices,
                                       const std::vector<scenarios::OwnCallSite>& before,
                                       const std::vector<scenarios::OwnCallSite>& now);

}  // namespace keelson::simulate

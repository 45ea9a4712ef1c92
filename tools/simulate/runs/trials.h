// Trials of a shrinker, run by worker processes side by side.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "sim/shrinking/shrink.h"
#include "tools/simulate/runs/ordered_runs.h"

namespace keelson::simulate {

// A run that was stuck before needs only a short limit to show it again.
inline constexpr RunTimes kTimesIfStuck = {.event_ms = 200};

using OnFewerFaults = std::function<void(std::size_t faults, std::uint64_t runs)>;

// A candidate fails as demanded if its failure has the oracle and the fingerprint of the failure
// that is shrunk. It is cut off when it takes much longer than that: by events, by virtual time,
// and, as a loop within one event has neither, by processor time.
class WorkerTrials : public sim::Trials {
 public:
  // `failing` is the run that is shrunk. REQUIRES: it failed, and has its choices.
  // `on_fewer_faults` may be empty.
  WorkerTrials(OrderedRuns& runs, const Outcome& failing, OnFewerFaults on_fewer_faults);

  std::optional<Found> first_failing(const Candidates& candidate) override;
  bool is_over() const override { return runs_.is_over(); }

  bool fails_as_demanded(const Outcome& outcome) const;

  // Shrinks what a property has generated. Returns whether any value has become simpler.
  bool shrink_values();
  // The last run that failed as demanded.
  const Outcome& smallest() const { return smallest_; }
  // Returns the faults of that run.
  scenarios::NeededFaults struck() const {
    return smallest_.failure ? smallest_.failure->facts.needs : scenarios::NeededFaults();
  }

 private:
  bool take_simpler(std::size_t value);
  Job job_for(const Outcome& like, sim::ChoicesByStream choices) const;
  void note_progress(const std::vector<sim::DrawnChoice>& left);

  OrderedRuns& runs_;
  const Outcome failing_;
  Outcome smallest_;
  const OnFewerFaults on_fewer_faults_;
  std::size_t faults_left_ = 0;
};

// Returns how many single faults were drawn.
std::size_t count_faults(const std::vector<sim::DrawnChoice>& choices);

}  // namespace keelson::simulate

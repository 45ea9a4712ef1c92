#include "tools/simulate/runs/trials.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "scenarios/faults/fault_choices.h"
#include "scenarios/stage/promise_table.h"
#include "tools/simulate/runs/run_source.h"

namespace keelson::simulate {

WorkerTrials::WorkerTrials(OrderedRuns& runs, const Outcome& failing, OnFewerFaults on_fewer_faults)
    : runs_(runs),
      failing_(failing),
      smallest_(failing),
      on_fewer_faults_(std::move(on_fewer_faults)) {
  note_progress(failing.choices);
}

bool WorkerTrials::fails_as_demanded(const Outcome& outcome) const {
  return outcome.failure && outcome.failure->oracle == failing_.failure->oracle &&
         outcome.failure->fingerprint == failing_.failure->fingerprint;
}

std::optional<sim::Trials::Found> WorkerTrials::first_failing(const Candidates& candidate) {
  const auto job = [&](std::size_t number) -> std::optional<Job> {
    std::optional<sim::ChoicesByStream> choices = candidate(number);
    return choices ? std::optional(job_for(smallest_, *std::move(choices))) : std::nullopt;
  };
  std::optional<Found> found;
  runs_.run(job, [&](std::size_t number, Outcome outcome) {
    if (!fails_as_demanded(outcome)) return true;
    found = Found{number, outcome.choices};
    smallest_ = std::move(outcome);
    return false;
  });
  if (found) note_progress(found->choices);
  return found;
}

bool WorkerTrials::shrink_values() {
  bool has_shrunk = false;
  for (std::size_t value = 0; value < smallest_.values.size(); ++value) {
    while (value < smallest_.values.size() && take_simpler(value)) has_shrunk = true;
  }
  return has_shrunk;
}

// Replaces a value by the first of its simpler forms that still fails.
bool WorkerTrials::take_simpler(std::size_t value) {
  Outcome wanted = smallest_;
  std::vector<std::uint64_t>& path = wanted.values[value].path;
  path.push_back(0);
  const sim::ChoicesByStream choices = sim::by_stream(wanted.choices);
  const auto job = [&](std::size_t position) {
    path.back() = position;
    return job_for(wanted, choices);
  };
  bool is_taken = false;
  runs_.run(job, [&](std::size_t, Outcome outcome) {
    if (outcome.failure && outcome.failure->oracle == scenarios::promise::kProcess) return true;
    // A path ends early where its tree does.
    if (value >= outcome.values.size() || outcome.values[value].path.size() < path.size()) {
      return false;
    }
    is_taken = fails_as_demanded(outcome);
    if (is_taken) smallest_ = std::move(outcome);
    return !is_taken;
  });
  return is_taken;
}

Job WorkerTrials::job_for(const Outcome& like, sim::ChoicesByStream choices) const {
  Job job = job_like(like, std::move(choices));
  job.limits = limits_beyond(failing_);
  job.times = failing_.failure->oracle == scenarios::promise::kStuck
                  ? kTimesIfStuck
                  : times_beyond(failing_, 2'000);
  job.wants_choices = job.wants_faults = true;
  return job;
}

void WorkerTrials::note_progress(const std::vector<sim::DrawnChoice>& left) {
  const std::size_t before = std::exchange(faults_left_, count_faults(left));
  runs_.set_activity(fmt::format("{} faults, {} choices", faults_left_, left.size()));
  if (faults_left_ >= before || !on_fewer_faults_) return;
  runs_.erase_progress();
  on_fewer_faults_(faults_left_, runs_.count());
}

std::size_t count_faults(const std::vector<sim::DrawnChoice>& choices) {
  return sim::faults_among(choices, scenarios::part_of_fault).size();
}

}  // namespace keelson::simulate

#include "tools/simulate/runs/trials.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "scenarios/faults/fault_choices.h"
#include "tools/simulate/runs/run_source.h"

namespace keelson::simulate {

WorkerTrials::WorkerTrials(OrderedRuns& runs, const Outcome& failing, OnFewerFaults on_fewer_faults)
    : runs_(runs), failing_(failing), on_fewer_faults_(std::move(on_fewer_faults)) {
  note_progress(failing.choices);
}

bool WorkerTrials::fails_as_demanded(const Outcome& outcome) const {
  return outcome.failure && outcome.failure->oracle == failing_.failure->oracle &&
         outcome.failure->fingerprint == failing_.failure->fingerprint;
}

std::optional<sim::Trials::Found> WorkerTrials::first_failing(const Candidates& candidate) {
  const auto job = [&](std::size_t number) -> std::optional<Job> {
    std::optional<sim::ChoicesByStream> choices = candidate(number);
    return choices ? std::optional(job_for(*std::move(choices))) : std::nullopt;
  };
  std::optional<Found> found;
  runs_.run(job, [&](std::size_t number, Outcome outcome) {
    if (fails_as_demanded(outcome)) found = Found{number, std::move(outcome.choices)};
    return !found;
  });
  if (found) note_progress(found->choices);
  return found;
}

Job WorkerTrials::job_for(sim::ChoicesByStream choices) const {
  // A run that was stuck before needs only a short limit to show it again.
  constexpr std::int64_t kEventMs = 200;
  const bool was_stuck = failing_.failure->oracle == "stuck";
  return {.scenario = failing_.scenario,
          .seed = failing_.seed,
          .fixed = std::move(choices),
          .limits = limits_beyond(failing_),
          .times = was_stuck ? RunTimes{.event_ms = kEventMs} : times_beyond(failing_, 2'000),
          .wants_choices = true,
          .played = failing_.played};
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

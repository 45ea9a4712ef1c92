// Tested by tests/scenarios/programs/test_controls.py.
#include "tools/simulate/runs/control_runs.h"

#include <fmt/format.h>

#include <map>
#include <optional>

#include "scenarios/stage/controls.h"
#include "tools/simulate/this_program.h"

namespace keelson::simulate {

namespace {

// The seed is always the same, so every campaign and shard finds the same blind spots.
Job job_for_control(const std::string& scenario, std::size_t position, const RunTimes& times) {
  sim::ChoicesByStream given;
  given[scenarios::kControlStream] = {{.nth = 0, .value = position + 1}};
  return {.scenario = scenario,
          .fixed = std::move(given),
          .redraw = sim::Choices::Redraw{.from = {1}, .seed = 1},
          .times = times};
}

// Returns nothing if the control found no server to strike, as its machine only runs a job.
std::optional<ControlResult> result_of_control(const scenarios::Control& control,
                                               const Outcome& outcome) {
  using enum ControlResult::Kind;
  const auto result = [&](ControlResult::Kind kind, const std::string& detail) {
    return ControlResult{control.name, control.damage, kind, detail};
  };
  if (!control.excuse.empty()) return result(intended, control.excuse);
  const bool has_struck = outcome.counts.contains(scenarios::kControlStruck);
  if (!outcome.failure) {
    const bool was_accepted = outcome.evidence.promises.empty();
    if (has_struck)
      return result(blind, was_accepted ? "an [[accept]] hides that" : control.advice);
    if (was_accepted) return result(undecided, "an accepted failure ended its run");
    return std::nullopt;
  }
  const Outcome::Failure& failure = *outcome.failure;
  const std::string first_line = failure.message.substr(0, failure.message.find('\n'));
  if (!has_struck || failure.oracle == "stuck" || exit_code_of(failure) != ExitCode::broken) {
    return result(undecided, "its run failed for another reason: " + first_line);
  }
  if (control.restarts && failure.oracle == "alive") {
    return result(undecided, "a server did not come back: " + first_line);
  }
  return result(noticed, failure.oracle);
}

}  // namespace

void run_controls(WorkerPool& pool, Summary& summary, const RunTimes& times, bool shows_progress) {
  if (summary.exit_code() != ExitCode::held) return;
  const std::vector<scenarios::Control> controls = controls_of(*find_scenario(summary.scenario));
  std::vector<std::size_t> due;
  for (std::size_t position = 0; position < controls.size(); ++position) {
    if (controls[position].excuse.empty()) due.push_back(position);
  }
  std::map<std::size_t, Outcome> outcomes;        // By the position of the control.
  std::vector<std::size_t> running(pool.size());  // The position that each worker has.
  for (std::size_t given = 0; outcomes.size() < due.size();) {
    for (std::size_t worker = 0; worker < pool.size() && given < due.size(); ++worker) {
      if (pool.is_busy(worker)) continue;
      running[worker] = due[given++];
      pool.begin(worker, job_for_control(summary.scenario, running[worker], times));
    }
    if (shows_progress)
      fmt::print(stderr, "\r\033[Kcontrol {} of {}", outcomes.size() + 1, due.size());
    (void)pool.wait(1000, [&](std::size_t worker, Outcome outcome) {
      outcomes[running[worker]] = std::move(outcome);
    });
  }
  for (std::size_t position = 0; position < controls.size(); ++position) {
    const auto result = result_of_control(controls[position], outcomes[position]);
    if (result) summary.controls.push_back(*result);
  }
}

}  // namespace keelson::simulate

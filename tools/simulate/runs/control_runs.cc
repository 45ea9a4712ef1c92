// Tested by tests/scenarios/programs/test_controls.py.
#include "tools/simulate/runs/control_runs.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>

#include "scenarios/stage/controls.h"
#include "scenarios/stage/promise_table.h"
#include "scenarios/stage/search.h"
#include "sim/stream_table.h"
#include "tools/simulate/runs/ordered_runs.h"
#include "tools/simulate/specs/catalogue.h"
#include "tools/simulate/this_program.h"

namespace keelson::simulate {

namespace {

// The seed is always the same, so every campaign and shard finds the same blind spots.
Job job_for_control(const ScenarioSpec& scenario, std::size_t position, const RunTimes& times,
                    bool has_damage) {
  sim::ChoicesByStream given;
  if (!has_damage) given[stream_name(sim::StreamKind::no_damage)] = {{.nth = 0, .value = 1}};
  given[stream_name(sim::StreamKind::control)] = {{.nth = 0, .value = position + 1}};
  return {.scenario = scenario,
          .fixed = std::move(given),
          .redraw = sim::Choices::Redraw{.from = {1}, .seed = 1},
          .times = times};
}

std::string first_line_of_failure(const scenarios::Failure& failure) {
  return failure.message.substr(0, failure.message.find('\n'));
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
    if (outcome.counts.contains(scenarios::kIgnoredDiskError)) {
      return result(ignored, "a server got a disk error, and still acknowledged a write");
    }
    if (outcome.counts.contains(scenarios::kWriteWithoutDisk)) {
      return result(blind, "the servers acknowledged a write without using these disks");
    }
    if (has_struck)
      return result(blind, was_accepted ? "an [[accept]] hides that" : control.advice);
    if (was_accepted) return result(undecided, "an accepted failure ended its run");
    return std::nullopt;
  }
  const scenarios::Failure& failure = *outcome.failure;
  const std::string first_line = first_line_of_failure(failure);
  if (!has_struck || failure.oracle == scenarios::promise::kStuck ||
      exit_code_of(failure) != ExitCode::broken) {
    return result(undecided, "its run failed for another reason: " + first_line);
  }
  if (control.restarts && failure.oracle == scenarios::promise::kAlive) {
    return result(undecided, "a server did not come back: " + first_line);
  }
  return result(noticed, failure.oracle);
}

// A failure says something about the damage only if the same run passes without it.
void discount(ControlResult& result, const Outcome& undamaged) {
  if (!undamaged.failure) return;
  result.kind = ControlResult::Kind::undecided;
  result.detail =
      "its run also fails without the damage: " + first_line_of_failure(*undamaged.failure);
}

// A server that gives up or complains breaks promises that have nothing to do with its data. The
// scenario would see a silent one only if it is known to use those data after the storm.
void discount_server_that_gave_up(ControlResult& result, const Outcome& damaged,
                                  const Outcome& undamaged) {
  if (!damaged.failure || undamaged.counts.contains(scenarios::kWriteAfterControl)) return;
  if (!damaged.counts.contains(scenarios::kExitAfterControl) &&
      !scenarios::promise_has(damaged.failure->oracle, scenarios::PromiseRow::of_process)) {
    return;
  }
  result.kind = ControlResult::Kind::undecided;
  result.detail = "a server exited or complained, and no history has a write after the storm";
}

// A server may fail to write its log, and keep its data on a machine that the controls spare.
void spare_servers_without_data(ControlResults& results) {
  using enum ControlResult::Kind;
  const auto loss = std::ranges::find(results, "lost_data", &ControlResult::name);
  if (loss == results.end() || (loss->kind != blind && loss->kind != intended)) return;
  for (ControlResult& each : results) {
    if (each.kind != ignored) continue;
    each.kind = blind;
    each.detail = "the servers acknowledged a write, but their data may not be on these disks";
  }
}

// A control restarts all servers at once, which the file may not ask them to survive.
void record_trial(const Outcome& undamaged, scenarios::Ledger& ledger) {
  std::vector<scenarios::Finding> found = findings_of(undamaged);
  for (scenarios::Finding& each : found) {
    each.origin = scenarios::Origin::extra_run;
    each.note(scenarios::Sign::trial);
  }
  (void)review_run(found, {});
  if (undamaged.failure && found.front().is_excused()) ledger.add(found);
}

}  // namespace

Job job_without_faults(const Job& seed) {
  const sim::ChoicesByStream given = {
      {stream_name(sim::StreamKind::no_damage), {{.nth = 0, .value = 1}}}};
  Job job{.scenario = seed.scenario,
          .fixed = given,
          .times = seed.times,
          .covers = scenarios::Reach::without_faults};
  // Clients need choices for their requests. A command would draw its faults from them.
  if (search_of(*find_scenario(seed.scenario)) == nullptr) job.redraw = {.from = {1}, .seed = 1};
  return job;
}

void run_controls(WorkerPool& pool, Summary& summary, const RunTimes& times) {
  if (summary.exit_code() != ExitCode::held) return;
  const std::vector<scenarios::Control> controls = controls_of(*find_scenario(summary.scenario));
  std::vector<Job> jobs;
  for (std::size_t position = 0; position < controls.size(); ++position) {
    if (!controls[position].excuse.empty()) continue;
    jobs.push_back(job_for_control(summary.scenario, position, times, true));
  }
  // Without their damage, controls differ only in whether they restart the servers.
  std::map<bool, std::size_t> undamaged_jobs;
  for (std::size_t position = 0; position < controls.size(); ++position) {
    const scenarios::Control& control = controls[position];
    if (!control.excuse.empty() || undamaged_jobs.contains(control.restarts)) continue;
    undamaged_jobs[control.restarts] = jobs.size();
    jobs.push_back(job_for_control(summary.scenario, position, times, false));
  }
  const std::vector<Outcome> outcomes = run_all(pool, jobs, "controls");
  for (const auto& [restarts, position] : undamaged_jobs)
    record_trial(outcomes[position], summary.ledger);
  auto next = outcomes.begin();
  for (const scenarios::Control& control : controls) {
    const Outcome damaged = control.excuse.empty() ? *next++ : Outcome();
    auto result = result_of_control(control, damaged);
    if (!result) continue;
    if (result->kind == ControlResult::Kind::noticed) {
      const Outcome& undamaged = outcomes[undamaged_jobs.at(control.restarts)];
      if (control.machine.empty()) discount_server_that_gave_up(*result, damaged, undamaged);
      discount(*result, undamaged);
    }
    summary.controls.push_back(*result);
  }
  spare_servers_without_data(summary.controls);
}

}  // namespace keelson::simulate

// Tested by tests/scenarios/programs/test_controls.py and
// tests/scenarios/programs/test_tolerance.py.
#include "tools/engine/reruns/extra_runs.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>

#include "scenarios/base/controls.h"
#include "scenarios/base/faults/fault_names.h"
#include "scenarios/base/promise_table.h"
#include "scenarios/base/search.h"
#include "sim/stream_table.h"
#include "tools/engine/reports/evidence_report.h"
#include "tools/engine/reruns/diagnoses.h"
#include "tools/engine/reruns/ordered_runs.h"
#include "tools/engine/specs/catalogue.h"
#include "tools/engine/this_program.h"
#include "tools/engine/workers/failure_text.h"

namespace keelson::simulate {

namespace {

using programs::kClockJump;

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
  result.detail = "a server exited or complained, and no history has a write after the fault phase";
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

// A storm without the small steps of a clock is not meant to have large ones.
bool leaves_jumps_open(const Summary& summary) {
  return summary.evidence.faults.contains("step_wall_clock") &&
         !summary.evidence.faults.contains(kClockJump) &&
         !summary.scenario.faults.without.contains(kClockJump);
}

// An explanation may run out of time before it tries to leave the jumps out. So each failed seed
// first runs as an ordinary one, which draws the same other faults.
void add_failures_without_jumps(WorkerPool& pool, const Summary& trials, Summary& summary,
                                const RunTimes& times) {
  std::vector<Job> jobs;
  for (const Outcome& each : trials.failures())
    jobs.push_back({.scenario = summary.scenario, .seed = each.seed, .times = times});
  Summary plain;
  plain.scenario = summary.scenario;
  for (const Outcome& each : run_all(pool, jobs, "the same seeds without clock jumps")) {
    if (!each.is_cut_off) plain.add(each);
  }
  diagnose_failures(pool, plain, times, usual_diagnosis_budget(0, true));
  for (const Outcome& each : plain.failures()) {
    if (first_red(each.found) != nullptr) summary.add(each);
  }
}

void judge_clock_trial(const Outcome& failed, Summary& summary) {
  if (!failed.failure || first_red(failed.found) == nullptr) return;
  using enum scenarios::NeededFaults::Proof;
  const scenarios::NeededFaults& needs = failed.failure->facts.needs;
  const bool has_jump =
      std::ranges::count(needs.faults, kClockJump, &scenarios::NeededFault::name) > 0;
  const bool counts =
      needs.proof != unknown && !has_jump && exit_code_of(*failed.failure) == ExitCode::broken;
  std::vector<scenarios::Finding> found = findings_of(failed);
  found.front().origin = scenarios::Origin::extra_run;
  found.front().note(scenarios::Sign::trial);
  (void)review_run(found, {});
  if (counts) summary.add(failed);
  if (!counts && found.front().is_excused()) summary.ledger.add(found);
  summary.notes.insert(fmt::format("an extra run {}, and {} a clock jump; repeat: {}",
                                   say_what_broke(*failed.failure),
                                   counts                  ? "does not need"
                                   : needs.proof == needed ? "needs"
                                                           : "may need",
                                   repeat_line(failed)));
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

std::uint64_t clock_trials_after(std::uint64_t seeds) {
  constexpr std::uint64_t kSeedsOfLongRun = 50, kSeedsPerTrial = 16, kMostTrials = 20;
  return seeds < kSeedsOfLongRun ? 0 : std::min(seeds / kSeedsPerTrial, kMostTrials);
}

void try_clock_jumps(WorkerPool& pool, Summary& summary, const RunTimes& times) {
  std::vector<Job> jobs(clock_trials_after(summary.seeds));
  if (jobs.empty() || summary.exit_code() != ExitCode::held || !leaves_jumps_open(summary)) return;
  Summary trials;
  trials.scenario = summary.scenario;
  trials.scenario.faults.with.insert(kClockJump);
  if (!look_up_scenario(trials.scenario)) return;       // A script takes no further faults.
  std::uint64_t seed = summary.digest_sum % 1'000'000;  // Other campaigns try other seeds.
  for (Job& job : jobs) job = {.scenario = trials.scenario, .seed = ++seed, .times = times};
  for (const Outcome& each : run_all(pool, jobs, "clock jumps")) {
    if (!each.is_cut_off) trials.add(each);
  }
  if (trials.seeds > 0) summary.counts[kClockTrials] += trials.seeds;
  add_failures_without_jumps(pool, trials, summary, times);
  if (summary.has_failed()) return;
  diagnose_failures(pool, trials, times, usual_diagnosis_budget(0, true));
  for (const Outcome& each : trials.kinds_of_failures()) judge_clock_trial(each, summary);
}

}  // namespace keelson::simulate

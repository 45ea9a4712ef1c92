// Tested by tests/scenarios/programs/test_tolerance.py.
#include "tools/simulate/runs/clock_trials.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/faults/fault_names.h"
#include "tools/simulate/reports/family_report.h"
#include "tools/simulate/runs/diagnoses.h"
#include "tools/simulate/runs/ordered_runs.h"
#include "tools/simulate/specs/catalogue.h"
#include "tools/simulate/workers/failure_text.h"

namespace keelson::simulate {

namespace {

using programs::kClockJump;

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

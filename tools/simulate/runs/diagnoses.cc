// Tested by tests/tools/test_report_by_test.py.
#include "tools/simulate/runs/diagnoses.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "scenarios/faults/needed_faults.h"
#include "tools/simulate/reports/known_in_summary.h"
#include "tools/simulate/reports/test_report.h"
#include "tools/simulate/runs/ordered_runs.h"
#include "tools/simulate/runs/trials.h"
#include "tools/simulate/workers/known_failures.h"

namespace keelson::simulate {

namespace {

using FailedTests = std::map<std::string, scenarios::FailedTest>;
using Proof = scenarios::NeededFaults::Proof;

// The failures of a check mostly have one cause.
constexpr std::size_t kMaxDiagnosedOthers = 3;
constexpr std::int64_t kMsForFirstDiagnosis = 30'000;

// A test may fail without any fault only because the baseline loses a race. Other seeds then pass,
// unless the search has stopped after a few.
bool may_lose_race(const scenarios::FailedTest& test, const Summary& summary) {
  constexpr std::uint64_t kFewSeeds = 8;
  return test.seeds < summary.seeds || (summary.seeds < kFewSeeds && !test.is_unfinished);
}

// A variable cannot be missing if each test passes in some run.
void drop_hint_at_variables(Summary& summary) {
  if (!summary.findings) return;
  bool has_flaky_test = false;
  for (const auto& [fingerprint, test] : summary.findings->failures) {
    if (!test.fails_anyway) continue;
    if (test.seeds == summary.seeds && test.diagnosis.text.empty()) return;
    has_flaky_test = true;
  }
  scenarios::Baseline& baseline = summary.findings->baseline;
  if (has_flaky_test) std::erase(baseline.warnings, std::exchange(baseline.hint_at_variables, ""));
}

// Returns the fingerprints to diagnose, and marks them as not yet done. Hangs and crashes come
// first, and then the failure whose output was printed first.
std::deque<std::string> plan_diagnoses(FailedTests& tests, const Summary& summary) {
  std::deque<std::string> plan;
  std::size_t others = 0;
  for (auto& [fingerprint, test] : tests) {
    if (test.fails_anyway && !may_lose_race(test, summary)) continue;
    if (test.name.empty() && ++others > kMaxDiagnosedOthers) continue;
    if (!test.diagnosis.text.empty() && !test.diagnosis.is_cut_short) continue;
    test.diagnosis.is_cut_short = true;
    plan.push_back(fingerprint);
  }
  std::ranges::stable_sort(plan, {}, [&](const std::string& fingerprint) {
    const scenarios::FailedTest& test = tests.at(fingerprint);
    return std::tuple(test.fails_anyway, !test.is_unfinished, test.effort, !test.is_first,
                      test.seed);
  });
  return plan;
}

void take_diagnoses(const Outcome& outcome, FailedTests& tests, std::vector<Outcome>& failures) {
  if (!outcome.findings) return;  // One of the runs has ended its worker.
  for (const auto& [fingerprint, found] : outcome.findings->failures) {
    const auto test = tests.find(fingerprint);
    if (test == tests.end() || !test->second.diagnosis.is_cut_short) continue;
    const scenarios::Diagnosis& diagnosis = found.diagnosis;
    test->second.diagnosis = diagnosis;
    if (diagnosis.needs.proof != Proof::unknown) test->second.facts.needs = diagnosis.needs;
    // A test that a slow request has merely timed out is excused before. This one went wrong.
    test->second.is_timing_assumption = diagnosis.delay_ns > 0 && diagnosis.fault.empty();
    for (Outcome& kept : failures) {
      const bool is_it =
          kept.seed == outcome.seed && kept.failure && kept.failure->fingerprint == fingerprint;
      if (!is_it) continue;
      replace_suspects(kept, diagnosis.suspects);
      if (diagnosis.needs.proof != Proof::unknown) kept.failure->facts.needs = diagnosis.needs;
    }
  }
}

void run_diagnoses(OrderedRuns& runs, std::size_t workers, std::deque<std::string> plan,
                   Summary& summary, const RunTimes& times, DiagnosisBudget budget) {
  if (!summary.findings) return;
  FailedTests& tests = summary.findings->failures;
  // The first goes alone, because it may explain the others too.
  for (const bool is_first : {true, false}) {
    const std::int64_t budget_ms = is_first ? budget.for_first_ms : budget.for_all_ms;
    runs.set_budget(budget_ms);
    const auto at_once = static_cast<std::int64_t>(is_first ? 1 : std::min(workers, plan.size()));
    const auto next = [&](std::size_t number) -> std::optional<Job> {
      std::erase_if(plan, [&](const auto& each) { return !tests.at(each).diagnosis.is_cut_short; });
      if (plan.empty() || (is_first && number > 0)) return std::nullopt;
      Job job{.scenario = summary.scenario,
              .seed = tests.at(plan.front()).seed,
              .times = times,
              .diagnoses = plan.front(),
              .diagnosis_ms = (budget_ms - runs.spent_ms()) / at_once};
      plan.pop_front();
      return job;
    };
    runs.run(next, [&](std::size_t, const Outcome& outcome) {
      take_diagnoses(outcome, tests, summary.failures);
      return true;
    });
  }
}

void diagnose_tests(OrderedRuns& runs, std::size_t workers, Summary& summary, const RunTimes& times,
                    DiagnosisBudget budget) {
  if (!summary.findings) return;
  FailedTests& tests = summary.findings->failures;
  std::deque<std::string> plan = plan_diagnoses(tests, summary);
  while (!plan.empty()) {
    run_diagnoses(runs, workers, std::exchange(plan, {}), summary, times, budget);
    for (const std::string& fingerprint : set_known_aside(summary)) {
      tests.at(fingerprint).diagnosis.is_cut_short = true;
      plan.push_back(fingerprint);
    }
  }
  drop_hint_at_variables(summary);
}

// The seed runs once more, to record its choices.
void find_needs_of_seed(OrderedRuns& runs, const Job& seed, scenarios::Failure& failure) {
  const Outcome recorded = runs.run_alone(seed);
  if (!recorded.failure || recorded.failure->fingerprint != failure.fingerprint) return;
  WorkerTrials trials(runs, recorded, {});
  const auto rerun =
      [&](const sim::ChoicesByStream& choices) -> std::optional<scenarios::FailingRun> {
    const auto once = [&](std::size_t number) {
      return number == 0 ? std::optional(choices) : std::nullopt;
    };
    if (!trials.first_failing(once)) return std::nullopt;
    return scenarios::FailingRun{trials.smallest().choices, trials.struck()};
  };
  failure.facts.needs = scenarios::find_needed_faults({recorded.choices, trials.struck()}, rerun,
                                                      [&] { return runs.is_over(); });
}

// A failed test gets the same passes in its worker, where its diagnosis goes on from their result.
void find_needs_of_kinds(OrderedRuns& runs, Summary& summary, const RunTimes& times,
                         DiagnosisBudget budget) {
  std::set<std::string> seen;
  for (Outcome& kept : summary.failures) {
    if (!kept.failure || exit_code_of(*kept.failure) != ExitCode::broken) continue;
    scenarios::Failure& failure = *kept.failure;
    if (failure.facts.needs.proof == Proof::unknown ||
        (summary.findings && summary.findings->failures.contains(failure.fingerprint)))
      continue;
    runs.set_budget(seen.empty() ? budget.for_first_ms : budget.for_all_ms);
    if (!seen.insert(failure.fingerprint).second || failure.facts.needs.proof != Proof::struck ||
        runs.is_over())
      continue;
    find_needs_of_seed(
        runs, {.scenario = kept.scenario, .seed = kept.seed, .times = times, .wants_choices = true},
        failure);
  }
}

}  // namespace

DiagnosisBudget usual_diagnosis_budget(std::int64_t seeds_ms, bool is_short) {
  const std::int64_t in_proportion = seeds_ms * 3 / 2;
  const std::int64_t for_first = std::max(in_proportion, kMsForFirstDiagnosis);
  return {is_short ? for_first : in_proportion, for_first};
}

void diagnose_failures(WorkerPool& pool, Summary& summary, const RunTimes& times,
                       DiagnosisBudget budget) {
  if (summary.failures.empty()) return;
  OrderedRuns runs(pool);
  runs.set_activity("looking for the causes of failures");
  diagnose_tests(runs, pool.size(), summary, times, budget);
  find_needs_of_kinds(runs, summary, times, budget);
}

}  // namespace keelson::simulate

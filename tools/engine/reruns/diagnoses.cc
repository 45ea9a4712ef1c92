// Tested by tests/tools/test_report_by_test.py.
#include "tools/engine/reruns/diagnoses.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "scenarios/base/faults/needed_faults.h"
#include "tools/engine/reruns/trials.h"

namespace keelson::simulate {

namespace {

using scenarios::Finding;

using Proof = scenarios::NeededFaults::Proof;

// The failures of a check mostly have one cause.
constexpr std::size_t kMaxDiagnosedOthers = 3;
constexpr std::int64_t kMsForFirstDiagnosis = 30'000;

// A test may fail without any fault only because the baseline loses a race. Other seeds then pass,
// unless the search has stopped after a few.
bool may_lose_race(const Finding& test, const Summary& summary) {
  constexpr std::uint64_t kFewSeeds = 8;
  return test.seeds < summary.seeds || (summary.seeds < kFewSeeds && !test.is_unfinished);
}

// A variable cannot be missing if each test passes in some run.
void drop_hint_at_variables(Summary& summary) {
  if (!summary.findings) return;
  bool has_flaky_test = false;
  for (const Finding& test : summary.ledger.red_kinds()) {
    if (!test.fails_anyway) continue;
    if ((test.seeds == summary.seeds || test.origin != scenarios::Origin::seed) &&
        test.diagnosis.text.empty())
      return;
    has_flaky_test = true;
  }
  scenarios::Baseline& baseline = summary.findings->baseline;
  if (has_flaky_test) std::erase(baseline.warnings, std::exchange(baseline.hint_at_variables, ""));
}

// Returns the tests to diagnose, and marks them as not yet done. Hangs and crashes come first, and
// then the failure whose output was printed first.
std::deque<Finding> plan_diagnoses(Summary& summary, std::set<std::string>& planned) {
  std::deque<Finding> plan;
  std::size_t others = 0;
  for (const Finding& test : summary.ledger.red_kinds()) {
    if (!test.has(scenarios::Sign::tested_command) || test.origin != scenarios::Origin::seed)
      continue;
    if (test.fails_anyway && !may_lose_race(test, summary)) continue;
    if (test.facts.test.empty() && ++others > kMaxDiagnosedOthers) continue;
    if (test.answered.contains(scenarios::Question::diagnosis) || !planned.insert(test.key).second)
      continue;
    summary.ledger.learn(test.key, [](Finding& each) { each.diagnosis.is_cut_short = true; });
    plan.push_back(test);
  }
  std::ranges::stable_sort(plan, {}, [](const Finding& test) {
    return std::tuple(test.fails_anyway, !test.is_unfinished, test.effort, !test.is_first,
                      test.seed);
  });
  return plan;
}

void take_diagnosis(const Outcome& outcome, const Finding& test, scenarios::Ledger& ledger) {
  ledger.learn(test.key, [&](Finding& each) {
    each.diagnosis = outcome.diagnoses.at(test.fingerprint);
    if (each.diagnosis.needs.proof != Proof::unknown) each.facts.needs = each.diagnosis.needs;
    if (!each.diagnosis.is_cut_short) each.answered.insert(scenarios::Question::diagnosis);
  });
}

void take_diagnoses(const Outcome& outcome, scenarios::Ledger& ledger) {
  for (const Finding& test : ledger.red_kinds()) {
    if (test.diagnosis.is_cut_short && outcome.diagnoses.contains(test.fingerprint))
      take_diagnosis(outcome, test, ledger);
  }
}

void run_diagnoses(OrderedRuns& runs, std::size_t workers, std::deque<Finding> plan,
                   Summary& summary, const RunTimes& times, DiagnosisBudget budget) {
  const auto is_done = [&](const Finding& each) {
    return !summary.ledger.book().findings.at(each.key).diagnosis.is_cut_short;
  };
  // The first goes alone, because it may explain the others too.
  for (const bool is_first : {true, false}) {
    const std::int64_t budget_ms = is_first ? budget.for_first_ms : budget.for_all_ms;
    runs.set_budget(budget_ms);
    const auto at_once = static_cast<std::int64_t>(is_first ? 1 : std::min(workers, plan.size()));
    const auto next = [&](std::size_t number) -> std::optional<Job> {
      std::erase_if(plan, is_done);
      if (plan.empty() || (is_first && number > 0)) return std::nullopt;
      Job job{.scenario = summary.scenario,
              .seed = plan.front().seed,
              .times = times,
              .diagnoses = plan.front().fingerprint,
              .diagnosis_ms = (budget_ms - runs.spent_ms()) / at_once};
      plan.pop_front();
      return job;
    };
    runs.run(next, [&](std::size_t, const Outcome& outcome) {
      take_diagnoses(outcome, summary.ledger);
      return true;
    });
  }
}

// If a diagnosis excuses some seeds of a test, its other seeds need their own.
void diagnose_tests(OrderedRuns& runs, std::size_t workers, Summary& summary, const RunTimes& times,
                    DiagnosisBudget budget) {
  std::set<std::string> planned;
  for (auto plan = plan_diagnoses(summary, planned); !plan.empty();
       plan = plan_diagnoses(summary, planned))
    run_diagnoses(runs, workers, plan, summary, times, budget);
  drop_hint_at_variables(summary);
}

// The run is made once more, to record its choices.
scenarios::NeededFaults find_needs_of_run(OrderedRuns& runs, Job job,
                                          const scenarios::Failure& failure) {
  job.wants_choices = true;
  const Outcome recorded = runs.run_alone(job);
  if (!recorded.failure || recorded.failure->fingerprint != failure.fingerprint)
    return failure.facts.needs;
  WorkerTrials trials(runs, recorded, {});
  const auto rerun =
      [&](const sim::ChoicesByStream& choices) -> std::optional<scenarios::FailingRun> {
    const auto once = [&](std::size_t number) {
      return number == 0 ? std::optional(choices) : std::nullopt;
    };
    if (!trials.first_failing(once)) return std::nullopt;
    return scenarios::FailingRun{trials.smallest().choices, trials.struck()};
  };
  return scenarios::find_needed_faults({recorded.choices, trials.struck()}, rerun,
                                       [&] { return runs.is_over(); });
}

// A failed test gets the same passes in its worker, where its diagnosis goes on from their result.
void find_needs_of_kinds(OrderedRuns& runs, Summary& summary, const RunTimes& times,
                         DiagnosisBudget budget) {
  std::vector<Finding> kinds = summary.ledger.red_kinds();
  std::ranges::stable_sort(kinds, {}, &Finding::seed);
  runs.set_budget(budget.for_first_ms);
  for (const Finding& kind : kinds) {
    if (exit_code_of(kind) != ExitCode::broken || kind.has(scenarios::Sign::tested_command) ||
        kind.origin != scenarios::Origin::seed || kind.facts.needs.proof != Proof::struck ||
        runs.is_over())
      continue;
    summary.ledger.learn(kind.key, [&](Finding& each) {
      each.facts.needs = find_needs_of_run(
          runs, {.scenario = summary.scenario, .seed = kind.seed, .times = times}, kind);
    });
    runs.set_budget(budget.for_all_ms);
  }
}

}  // namespace

DiagnosisBudget usual_diagnosis_budget(std::int64_t seeds_ms, bool is_short) {
  // A gate that fails is to cost less than twice as much as one that passes.
  const std::int64_t in_proportion = seeds_ms * 2 / 3;
  const std::int64_t for_first = std::max(in_proportion, kMsForFirstDiagnosis);
  return {is_short ? for_first : in_proportion, for_first};
}

void diagnose_test(WorkerPool& pool, Summary& summary, const std::string& key,
                   const RunTimes& times, std::int64_t budget_ms) {
  const Finding test = summary.ledger.book().findings.at(key);
  if (!test.has(scenarios::Sign::tested_command) || test.origin != scenarios::Origin::seed ||
      test.answered.contains(scenarios::Question::diagnosis))
    return;
  const Outcome outcome = run_one(pool, {.scenario = summary.scenario,
                                         .seed = test.seed,
                                         .times = times,
                                         .diagnoses = test.fingerprint,
                                         .diagnosis_ms = budget_ms});
  const auto found = outcome.diagnoses.find(test.fingerprint);
  if (found != outcome.diagnoses.end() && !found->second.is_cut_short)
    take_diagnosis(outcome, test, summary.ledger);
}

void diagnose_failures(WorkerPool& pool, Summary& summary, const RunTimes& times,
                       DiagnosisBudget budget) {
  if (!summary.has_failed()) return;
  OrderedRuns runs(pool);
  runs.set_activity("looking for the causes of failures");
  diagnose_tests(runs, pool.size(), summary, times, budget);
  find_needs_of_kinds(runs, summary, times, budget);
}

}  // namespace keelson::simulate

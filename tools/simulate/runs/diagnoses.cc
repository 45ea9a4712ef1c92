// Tested by tests/tools/test_report_by_test.py.
#include "tools/simulate/runs/diagnoses.h"

#include <fmt/format.h>

#include "tools/simulate/reports/test_report.h"
#include "tools/simulate/runs/ordered_runs.h"

namespace keelson::simulate {

namespace {

// Each takes up to a few dozen runs. The failures of a check mostly have one cause.
constexpr std::size_t kMaxDiagnosedTests = 20;
constexpr std::size_t kMaxDiagnosedOthers = 3;
// A person who repeats one slow seed should not wait for the dozens of runs of a diagnosis.
constexpr std::int64_t kQuickRunNs = 3'000'000'000;

// A test may fail without any fault only because the baseline loses a race. Other seeds then pass,
// unless the search has stopped after a few.
bool may_lose_race(const scenarios::FailedTest& test, const Summary& summary) {
  constexpr std::uint64_t kFewSeeds = 8;
  return test.seeds < summary.seeds || (summary.seeds < kFewSeeds && !test.is_unfinished);
}

// A variable cannot be missing if each test passes in some run.
void drop_hint_at_variables(Summary& summary) {
  bool has_flaky_test = false;
  for (const auto& [fingerprint, test] : summary.findings->failures) {
    if (!test.fails_anyway) continue;
    if (test.seeds == summary.seeds && test.diagnosis.text.empty()) return;
    has_flaky_test = true;
  }
  std::erase_if(summary.findings->baseline.warnings, [&](const std::string& each) {
    return has_flaky_test && each.find("--env NAME") != std::string::npos;
  });
}

std::vector<Job> jobs_for_diagnoses(const Summary& summary, const RunTimes& times) {
  std::vector<Job> jobs;
  std::size_t tests = 0;
  std::size_t others = 0;
  for (const auto& [fingerprint, test] : summary.findings->failures) {
    if (test.fails_anyway && !may_lose_race(test, summary)) continue;
    if (test.name.empty() ? ++others > kMaxDiagnosedOthers : ++tests > kMaxDiagnosedTests) continue;
    jobs.push_back({.scenario = summary.scenario,
                    .seed = test.seed,
                    .times = times,
                    .diagnoses = fingerprint});
  }
  return jobs;
}

}  // namespace

void diagnose_failures(WorkerPool& pool, Summary& summary, const RunTimes& times,
                       bool is_of_one_seed) {
  if (!summary.findings || summary.failures.empty()) return;
  const std::vector<Job> jobs = jobs_for_diagnoses(summary, times);
  if (is_of_one_seed && !jobs.empty() && summary.failures[0].processor_ns > kQuickRunNs) {
    summary.evidence.warnings["one slow seed is not searched for its cause; use `shrink`"] = 1;
    return;
  }
  for (const Outcome& outcome : run_all(pool, jobs, "looking for the causes of failures")) {
    if (!outcome.findings) continue;  // One of the runs has ended its worker.
    for (const auto& [fingerprint, test] : outcome.findings->failures) {
      scenarios::FailedTest& diagnosed = summary.findings->failures.at(fingerprint);
      diagnosed.diagnosis = test.diagnosis;
      diagnosed.is_timing_assumption = test.diagnosis.delay_ns > 0;
      for (Outcome& kept : summary.failures) {
        const bool is_it =
            kept.seed == outcome.seed && kept.failure && kept.failure->fingerprint == fingerprint;
        if (is_it) replace_suspects(kept, test.diagnosis.suspects);
      }
    }
  }
  drop_hint_at_variables(summary);
}

}  // namespace keelson::simulate

// Tested by tests/tools/test_report_by_test.py.
#include "tools/simulate/runs/diagnoses.h"

#include <fmt/format.h>

#include "tools/simulate/reports/test_report.h"

namespace keelson::simulate {

namespace {

// Each takes up to a few dozen runs. The failures of a check mostly have one cause.
constexpr std::size_t kMaxDiagnosedTests = 20;
constexpr std::size_t kMaxDiagnosedOthers = 3;

std::vector<Job> jobs_for_diagnoses(const Summary& summary, const RunTimes& times) {
  std::vector<Job> jobs;
  std::size_t tests = 0;
  std::size_t others = 0;
  for (const auto& [fingerprint, test] : summary.findings->failures) {
    if (test.fails_anyway) continue;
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
                       bool shows_progress) {
  if (!summary.findings) return;
  const std::vector<Job> jobs = jobs_for_diagnoses(summary, times);
  for (std::size_t given = 0, done = 0; done < jobs.size();) {
    for (std::size_t worker = 0; worker < pool.size() && given < jobs.size(); ++worker) {
      if (!pool.is_busy(worker)) pool.begin(worker, jobs[given++]);
    }
    if (shows_progress) {
      fmt::print(stderr, "\r\033[Klooking for the cause of failure {} of {}", done + 1,
                 jobs.size());
    }
    (void)pool.wait(1000, [&](std::size_t, const Outcome& outcome) {
      ++done;
      if (!outcome.findings) return;  // One of the runs has ended its worker.
      for (const auto& [fingerprint, test] : outcome.findings->failures) {
        summary.findings->failures.at(fingerprint).diagnosis = test.diagnosis;
        for (Outcome& kept : summary.failures) {
          const bool is_it =
              kept.seed == outcome.seed && kept.failure && kept.failure->fingerprint == fingerprint;
          if (is_it) replace_suspects(kept, test.diagnosis.suspects);
        }
      }
    });
  }
}

}  // namespace keelson::simulate

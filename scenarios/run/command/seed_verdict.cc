// Tested by tests/tools/test_known_causes.py and test_excuses.py.
#include "scenarios/run/command/seed_verdict.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "scenarios/run/command/seed_needs.h"
#include "scenarios/run/command/slowness.h"

namespace keelson::programs {

namespace {

// The run's own failure was excused, so another of its failures takes that place, if it has one.
void take_next_failure(RunRecord& record, std::optional<scenarios::Failure>& failure) {
  auto& failures = record.findings.failures;
  const auto next = std::ranges::min_element(
      failures, {}, [](const auto& each) { return each.second.fails_anyway; });
  if (next == failures.end() || !failure) return failure.reset();
  next->second.is_first = true;
  record.findings.seeds_failing_anyway = next->second.fails_anyway ? 1 : 0;
  failure->fingerprint = next->first;
  failure->message = next->second.message;
  const scenarios::NeededFaults struck = failure->facts.needs;
  failure->facts = next->second.facts;
  if (next->second.fails_anyway) return;
  failure->facts.needs = struck;
  for (const std::string& line : record.requests.suspects) {
    failure->message += scenarios::RequestRecord::kLineStart + line;
  }
}

// Returns the needs with which the list would accept a failure of the run.
std::set<std::string> listed_needs(const scenarios::Findings& findings,
                                   const scenarios::SearchSetup& setup) {
  std::set<std::string> needs;
  for (const auto& [fingerprint, test] : findings.failures) {
    for (const auto& entry : excuses_for(setup.known, fingerprint, test.facts.causes, std::nullopt))
      needs.insert(entry.need);
  }
  return needs;
}

// A race comes before a timeout of the same test. Only delays at places lead to lines, and each
// doubling of their number takes a few more runs.
std::uint64_t effort_to_explain(const RunRecord& record, const std::string& need) {
  const std::size_t delays = record.threads.place_delays.size();
  return (need == scenarios::need::kLongDelay ? std::uint64_t{1} << 50 : 0) +
         (delays == 0 ? std::uint64_t{1} << 45 : 0) + record.calls_of_baseline * (20 + delays);
}

// A diagnosis of a timeout holds for all seeds in which the test says the same, and needs its long
// delays. Every other seed needs its own.
void put_in_group(scenarios::FailedTest& test, std::uint64_t seed, const std::string& need,
                  bool explains_each_timeout) {
  const bool is_alone = explains_each_timeout && need != scenarios::need::kLongDelay &&
                        !test.is_unfinished && !test.fails_anyway;
  test.symptom = is_alone ? fmt::format("seed {}", seed)
                          : fmt::format("{:016x}", hash64(fmt::format("{} {} {}", test.symptom,
                                                                      test.facts.causes, need)));
  test.groups[test.symptom] = {.seed = seed,
                               .message = test.message,
                               .need = need,
                               .effort = test.effort,
                               .fails_anyway = test.fails_anyway,
                               .facts = test.facts};
}

}  // namespace

scenarios::Findings judge_seed(std::uint64_t seed, ExperimentResult failed, bool wants_needs,
                               const scenarios::SearchSetup& setup, scenarios::RunResult& result,
                               const RunExperiment& run) {
  RunRecord& record = failed.record;
  auto& failures = record.findings.failures;
  const std::string own = result.failure ? result.failure->fingerprint : "";
  const bool is_own_listed = failures.contains(own);
  if (is_own_listed && !record.timed_out.themselves.empty() && !record.requests.suspects.empty())
    record.findings = without_slow_tests(failed, run);
  const std::set<std::string> likely = listed_needs(record.findings, setup);
  std::map<std::string, std::string> needs;
  if (wants_needs || !likely.empty()) needs = needs_of_seed(failed, likely, run);
  for (auto& [fingerprint, test] : std::exchange(failures, {})) {
    const std::string& need = needs[fingerprint];
    const auto excuses = excuses_for(setup.known, fingerprint, test.facts.causes, need);
    for (const auto& entry : excuses) result.evidence.accepted[entry.text()] = 1;
    if (!excuses.empty()) continue;
    if (wants_needs) test.effort = effort_to_explain(record, need);
    put_in_group(test, seed, need, setup.explains_each_timeout);
    failures[fingerprint] = test;
  }
  if (is_own_listed && !failures.contains(own)) take_next_failure(record, result.failure);
  return record.findings;
}

}  // namespace keelson::programs

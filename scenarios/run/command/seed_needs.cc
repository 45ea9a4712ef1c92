// Tested by tests/tools/test_known_causes.py.
#include "scenarios/run/command/seed_needs.h"

#include <algorithm>
#include <tuple>
#include <vector>

#include "scenarios/run/command/delay_experiments.h"
#include "scenarios/run/command/needed_delays.h"
#include "scenarios/run/command/needed_requests.h"

namespace keelson::programs {

namespace {

// Without a fault that has led to retries, later faults strike other requests. That can end a
// failure by accident, so such faults come last.
std::vector<std::string> faults_to_remove(const RunRecord& record,
                                          const std::set<std::string>& likely) {
  std::vector<std::string> faults;
  for (const auto& draw : record.requests.draws) {
    if (draw.value != 0 && std::ranges::count(faults, fault_of(draw)) == 0)
      faults.push_back(fault_of(draw));
  }
  std::ranges::sort(faults, {}, [&](const std::string& each) {
    return std::tuple(each == "aws_refused", each == "aws_slow", !likely.contains(each),
                      each == "aws_unconfirmed" || each == "aws_late", each);
  });
  return faults;
}

Experiment without_fault_of_aws(const ExperimentResult& failed, const std::string& fault) {
  sim::ChoicesByStream choices = failed.choices;
  for (const auto& draw : failed.record.requests.draws) {
    if (draw.value != 0 && fault_of(draw) == fault) choices.erase(draw.stream);
  }
  return {.choices = choices, .most_calls = most_calls_after(failed.record)};
}

}  // namespace

std::map<std::string, std::string> needs_of_seed(const ExperimentResult& failed,
                                                 const std::set<std::string>& likely,
                                                 const RunExperiment& run) {
  namespace need = scenarios::need;
  const RunRecord& record = failed.record;
  const auto& failures = record.findings.failures;
  std::map<std::string, std::string> needs;
  for (const auto& [fingerprint, test] : failures) {
    if (test.fails_anyway) needs.emplace(fingerprint, need::kNoFault);
    // Only the command's own failures are listed there, so this one is the check's.
    if (!record.all_failures.fingerprints.contains(fingerprint))
      needs.emplace(fingerprint, need::kPowerLoss);
  }
  const std::vector<std::string> faults = faults_to_remove(record, likely);
  for (const std::string& fault : faults) {
    if (needs.size() == failures.size()) break;
    const RunRecord other = run(without_fault_of_aws(failed, fault)).record;
    for (const auto& [fingerprint, test] : failures) {
      if (other.has_ended && !fails_alike(record, other, fingerprint))
        needs.emplace(fingerprint, fault);
    }
  }
  if (needs.size() == failures.size()) return needs;
  for (const std::string& each : failures_by_long_delays(failed, run))
    needs.emplace(each, need::kLongDelay);
  const bool has_delays = !record.threads.delays.empty() || !record.threads.place_delays.empty();
  const char* const rest = has_delays          ? need::kShortDelay
                           : faults.size() > 1 ? need::kSeveralFaults
                                               : need::kChance;
  for (const auto& [fingerprint, test] : failures) needs.emplace(fingerprint, rest);
  return needs;
}

}  // namespace keelson::programs

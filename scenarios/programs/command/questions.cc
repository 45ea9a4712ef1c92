// Tested by tests/tools/test_known_causes.py and test_excuses.py.
#include "scenarios/programs/command/questions.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

#include "scenarios/base/promise_table.h"
#include "scenarios/programs/command/delay_experiments.h"
#include "scenarios/programs/command/needed_delays.h"
#include "scenarios/programs/command/needed_requests.h"
#include "scenarios/programs/command/slowness.h"

namespace keelson::programs {

namespace {

using scenarios::Finding;
using scenarios::Question;
using scenarios::Sign;
using Asked = std::vector<Finding*>;

void try_fast_requests(const ExperimentResult& failed, const Asked& asked,
                       const RunExperiment& run) {
  if (asked.empty()) return;
  const RunRecord fast = run(with_fast_requests(failed)).record;
  for (Finding* const each : asked) {
    each->note(Sign::passes_when_fast,
               fast.has_ended && !fast.failures.contains(each->fingerprint));
    each->request_delay_ns = failed.record.requests.longest_delay_ns;
  }
}

// Without a fault that has led to retries, later faults strike other requests. That can end a
// failure by accident, so such faults come last.
std::vector<std::string> kinds_of_aws_faults(const RunRecord& record, const Asked& asked,
                                             const scenarios::Policy& policy) {
  std::set<std::string> listed;
  for (const Finding* const each : asked) {
    for (const scenarios::KnownCause& entry : policy.list) {
      if (entry.has_cause_of(entries_for(*each).front())) listed.insert(entry.need);
    }
  }
  std::vector<std::string> faults;
  for (const auto& draw : record.requests.draws) {
    if (draw.value != 0 && std::ranges::count(faults, fault_of(draw)) == 0)
      faults.push_back(fault_of(draw));
  }
  std::ranges::sort(faults, {}, [&](const std::string& each) {
    return std::tuple(each == "aws_refused", each == "aws_slow", !listed.contains(each),
                      each == "aws_unconfirmed" || each == "aws_late", each);
  });
  return faults;
}

// Tries each narrow need that a list can name. The first without which a test passes is its need.
void try_narrow_needs(const ExperimentResult& failed, Asked asked, const scenarios::Policy& policy,
                      const RunExperiment& run) {
  namespace need = scenarios::need;
  const RunRecord& record = failed.record;
  std::erase_if(asked, [](const Finding* each) {
    return each->fails_anyway || each->oracle == scenarios::promise::kCheck;
  });
  const std::vector<std::string> faults = kinds_of_aws_faults(record, asked, policy);
  for (auto fault = faults.begin(); fault != faults.end() && !asked.empty(); ++fault) {
    sim::ChoicesByStream choices = failed.choices;
    for (const auto& draw : record.requests.draws) {
      if (draw.value != 0 && fault_of(draw) == *fault) choices.erase(draw.stream);
    }
    const RunRecord other =
        run({.choices = choices, .most_calls = most_calls_after(record)}).record;
    for (Finding* const each : asked) {
      if (other.has_ended && !fails_alike(record, other, each->fingerprint)) each->need = *fault;
    }
    std::erase_if(asked, [](const Finding* each) { return !each->need.empty(); });
  }
  if (asked.empty()) return;
  const std::set<std::string> by_long_delays = failures_by_long_delays(failed, run);
  const bool has_delays = !record.threads.delays.empty() || !record.threads.place_delays.empty();
  for (Finding* const each : asked) {
    if (!has_delays && faults.size() > 1) each->need = need::kSeveralFaults;
    if (has_delays && record.is_alone) each->need = need::kShortDelay;
    if (by_long_delays.contains(each->fingerprint)) each->need = need::kLongDelay;
  }
}

// A race comes before a timeout of the same test. Only delays at places lead to lines, and each
// doubling of their number takes a few more runs.
std::uint64_t effort_to_explain(const RunRecord& record, const std::string& need) {
  const std::size_t delays = record.threads.place_delays.size();
  return (need == scenarios::need::kLongDelay ? std::uint64_t{1} << 50 : 0) +
         (delays == 0 ? std::uint64_t{1} << 45 : 0) + record.calls_of_baseline * (20 + delays);
}

}  // namespace

void answer_questions(const ExperimentResult& failed, bool wants_needs,
                      const scenarios::Policy& policy, std::vector<Finding>& found,
                      const RunExperiment& run) {
  Asked tests;
  for (Finding& each : found) {
    if (each.is_excused()) {
      each.effort = failed.record.calls_of_baseline;
      continue;
    }
    if (!each.fails_anyway) each.diagnosis.suspects = failed.record.requests.suspects;
    each.note(Sign::slow_requests, !each.diagnosis.suspects.empty());
    if (each.has(Sign::tested_command)) tests.push_back(&each);
  }
  const auto ask = [&](Question question, bool is_for_all) {
    Asked asked;
    for (Finding* const each : tests) {
      each->decision = decide(*each, policy);
      if (each->is_excused() || !(is_for_all || each->awaits(question))) continue;
      each->answered.insert(question);
      asked.push_back(each);
    }
    return asked;
  };
  try_fast_requests(failed, ask(Question::slowness, false), run);
  try_narrow_needs(failed, ask(Question::need, wants_needs), policy, run);
  for (Finding* const each : tests) {
    each->decision = decide(*each, policy);
    if (wants_needs) each->effort = effort_to_explain(failed.record, each->need);
    if (each->has(Sign::passes_when_fast)) each->effort = each->request_delay_ns;
    // The diagnosis of a timeout holds only for seeds that need their long delays too.
    if (each->awaits(Question::diagnosis) && each->need != scenarios::need::kLongDelay)
      each->symptom = fmt::format("seed {}", failed.seed);
  }
}

}  // namespace keelson::programs

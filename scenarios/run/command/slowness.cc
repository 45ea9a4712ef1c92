// Tested by tests/scenarios/aws/test_slowness.py.
#include "scenarios/run/command/slowness.h"

#include <algorithm>
#include <sstream>

#include "scenarios/run/command/test_formats.h"
#include "scenarios/stage/printed_text.h"

namespace keelson::programs {

namespace {

// clang-format off
constexpr std::string_view kLinesOfTimeLimits[] = {
    "*Timeout of @ms exceeded*",                                              // Mocha
    "*Exceeded timeout of @*", "*Timeout - Async *",                          // Jest, Jasmine
    "*Test timed out in @ms*", "*Hook timed out in @ms*",                     // Vitest
    "*test timed out after @*", "*failureType: 'testTimeoutFailure'",         // Node, Go, JUnit 4
    "*Failed: Timeout *", "*++ Timeout ++*",                                  // pytest-timeout
    "*TimeoutException: * timed out after @*", "*execution timed out after @*"};  // JUnit 5
// A client logs these before a retry, too. So they count only as the test's last error.
constexpr std::string_view kErrorsOfTimeLimits[] = {
    "*TimeoutError*", "*TimeoutException*", "*TimeoutExpired*", "*ReadTimeout*", "*Timeout::Error*",
    "*context deadline exceeded"};
// clang-format on

// A refusal that the client has answered with a retry has only cost the time of its backoff.
sim::ChoicesByStream without_backoffs(const ExperimentResult& failed) {
  std::map<std::string, bool> only_costs_time;  // By stream.
  for (const auto& draw : failed.record.requests.draws) {
    if (draw.value == 0) continue;
    only_costs_time.try_emplace(draw.stream, true).first->second &= draw.was_sent_again;
  }
  sim::ChoicesByStream choices = failed.choices;
  std::erase_if(choices, [&](const auto& each) { return only_costs_time[each.first]; });
  return choices;
}

}  // namespace

bool has_run_into_limit(std::string_view output, bool was_waiting) {
  const auto matches = [](const std::string& line, const auto& patterns) {
    return std::ranges::any_of(patterns,
                               [&](auto each) { return match_line(each, line).has_value(); });
  };
  std::istringstream lines(scenarios::printable_text(output));
  for (std::string line; std::getline(lines, line);) {
    if (matches(line, kLinesOfTimeLimits)) return true;
  }
  const std::string reason = scenarios::stated_reason(output);
  if (matches(reason.empty() ? scenarios::last_line_of(output) : reason, kErrorsOfTimeLimits))
    return true;
  return was_waiting && reason.empty() && output.find("ssertion") == output.npos;
}

scenarios::Findings without_slow_tests(const ExperimentResult& failed, const RunExperiment& run) {
  const TimedOutTests& late = failed.record.timed_out;
  scenarios::Findings findings = failed.record.findings;
  const RunRecord quick = run({.choices = without_backoffs(failed),
                               .longest_request_delay = std::chrono::milliseconds(1)})
                              .record;
  if (!quick.has_ended) return findings;
  for (const std::string& fingerprint : late.themselves) {
    const auto found = findings.failures.find(fingerprint);
    if (found == findings.failures.end() || quick.timed_out.themselves.contains(fingerprint))
      continue;
    findings.slow_tests[found->second.name] = {.delay_ns = failed.record.requests.longest_delay_ns};
    findings.failures.erase(found);
  }
  for (const std::string& fingerprint : late.later_failures) {
    if (!quick.findings.failures.contains(fingerprint)) findings.failures.erase(fingerprint);
  }
  return findings;
}

}  // namespace keelson::programs

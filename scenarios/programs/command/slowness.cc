// Tested by tests/scenarios/aws/test_slowness.py.
#include "scenarios/programs/command/slowness.h"

#include <algorithm>
#include <cctype>
#include <optional>
#include <sstream>

#include "core/base/text.h"
#include "scenarios/base/printed_text.h"
#include "scenarios/base/stated_reason.h"
#include "scenarios/programs/command/test_output.h"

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
// A client logs the following before a retry, too. So they count only as the test's last error.
constexpr std::string_view kClassesOfTimeouts[] = {
    "TimeoutError", "TimeoutException", "TimeoutExpired", "ReadTimeout", "Timeout::Error"};
constexpr std::string_view kDeadlinesOfGo[] = {
    "*context deadline exceeded", "panic: *context deadline exceeded*"};
// These do not say what was awaited, so a request must have been delayed at the time.
constexpr std::string_view kPlainTimeouts[] = {
    "timed out*", "# timed out*", "*: timed out*", "*: timeout", "*operation timed out*",
    "*connection timed out*", "*read timeout on endpoint*", "*i/o timeout", "*etimedout*",
    "*client.timeout exceeded*"};
// Runtimes, runners and launchers print these after an error.
constexpr std::string_view kLinesAfterErrors[] = {
    "at *", "> @ |*", "stack:*", "code:*", "name:*", "Test:*", "Messages:*", "Node.js v*",
    "note: run with *", "exit status @", "make:*", "make[@]:*", "npm *"};
constexpr std::string_view kStartsOfAppendices[] = {
    "-*- Captured *", "goroutine @ [*", "stack backtrace:"};
// clang-format on

// A sentence that only mentions such a class, as in "short after TimeoutError", is another error.
bool is_error_of_timeout(std::string_view line, bool was_waiting) {
  if (line.contains("AssertionError")) return false;
  for (const std::string_view name : kClassesOfTimeouts) {
    const std::size_t at = line.find(name);
    if (at == line.npos) continue;
    const std::string_view before = without_margins(line.substr(0, line.rfind(' ', at) + 1));
    if (before.empty() || before.back() < 'a' || before.back() > 'z') return true;
  }
  return matches_a_line(line, kDeadlinesOfGo) ||
         (was_waiting && matches_a_line(to_lower(line), kPlainTimeouts));
}

// The stack and the fields of an error are indented below it. Any other line is a later message.
bool ends_with_timeout(const std::string& output, bool was_waiting) {
  std::optional<std::size_t> indent_of_timeout;
  std::istringstream lines(output);
  for (std::string line; std::getline(lines, line);) {
    const std::string_view text = without_margins(line);
    if (matches_a_line(text, kStartsOfAppendices)) break;
    const std::size_t indent = line.find_first_not_of(" \t");
    const bool has_words =
        std::ranges::any_of(text, [](unsigned char each) { return std::isalpha(each) != 0; });
    if (!has_words || (indent_of_timeout && indent > *indent_of_timeout)) continue;
    if (is_error_of_timeout(text, was_waiting)) {
      indent_of_timeout = indent;
    } else if (!matches_a_line(text, kLinesAfterErrors)) {
      indent_of_timeout.reset();
    }
  }
  return indent_of_timeout.has_value();
}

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
  const std::string text = scenarios::printable_text(output);
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    if (matches_a_line(line, kLinesOfTimeLimits)) return true;
  }
  // A timeout in the clean-up does not excuse a failed assertion before it.
  const std::string reason = scenarios::stated_reason(output);
  if (!reason.empty() && !is_error_of_timeout(reason, was_waiting)) return false;
  return ends_with_timeout(text, was_waiting);
}

Experiment with_fast_requests(const ExperimentResult& failed) {
  return {.choices = without_backoffs(failed),
          .longest_request_delay = std::chrono::milliseconds(1)};
}

}  // namespace keelson::programs

// Tested by tests/tools/test_report_by_test.py.
#include "tools/simulate/reports/test_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/describe/class.hpp>
#include <boost/json.hpp>
#include <cctype>

#include "scenarios/stage/request_record.h"
#include "tools/simulate/reports/wording.h"

// These names are the members of "command" in the output of --json.
namespace keelson::scenarios {
BOOST_DESCRIBE_STRUCT(Baseline, (),
                      (date, tests, may_have_passing_tests, processes, tool_processes, vacuities,
                       warnings))
BOOST_DESCRIBE_STRUCT(Coverage, (), (wording, chances, outcomes, seeds_for_all, struck))
BOOST_DESCRIBE_STRUCT(Diagnosis, (), (text, delay_ns, suspects))
BOOST_DESCRIBE_STRUCT(FailedTest, (),
                      (name, message, fails_anyway, is_unfinished, seeds, seed, is_first, diagnosis,
                       is_timing_assumption))
BOOST_DESCRIBE_STRUCT(Findings, (),
                      (baseline, coverage, failures, seeds_failing_anyway, fingerprint_of_command))
}  // namespace keelson::scenarios

namespace keelson::simulate {

namespace {

using scenarios::FailedTest;

constexpr const char* kHeadingsOfFailures[] = {"failed under faults", "only need a long delay",
                                               "fail without any fault"};

std::size_t heading_of(const FailedTest& test) {
  if (test.fails_anyway) return 2;
  return test.is_timing_assumption ? 1 : 0;
}

// Hangs and crashes come first.
std::vector<const FailedTest*> by_importance(const scenarios::Findings& findings) {
  std::vector<const FailedTest*> tests;
  tests.reserve(findings.failures.size());
  for (const auto& [fingerprint, test] : findings.failures) tests.push_back(&test);
  std::ranges::stable_sort(tests, {}, [](const FailedTest* test) {
    return std::tuple(heading_of(*test), !test->is_unfinished, test->diagnosis.delay_ns);
  });
  return tests;
}

std::string first_line_of(const FailedTest& test) {
  return test.message.substr(0, test.message.find('\n'));
}

std::string title_of(const FailedTest& test) {
  if (test.name.empty()) return first_line_of(test);
  return test.name + (test.is_unfinished ? " (did not finish)" : "");
}

std::string rate_of(const FailedTest& test, const Summary& summary) {
  return fmt::format("{} of {}, such as seed {}", test.seeds, counted(summary.seeds, "seed"),
                     test.seed);
}

std::string repeat_of_test(const FailedTest& test, const Summary& summary) {
  return repeat_line({.scenario = summary.scenario, .seed = test.seed});
}

std::string baseline_as_text(const scenarios::Baseline& baseline) {
  return fmt::format("  baseline: {}{} process{}{}; the date is {}\n",
                     baseline.tests == 0 ? "" : counted(baseline.tests, "test") + " in ",
                     baseline.processes, baseline.processes == 1 ? "" : "es",
                     baseline.tool_processes == 0
                         ? ""
                         : fmt::format(" (launchers and compilers: {})", baseline.tool_processes),
                     baseline.date);
}

std::string say_covered(const scenarios::Coverage& coverage, std::uint64_t seeds) {
  const std::uint64_t struck = coverage.struck_chances();
  std::string text = coverage.wording;
  const std::size_t gap = std::min(text.find("{}"), text.size());
  text.replace(gap, 2, fmt::format("{} of {}", struck, coverage.chances));
  text.front() = static_cast<char>(std::toupper(text.front()));
  const std::uint64_t outcomes = coverage.chances * coverage.outcomes;
  if (coverage.outcomes > 1) {
    text += fmt::format(", with {} of their {} outcomes", coverage.struck.size(), outcomes);
  }
  const bool lacks_chances = struck < coverage.chances;
  const std::uint64_t needed = coverage.seeds_for_all * (lacks_chances ? 1 : coverage.outcomes);
  if (coverage.struck.size() == outcomes || needed <= seeds) return text;
  return fmt::format("{}; about {} for the rest", text, counted(needed - seeds, "more seed"));
}

}  // namespace

std::string tests_as_text(const Summary& summary) {
  if (!summary.findings) return "";
  std::string outputs;
  std::string table;
  std::optional<std::size_t> heading;
  for (const FailedTest* const test : by_importance(*summary.findings)) {
    if (std::exchange(heading, heading_of(*test)) != heading_of(*test)) {
      table += fmt::format("  {}:\n", kHeadingsOfFailures[*heading]);
    }
    table += fmt::format("    {}: {}\n", title_of(*test), rate_of(*test, summary));
    if (!test->diagnosis.text.empty()) table += fmt::format("      {}\n", test->diagnosis.text);
    for (const std::string& line : test->diagnosis.suspects)
      table += fmt::format("      {}\n", line);
    if (test->is_first) continue;
    outputs += fmt::format("  in seed {}, {}\n  repeat: {}\n", test->seed, test->message,
                           repeat_of_test(*test, summary));
  }
  return outputs + baseline_as_text(summary.findings->baseline) + table;
}

void replace_suspects(Outcome& outcome, const std::vector<std::string>& suspects) {
  if (!outcome.failure || !outcome.findings) return;
  const auto test = outcome.findings->failures.find(outcome.failure->fingerprint);
  if (test == outcome.findings->failures.end()) return;
  const auto as_text = [](const std::vector<std::string>& lines) {
    std::string text;
    for (const std::string& line : lines) text += scenarios::RequestRecord::kLineStart + line;
    return text;
  };
  const std::string old = as_text(std::exchange(test->second.diagnosis.suspects, suspects));
  std::string& message = outcome.failure->message;
  const std::size_t at = message.rfind(old);
  if (at != std::string::npos) message.replace(at, old.size(), as_text(suspects));
}

std::string say_coverage(const Summary& summary) {
  if (!summary.findings) return "";
  std::string text;
  for (const auto& [kind, coverage] : summary.findings->coverage) {
    text += fmt::format(" {}.", say_covered(coverage, summary.seeds));
  }
  return text;
}

std::vector<TestCase> failed_test_cases(const Summary& summary) {
  if (!summary.findings) return {};
  std::vector<TestCase> cases;
  for (const FailedTest* const test : by_importance(*summary.findings)) {
    if (test->name.empty()) continue;
    cases.push_back(
        {title_of(*test), first_line_of(*test),
         fmt::format("It failed in {}. {}\n{}\n  repeat: {}\n", rate_of(*test, summary),
                     test->diagnosis.text, test->message, repeat_of_test(*test, summary))});
  }
  return cases;
}

boost::json::value findings_as_json(const std::optional<scenarios::Findings>& findings) {
  return findings ? boost::json::value_from(*findings) : boost::json::value();
}

std::optional<scenarios::Findings> findings_in(const boost::json::object& owner) {
  const boost::json::value* const value = owner.if_contains("command");
  if (value == nullptr || value->is_null()) return std::nullopt;
  boost::json::value findings = *value;
  for (auto& test : findings.at("failures").as_object()) {
    test.value().as_object().emplace("is_timing_assumption", false);  // Reports of 0.6.0 lack it.
  }
  return boost::json::value_to<scenarios::Findings>(findings);
}

}  // namespace keelson::simulate

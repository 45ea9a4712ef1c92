// Tells people and programs what the runs of a tested command have shown, test by test, and what
// the clients of a simulated test got.
#pragma once

#include <string>
#include <vector>

#include "scenarios/base/evidence.h"
#include "tools/engine/reports/summary.h"

namespace keelson::simulate {

// Without --verbose, no further test's output is shown after this many lines.
inline constexpr std::size_t kLinesOfOutputs = 10;

// Returns the outputs of the tests that were no run's own failure, which is printed elsewhere.
std::string outputs_of_tests(const Summary& summary, bool is_verbose);
// Returns indented lines about the baseline, and one for each failed test. Unless it `is_verbose`,
// tests that need the same fault of AWS share their lines.
std::string tests_as_text(const Summary& summary, bool marks_news, bool is_verbose);
// Returns warnings about tests that were only slow, and about failures that were not explained.
std::vector<std::string> notes_about_tests(const Summary& summary);
// Returns a line with the command that shrinks the first explained failure, or an empty text.
std::string say_next_command(const Summary& summary);

// Returns sentences such as " The power failed at 38 of 38 points.", each after a blank.
std::string say_coverage(const Summary& summary);

// An entry of a JUnit file.
struct TestCase {
  std::string name;
  std::string message;
  std::string text;
};
std::vector<TestCase> failed_test_cases(const Summary& summary);

// Says what the clients of a simulated test got, and what a test or a chosen storm asked for in
// vain. It reads the counts of scenarios/base/test_events.h.

// Returns "12 calls (9 done, 3 refused [3 NoSuchBucket]) and 5 faults".
std::string say_test_evidence(const scenarios::Evidence::Counts& counts);

// Returns a sentence for each wish that no run has met, such as a mark that a test demands.
std::vector<std::string> unmet_wishes(const Summary& summary);

// Returns those that are not sure enough for that, because of few seeds or a likely intent.
std::vector<std::string> doubtful_wishes(const Summary& summary);

// Returns indented lines with the marks of a test, the most frequent first, or an empty text.
std::string marks_as_text(const Summary& summary);

// Returns an indented line with the parts that the runs had, or an empty text.
std::string parts_as_text(const scenarios::Evidence::Counts& counts);

}  // namespace keelson::simulate

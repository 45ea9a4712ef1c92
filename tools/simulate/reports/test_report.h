// Tells people and programs what the runs of a tested command have shown, test by test.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "tools/simulate/reports/summary.h"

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

}  // namespace keelson::simulate

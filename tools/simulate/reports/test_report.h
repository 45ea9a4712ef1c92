// Tells people and programs what the runs of a tested command have shown, test by test.
#pragma once

#include <boost/json/fwd.hpp>
#include <optional>
#include <string>
#include <vector>

#include "tools/simulate/reports/summary.h"

namespace keelson::simulate {

// Returns indented lines about the baseline, and one for each failed test. It shows a test's
// output unless that was a run's own failure, which is printed elsewhere.
std::string tests_as_text(const Summary& summary);
// Replaces the lines about AWS in the message of a tested command's failure.
void replace_suspects(Outcome& outcome, const std::vector<std::string>& suspects);

// Returns sentences such as " The power failed at 38 of 38 points.", each after a blank.
std::string say_coverage(const Summary& summary);

// An entry of a JUnit file.
struct TestCase {
  std::string name;
  std::string message;
  std::string text;
};
std::vector<TestCase> failed_test_cases(const Summary& summary);

boost::json::value findings_as_json(const std::optional<scenarios::Findings>& findings);
// Reads the member "command" of `owner`, which earlier releases do not write.
std::optional<scenarios::Findings> findings_in(const boost::json::object& owner);

}  // namespace keelson::simulate

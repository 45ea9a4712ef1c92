// The list of known failures: a text file in the user's repository. Its failures are counted, and
// fail nothing. docs/testing/known-failures.md is the manual.
//
//   line  = [ entry ] [ "#" comment ]         a comment begins the line, or follows a blank
//   entry = fingerprint | "timing assumption"     in which "\#" stands for "#"
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "tools/simulate/workers/outcome.h"

namespace keelson::simulate {

inline constexpr const char* kKnownFailuresFile = "keelson-known.txt";
inline constexpr const char* kTimingAssumption = "timing assumption";

struct KnownFailures {
  std::string path = {};  // Empty: there is no list.
  std::vector<std::string> entries = {};
  std::vector<std::string> tests = {};  // Those of --accept.

  bool accepts_timing_assumptions() const;
  // Returns the entry or the flag that accepts the failure.
  std::optional<std::string> entry_for(const std::string& fingerprint) const;
};

// Returns the file's text in UTF-8, with "\n" as its line ends. Errors: invalid_argument.
Result<std::string> read_list_as_text(const std::string& path);
std::string as_line_of_list(const std::string& entry);

// Reads the list for this process and its workers. `path` may be "none". If it is empty, the list
// is the nearest kKnownFailuresFile of the repository. Errors: invalid_argument.
Result<void> use_known_failures(std::string path, std::vector<std::string> tests,
                                bool may_be_missing);
const KnownFailures& known_failures();

// A scenario file gets the entries as its [[accept]], so that its runs go on after them. This
// counts those, and withdraws a known failure that has ended the run.
Outcome without_known(Outcome outcome);
// True if all failures of the run are of tests that a diagnosis may show to be timing assumptions,
// and the list accepts those.
bool may_prove_known(const Outcome& outcome);
bool can_be_known(const ScenarioSpec& scenario, const scenarios::Failure& failure);

}  // namespace keelson::simulate

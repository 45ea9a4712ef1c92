// The list of known failures: a text file in the user's repository. Its failures are counted, and
// fail nothing. docs/testing/known-failures.md is the manual.
//
//   line  = [ entry ] [ "#" comment ]         a comment begins the line, or follows a blank
//   entry = fingerprint [ "; says: " cause ] [ "; needs: " need ] [ "; rate: " N " of " M ]
//         | "timing assumption"
//
// In an entry, "\#" stands for "#".
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "scenarios/stage/known_cause.h"
#include "tools/simulate/workers/outcome.h"

namespace keelson::simulate {

inline constexpr const char* kKnownFailuresFile = "keelson-known.txt";
inline constexpr const char* kTimingAssumption = "timing assumption";

struct KnownFailures {
  std::string path = {};                  // Empty: there is no list.
  std::vector<std::string> entries = {};  // They have no cause and no need.
  std::vector<std::string> tests = {};    // Those of --accept.
  std::vector<scenarios::KnownCause> causes = {};
  std::map<std::string, sim::Rate> rates = {};  // By the text of an entry, which lacks its rate.

  std::vector<std::string> all_entries() const;
  std::string fingerprint_of(const std::string& entry) const;
  // Returns the entries or the flag that accept the failure. See excuses_for().
  std::set<std::string> entries_for(const std::string& fingerprint,
                                    const scenarios::FailureFacts& facts,
                                    const std::string& need = "") const;
  bool accepts_timing_assumptions() const;
};

// Returns the file's text in UTF-8, with "\n" as its line ends. Errors: invalid_argument.
Result<std::string> read_list_as_text(const std::string& path);
std::string as_line_of_list(const std::string& entry, sim::Rate rate = {});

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

// Says what a verdict rests on, and what it lacks.
#pragma once

#include <boost/json/fwd.hpp>
#include <optional>
#include <string>
#include <vector>

#include "tools/engine/reports/summary.h"

namespace keelson::simulate {

// Returns a sentence for each kind of evidence that the runs lack, with what to add. Empty if a
// promise was broken, which is evidence enough.
std::vector<std::string> missing_evidence(const Summary& summary);

// Returns a sentence for each thing that limits the verdict without making the runs vacuous.
std::vector<std::string> warnings_of(const Summary& summary);

// Returns the sentence that says so if a tested command has run no test, and otherwise nothing.
std::string say_no_test(const std::optional<scenarios::Findings>& findings);

// Returns ", but the history of w went unchecked" for the checks that could not run, or nothing.
std::string say_unchecked(const Summary& summary);

// Returns "120 operations, 9 faults (6 crash, 3 pause), and checks of 'program' and 'history'".
std::string say_evidence(const Summary& summary);

// Returns indented lines with the accepted failures, the warnings and the blind spots.
std::string caveats_as_text(const Summary& summary);

// Reports the assertions and commands of simulated programs, with their counts over all seeds.

// Returns a table, or an empty string if there are no assertions.
std::string assertions_as_text(const Summary& summary);
boost::json::value assertions_as_json(const Summary& summary);

// Adds a sentence for each assertion that had to hold in some run, and never did.
void add_vacuous_assertions(const Summary& summary, std::vector<std::string>& vacuities);

// The parts of a report that speak of whole families of faults.

inline constexpr const char* kClockTrials = "extra runs with clock jumps";  // It names a count.

// Returns a sentence after a blank, or nothing unless the scenario is a file with servers.
std::string say_left_out(const Summary& summary);
// If the failure needs faults of a single family, returns an indented line with its key.
std::string tolerance_as_text(const Outcome& failed);

}  // namespace keelson::simulate

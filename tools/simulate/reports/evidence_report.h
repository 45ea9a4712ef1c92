// Says what a verdict rests on, and what it lacks.
#pragma once

#include <string>
#include <vector>

#include "tools/simulate/reports/summary.h"

namespace keelson::simulate {

// Returns a sentence for each kind of evidence that the runs lack, with what to add. Empty if a
// promise was broken, which is evidence enough.
std::vector<std::string> missing_evidence(const Summary& summary);

// Returns a sentence for each thing that limits the verdict without making the runs vacuous.
std::vector<std::string> warnings_of(const Summary& summary);

// Returns "120 operations, 9 faults (6 crash, 3 pause), and checks of 'program' and 'history'".
std::string say_evidence(const Summary& summary);

// Returns indented lines with the accepted failures, the warnings and the blind spots.
std::string caveats_as_text(const Summary& summary);

}  // namespace keelson::simulate

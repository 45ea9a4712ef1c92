// Completes the evidence of a run of a described system: the faults that struck, and the promises
// that are checked all the time.
#pragma once

#include "scenarios/base/scenario.h"
#include "scenarios/programs/description/system.h"

namespace keelson::programs {

// `tried` counts the faults that were begun, by name. Call it once, when the run is over.
void complete_evidence(scenarios::RunContext& context, const System& system,
                       scenarios::Evidence::Counts tried);

// Returns the faults of the storm, and those that only the evidence has:
// conditions, faults of AWS, and the power loss of a command. REQUIRES: the evidence is complete.
scenarios::NeededFaults struck_faults(const scenarios::Evidence& evidence, const System& system,
                                      std::vector<scenarios::NeededFault> of_storm);

}  // namespace keelson::programs

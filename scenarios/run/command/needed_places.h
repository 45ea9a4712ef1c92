// Explains a failure by its delays at places. It shortens the deciding delay until the test passes.
// What happens at that boundary is the other side: a line of another thread, or a timer.
#pragma once

#include "scenarios/run/command/delay_experiments.h"

namespace keelson::programs {

// The text is empty if the run needs no such delay, or too many. REQUIRES: the run has the effect.
scenarios::Diagnosis explain_by_places(DelayExperiments& experiments, const ExperimentResult& run);

}  // namespace keelson::programs

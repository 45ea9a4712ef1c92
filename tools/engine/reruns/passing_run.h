// The nearest run that passes is a failing run with one change, as late as possible. What only the
// failing run does after that point is likely to be the bug.
#pragma once

#include <optional>

#include "sim/shrinking/repro.h"
#include "tools/engine/reruns/ordered_runs.h"
#include "tools/show/comparison.h"

namespace keelson::simulate {

// Returns Repro::passes_with, which is empty if none of a few tries has passed. REQUIRES: `failing`
// has its choices.
sim::ChoicesByStream find_passing_run(OrderedRuns& runs, const Outcome& failing);

// Makes both runs. Returns nothing unless the one still fails, and the other still passes.
std::optional<show::Comparison> compare_with_passing_run(WorkerPool& pool, const sim::Repro& repro);

}  // namespace keelson::simulate

// Finds the shortest script that brings a failure back most often.
//
// It climbs from the run's own script through the edits of scenarios/faults/script_variants.h. Each
// variant meets the same few seeds, and is given up as soon as it is unlikely to win.
#pragma once

#include "tools/simulate/failures/new_runs.h"

namespace keelson::simulate {

inline constexpr std::size_t kLinesOfShortScript = 3;

// Stops when no edit helps, or the budget of `runs` is spent. REQUIRES: the record has a draft.
sim::Script tune_script(OrderedRuns& runs, const NewRuns& new_runs,
                        const scenarios::ScriptRecord& record);

}  // namespace keelson::simulate

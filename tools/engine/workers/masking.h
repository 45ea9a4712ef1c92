// Takes the caller's secrets out of all that leaves a run: its events, its outcome, its timeline
// and its .repro file. Every report is made from these, so no encoding ever sees a value.
//
// The names of choices, the struck faults and the script must give the same run again, so an
// outcome keeps them as they are. Whoever prints those masks them with secrets_of().
#pragma once

#include <string>

#include "core/base/result.h"
#include "sim/shrinking/repro.h"
#include "sim/trace.h"
#include "tools/engine/specs/scenario_spec.h"
#include "tools/engine/workers/outcome.h"

namespace keelson::show {
struct Timeline;
}  // namespace keelson::show

namespace keelson::simulate {

// All of these REQUIRE that the scenario has been looked up.

sim::Trace::Listener masking_listener(sim::Trace::Listener listener, const ScenarioSpec& scenario);
// It leaves `failure`, which the caller takes from `found` afterwards.
void mask_outcome(Outcome& outcome);
void mask_timeline(show::Timeline& timeline, const ScenarioSpec& scenario);

// Returns the text of the file. It names the run's variables, and has placeholders for their
// values.
std::string stored_text(sim::Repro repro, const ScenarioSpec& scenario);
// Undoes that. Errors: invalid_argument if the caller lacks one of the variables, or has another
// value of one that the command line had spelled out.
Result<void> restore_variables(sim::Repro& repro, const ScenarioSpec& scenario);

}  // namespace keelson::simulate

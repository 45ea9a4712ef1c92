// Connects the run of a system to its recorder (scenarios/base/verdict/recorder.h).
#pragma once

#include <optional>

#include "scenarios/base/verdict/recorder.h"
#include "scenarios/programs/description/system.h"

namespace keelson::programs {

// Records the failures of `run`, under the policy of the job and of the system. `run` gets the
// system with a recorder.
void with_recorder(scenarios::RunContext& context, const System& system,
                   const std::function<void(const System&)>& run);

// Returns the rule that excuses the finding. Without one, the run has failed. It also serves
// a program that uses a Runner or a Supervisor outside of a recorded run.
scenarios::Rule record_finding(scenarios::RunContext& context, const System& system,
                               scenarios::Finding finding);
// Returns what the system's own keys allow, added to `policy`.
scenarios::Policy policy_of(const System& system, scenarios::Policy policy = {});

// Another fault may hold a program up between a disk error and its stop.
bool is_recent(std::optional<sim::TrueTime> error_at, sim::TrueTime now, const System& system);

}  // namespace keelson::programs

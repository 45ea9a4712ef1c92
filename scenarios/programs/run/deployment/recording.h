// Connects the run of a system to its recorder (scenarios/base/verdict/recorder.h).
#pragma once

#include <functional>
#include <optional>

#include "scenarios/base/verdict/recorder.h"
#include "scenarios/programs/description/system.h"

namespace keelson::programs {

// Records the failures of `run`, under the policy of the job and of the system.
void with_recorder(scenarios::RunContext& context, const System& system,
                   const std::function<void()>& run);

// Returns the rule that excuses the finding. Without one, the run has failed.
scenarios::Rule record_finding(const System& system, scenarios::Finding finding);

// Another fault may hold a program up between a disk error and its stop.
bool is_recent(std::optional<sim::TrueTime> error_at, sim::TrueTime now, const System& system);

}  // namespace keelson::programs

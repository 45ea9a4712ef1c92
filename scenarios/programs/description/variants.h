// Variants of a described system: for controls (scenarios/base/controls.h), for flags that select
// faults, and for scripts.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "scenarios/base/controls.h"
#include "scenarios/base/fault_selection.h"
#include "scenarios/base/scripted_run.h"
#include "scenarios/programs/description/system.h"

namespace keelson::programs {

inline constexpr const char* kLostData = "lost_data";
inline constexpr const char* kRolledBackDisks = "rolled_back_disks";
inline constexpr const char* kDeadServer = "dead_server";
inline constexpr const char* kRefusedWrites = "refused_writes";

// Returns the controls that can strike the system.
std::vector<scenarios::Control> controls_for(const System& system);

// A control's run has no other fault, so only the control can be the cause of its failure.
System without_faults(System system);

// Applies --faults, --with and --without to a system, as the same keys of [storm] and [aws] would.
// Errors: invalid_argument, with the flag.
Result<void> select_faults(const scenarios::FaultSelection& selection, System& system);

// Puts a script in the place of a system's random faults.

struct ScriptError {
  std::string key;  // The key of [storm] that is wrong.
  std::string why;  // It completes a sentence that begins with the key.
};

// Checks the lines against the system, and prolongs its storm to their end.
std::optional<ScriptError> set_script(const std::vector<std::string>& lines, System& system);
// Leaves only the conditions and the faults of the system's script switched on.
void stop_drawing_faults(System& system);

scenarios::StormBounds bounds_of(const System& system);
// Returns the system as if its file had this script. Errors: invalid_argument, also if the script
// has a fault that the file does not allow.
Result<System> with_script(System system, const sim::Script& script);

}  // namespace keelson::programs

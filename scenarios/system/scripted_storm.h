// Puts a script in the place of a system's random faults.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "scenarios/stage/scripted_run.h"
#include "scenarios/system/system.h"

namespace keelson::programs {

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

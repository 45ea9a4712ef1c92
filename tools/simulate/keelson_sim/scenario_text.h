// Writes scenario files for a command, a server or a Compose file. `init` saves them.
#pragma once

#include <cstdint>
#include <string>

#include "scenarios/system/compose/project.h"
#include "tools/simulate/specs/scenario_spec.h"

namespace keelson::simulate {

// The command's `folder` is taken as a path from the folder of the scenario file.
std::string text_for_command(const CommandScenario& command);
// REQUIRES: `server.folder` is absolute.
std::string text_for_server(const CommandScenario& server, std::uint16_t port);
// `path` leads from the folder of the scenario file to the Compose file.
std::string text_for_compose(const compose::Project& project, const std::string& path);

}  // namespace keelson::simulate

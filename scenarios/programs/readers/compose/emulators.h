// Takes emulators of AWS out of a Compose project, so that the simulated AWS can stand in for them.
#pragma once

#include <optional>

#include "scenarios/programs/description/aws_settings.h"
#include "scenarios/programs/readers/compose/project.h"

namespace keelson::compose {

// Removes the services that the list `names` has, and all dependencies on them. Returns settings
// with their host names and ports, or nothing if the list is empty. Errors: invalid_argument.
Result<std::optional<programs::AwsSettings>> replace_emulators(const Node& names, Project& project);

}  // namespace keelson::compose

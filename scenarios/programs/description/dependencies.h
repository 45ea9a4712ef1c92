// The start order of a system's services.
#pragma once

#include <optional>
#include <string>

#include "scenarios/programs/description/system.h"

namespace keelson::programs {

// "n1" for the only service of a machine, "n1/sentinel" for one with a name.
std::string full_name(const std::string& machine, const std::string& service);

struct DependencyError {
  std::string machine;  // With `service`, this names the service whose dependency is wrong.
  std::string service;
  std::string message;
};

// Finds a dependency that names no service, or that is part of a cycle.
std::optional<DependencyError> check_dependencies(const System& system);

}  // namespace keelson::programs

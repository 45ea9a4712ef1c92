// Says which chances and places of the whole command's baseline the last run has struck.
#pragma once

#include <map>
#include <string>

#include "scenarios/run/command/baseline.h"

namespace keelson::programs {

// `last` is the state of that run: `whole` itself, or that of a part.
std::map<std::string, scenarios::Coverage> struck_chances(const CommandState& whole,
                                                          const CommandState& last);

}  // namespace keelson::programs

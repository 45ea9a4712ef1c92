// The name of a scenario, as .repro files and the JSON of reports store it. A person may paste it.
//
//   name     = built-in name | ( path | command ) suffix      fault_selection.h has the suffix
//   command  = "command" { " " argument }                     the flags, "--", and the words
//   argument = plain | "'" { character | "\\" | "\'" | "\n" | "\r" } "'"
#pragma once

#include <string_view>

#include "tools/simulate/specs/scenario_spec.h"

namespace keelson::simulate {

// Reverses ScenarioSpec::name().
ScenarioSpec spec_named(std::string_view name);

}  // namespace keelson::simulate

// The name of a scenario, as .repro files and the JSON of reports store it. A person may paste it.
//
//   name     = built-in name | storm | test
//            | ( path | command ) suffix                      fault_selection.h has the suffix
//   storm    = "storm" { " " argument }                       its flags
//   test     = path ":" suite "." name                        the path is that of a program
//   command  = "command" { " " argument }                     the flags, "--", and the words
//   argument = plain | "'" { character | "\\" | "\'" | "\n" | "\r" } "'"
#pragma once

#include <string_view>

#include "tools/engine/specs/scenario_spec.h"

namespace keelson::simulate {

// Reverses ScenarioSpec::name().
ScenarioSpec spec_named(std::string_view name);

// True if the name ends like a scenario file or a Compose file.
bool has_ending_of_file(const std::string& name);

}  // namespace keelson::simulate

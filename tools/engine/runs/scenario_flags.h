// The part of the command line that chooses a scenario: an argument or a command after "--", and
// the flags that change it.
#pragma once

#include <string>
#include <vector>

#include "core/base/result.h"
#include "scenarios/base/verdict/policy.h"
#include "tools/engine/specs/scenario_spec.h"

namespace keelson::simulate {

// Each error is an invalid_argument.
struct ScenarioFlags {
  // Takes "-- COMMAND" out of `arguments`, which lack the program's name.
  Result<void> take_command(std::vector<std::string>& arguments);
  // Call it after parsing. Unless it `keeps_secrets`, a secret of --env moves to this process's
  // environment, so that reports and .repro files lack it.
  Result<void> complete(bool keeps_secrets);

  bool has_faults() const;
  // True if `argument` stands for a scenario file or a command, and not for a .repro file.
  bool describes_scenario(const std::string& argument) const;
  // An empty `argument` stands for the command, and a test program for each of its tests.
  Result<std::vector<ScenarioSpec>> scenarios_of(const std::string& argument) const;
  Result<ScenarioSpec> one_scenario(const std::string& argument) const;
  // Returns the scenario as the flags change it.
  Result<ScenarioSpec> applied_to(ScenarioSpec scenario) const;

  // Without `words`, only its three lists may be set. They then apply to a file or to the storm.
  CommandScenario command = {};
  StormChoice storm = {};
  scenarios::Policy policy = {};  // It has --known and --accept.
};

}  // namespace keelson::simulate

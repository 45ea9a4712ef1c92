// RunSettings: what a single run adds to the System that the user has described.
#pragma once

#include <cstdint>
#include <string>

#include "core/runtime/clock.h"
#include "scenarios/programs/description/former_rules.h"

namespace keelson::programs {

// The control (scenarios/base/controls.h) that a run carries out.
struct ControlOfRun {
  std::string name = {};  // It is empty in an ordinary run.
  std::string machine = {};
  bool omits_damage = false;  // The control does everything else.
};

// How one run fits its storm to the system. The defaults change nothing.
struct StormFit {
  // The measured times until another server takes over, and until a restarted one serves. 0 means
  // unknown.
  Duration failover = {};
  Duration recovery = {};
  bool awaits_leader = false;
  bool forces_failovers = false;
  bool skips_random_faults = false;
  bool has_tour = false;
  std::uint32_t processors = 1;  // For the servers whose number the file leaves open.
};

struct RunSettings {
  ControlOfRun control = {};
  StormFit fit = {};
  FormerRules former_rules = {};
};

}  // namespace keelson::programs

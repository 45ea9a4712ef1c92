// Two kinds of run use a variant of the described system: controls (scenarios/stage/controls.h),
// and replays of the .repro files of earlier releases.
#pragma once

#include <string>
#include <vector>

#include "scenarios/stage/controls.h"
#include "scenarios/system/system.h"

namespace keelson::programs {

inline constexpr const char* kLostData = "lost_data";
inline constexpr const char* kRolledBackDisks = "rolled_back_disks";
inline constexpr const char* kDeadServer = "dead_server";
inline constexpr const char* kRefusedWrites = "refused_writes";

// Returns the controls that can strike the system.
std::vector<scenarios::Control> controls_for(const System& system);

// A control's run has no other fault, so only the control can be the cause of its failure.
System with_control(System system, const scenarios::Control& control);

// The choices of a .repro file of 0.5.0 or before have their meaning only under the rules of then.
// Damage was a default fault, clocks stayed wrong, and only containers backed off. Built-in clients
// had fewer sessions, no cold keys and no final writes, and a workload did not have to finish.
System with_former_rules(System system);

}  // namespace keelson::programs

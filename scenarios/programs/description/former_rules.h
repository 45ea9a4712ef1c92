// FormerRules: the choices of an old .repro file have their meaning only under the rules of the
// release that wrote it. Only the replay of such a file has any of them.
#pragma once

namespace keelson::programs {

struct System;

struct FormerRules {
  // Up to 0.5.0, damage was a default fault, clocks stayed wrong, and only containers backed off.
  // Built-in clients had fewer sessions, no cold keys and no final writes, and a workload did not
  // have to finish.
  bool of_0_5 = false;
  // Up to 0.8.0, a service had the same process id after each restart, loops ran at full speed, and
  // a command lacked the caches of its baseline.
  bool of_0_8 = false;
};

// Gives the system the default faults and the clients that it had under these rules.
void restore_former_defaults(const FormerRules& rules, System& system);

}  // namespace keelson::programs

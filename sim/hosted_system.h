// HostedSystem: how a system introduces itself to the harness around it. The world only keeps the
// pointer, so that a test need not hand the system to its nemesis and to its report.
#pragma once

namespace keelson::sim {

class Machine;

class HostedSystem {
 public:
  virtual ~HostedSystem() = default;

  // Returns the machine that leads by its own word, or null. Faults aim by it; oracles must not.
  virtual const Machine* leader() const = 0;
};

}  // namespace keelson::sim

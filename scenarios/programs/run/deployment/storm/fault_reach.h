// FaultReach: tells whether a fault can have kept a peer from answering.
//
// A fault spreads along connections. A peer may wait for any machine that it has talked with, and
// that machine for further ones. A fault elsewhere explains no silence.
#pragma once

#include <functional>
#include <vector>

#include "scenarios/base/faults/disturbances.h"
#include "scenarios/programs/run/deployment/storm/script_writer.h"
#include "sim/exit.h"
#include "sim/world.h"

namespace keelson::programs {

// The references outlive this object.
struct FaultReach {
  sim::World& world;
  const scenarios::Disturbances& disturbances;
  const ScriptWriter& script;
  std::function<bool(const sim::Machine&)> has_slow_disk;
  sim::TrueTime storm_began_at;
  Duration recovery;  // A peer may be unable to answer for this long after a fault.

  bool explains(const sim::Machine& waiter, const posix::Exit::SilentPeer& silence) const;

 private:
  std::vector<const sim::Machine*> behind(const sim::Machine& waiter,
                                          const sim::Machine* peer) const;
  bool have_talked(const sim::Machine& a, const sim::Machine& b) const;
  bool was_late(const sim::Machine& a, const sim::Machine& b, sim::TrueTime since) const;
};

}  // namespace keelson::programs

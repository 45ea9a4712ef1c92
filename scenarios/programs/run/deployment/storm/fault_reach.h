// FaultReach: tells whether a fault can have kept a peer from answering.
//
// A fault spreads along connections. A peer may wait for any machine that it has talked with, and
// that machine for further ones. A fault elsewhere explains no silence.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/base/faults/disturbances.h"
#include "sim/exit.h"
#include "sim/world.h"

namespace keelson::programs {

class FaultReach {
 public:
  using Machines = std::vector<const sim::Machine*>;

  // Create it when the storm begins. A peer may be unable to answer for `recovery` after a fault.
  // The references outlive this object.
  FaultReach(sim::World& world, const scenarios::Disturbances& disturbances, sim::Duration recovery,
             std::function<bool(const sim::Machine&)> has_slow_disk);

  // A fault begins that `disturbances` may not know. Without a name, it strikes all machines.
  void note(const std::string& machine, std::optional<sim::Duration> length);
  bool explains(const sim::Machine& waiter, const posix::Exit::SilentPeer& silence) const;

 private:
  struct Span {
    sim::TrueTime from;
    sim::TrueTime until;
  };
  struct Blow {
    std::string machine;
    Span span;
  };

  Machines behind(const sim::Machine& waiter, const sim::Machine* peer) const;
  bool have_talked(const sim::Machine& a, const sim::Machine& b) const;
  bool were_struck(const sim::Machine& waiter, const Machines& causes, Span span) const;
  bool were_slow(const sim::Machine& waiter, const Machines& causes, sim::TrueTime since) const;

  sim::World& world_;
  const scenarios::Disturbances& disturbances_;
  const sim::Duration recovery_;
  const std::function<bool(const sim::Machine&)> has_slow_disk_;
  const sim::TrueTime storm_began_at_;
  std::vector<Blow> blows_;
};

}  // namespace keelson::programs

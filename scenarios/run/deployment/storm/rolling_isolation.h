// RollingIsolation: cuts off one machine after another, without a gap. A deposed leader then
// returns just when its successor disappears, so an election must choose between logs that differ.
// Independent faults seldom end and begin at the same moment.
#pragma once

#include <cstdint>
#include <optional>

#include "scenarios/faults/nemesis.h"
#include "scenarios/run/deployment/roles.h"

namespace keelson::programs {

class RollingIsolation {
 public:
  // The arguments outlive this object, and the world does not run after it is gone.
  RollingIsolation(sim::World& world, scenarios::Nemesis& nemesis, const Roles& roles)
      : world_(world), nemesis_(nemesis), roles_(roles) {}

  // Each turn takes `period`. It does nothing if that is 0, or if one machine is no minority.
  void start(Duration period);

 private:
  void take_turn(std::int64_t turn);

  sim::World& world_;
  scenarios::Nemesis& nemesis_;
  const Roles& roles_;
  Duration period_ = {};
  std::optional<std::size_t> last_;
};

}  // namespace keelson::programs

// PowerBudget: keeps power losses within what the system tolerates. A machine counts from its loss
// until it has had a calm span, in which it can get its unsynced data back from the others.
#pragma once

#include <cstddef>
#include <set>

#include "scenarios/faults/fault_plan.h"
#include "scenarios/system/system.h"
#include "sim/world.h"

namespace keelson::programs {

class PowerBudget {
 public:
  // The arguments outlive this object.
  PowerBudget(sim::World& world, const System& system) : world_(world), system_(system) {}

  bool allows(const scenarios::FaultAction& action);
  void note_begin(const scenarios::FaultAction& action);
  void note_end();
  void note_healing();

 private:
  sim::World& world_;
  const System& system_;
  std::set<std::size_t> weak_;  // These nodes may still lack what they have lost.
  std::size_t faults_under_way_ = 0;
  sim::TrueTime calm_since_;
};

}  // namespace keelson::programs

// Watcher: is shown a run's wire, and who explains the system in it, so that a person may see them
// later (tools/show). It changes nothing: a run has the same digest whether it is watched or not.
#pragma once

#include "scenarios/base/narrator.h"
#include "sim/network/sim_network.h"

namespace keelson::scenarios {

class Watcher : public sim::NetworkTap {
 public:
  // The world has begun. It outlives the watching.
  virtual void on_world(sim::World& world) = 0;
  // The narrator is valid until the next call; null: the run has none from here on.
  virtual void on_narrator(Narrator* narrator) = 0;
};

}  // namespace keelson::scenarios

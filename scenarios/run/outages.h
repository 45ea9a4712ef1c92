// Two procedures that take the servers of a healthy system away, one at a time: calibration times
// what follows, and the tour reads what the others have.
#pragma once

#include <vector>

#include "scenarios/run/clients/clients.h"
#include "scenarios/run/deployment/storm/failover_watch.h"
#include "scenarios/run/deployment/storm/system_storm.h"
#include "scenarios/system/storm_fit.h"

namespace keelson::programs {

struct RunningSystem {
  scenarios::RunContext& context;
  const System& system;
  std::vector<Supervisor*> nodes;  // Those of `storm` and `roles`.
  SystemStorm& storm;
  const Roles& roles;
  const FailoverWatch& watch;
  Clients& clients;
  std::vector<Extension*> readers = {};  // They take the tour, beside the clients.
};

// Fills in the times and the vital machines.
void time_outages(const RunningSystem& running, Calibration& calibration);

// A follower that passes reads on hides its own data until it leads. The tour demands no answer,
// but checks those that it gets.
void tour_replicas(const RunningSystem& running);

}  // namespace keelson::programs

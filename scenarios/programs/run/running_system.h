// RunningSystem: a healthy system, for the two procedures that take its servers away one at a time.
// Calibration times what follows (outage_times.h), and the tour reads what the others have
// (replica_tour.h).
#pragma once

#include <cstddef>
#include <vector>

#include "scenarios/base/scenario.h"
#include "scenarios/programs/description/run_settings.h"
#include "scenarios/programs/run/clients/clients.h"
#include "scenarios/programs/run/deployment/extension.h"
#include "scenarios/programs/run/deployment/roles.h"
#include "scenarios/programs/run/deployment/storm/failover_watch.h"
#include "scenarios/programs/run/deployment/storm/system_storm.h"

namespace keelson::programs {

// At most this many machines are taken away, however large the system is.
inline constexpr std::size_t kMostOutages = 5;

struct RunningSystem {
  scenarios::RunContext& context;
  const System& system;
  const StormFit& fit;
  std::vector<Supervisor*> nodes;  // Those of `storm` and `roles`.
  SystemStorm& storm;
  const Roles& roles;
  const FailoverWatch& watch;
  Clients& clients;
  std::vector<Extension*> readers = {};  // They take the tour, beside the clients.
};

}  // namespace keelson::programs

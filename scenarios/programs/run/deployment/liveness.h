// The promise "alive": every service comes up and stays up, before the storm and again after it. A
// service without a health check must also listen again on the ports that it had before the storm.
//
// The ports are read from the machine's kernel. A real connection could disturb the service.
#pragma once

#include <deque>
#include <functional>

#include "scenarios/programs/run/deployment/deployment.h"
#include "scenarios/programs/run/deployment/supervisor.h"

namespace keelson::programs {

// These functions let the world run.

// Waits until each service whose description names a port listens. Warns of one that does not.
void wait_for_servers(Deployment& deployment, const std::deque<Supervisor>& nodes);
// Waits until each service that has exited stays up, and notes the ports of all.
void check_alive_before_storm(Deployment& deployment, std::deque<Supervisor>& nodes);
// The services of a machine for which `is_excused` returns true may stay down.
void check_alive_after_storm(Deployment& deployment, const std::deque<Supervisor>& nodes,
                             const std::function<bool(const Supervisor&)>& is_excused);

}  // namespace keelson::programs

// The failures of a system that does not answer in time, after its start or after the storm.
#pragma once

#include <deque>

#include "scenarios/programs/run/clients/clients.h"
#include "scenarios/programs/run/deployment/deployment.h"
#include "scenarios/programs/run/deployment/supervisor.h"

namespace keelson::programs {

// Fails the run for a service that is not ready. It prefers one that waits for no other service.
void report_unready_service(const Supervision& supervision, const std::deque<Supervisor>& nodes,
                            Duration within);

// Fails the run for a client that has waited in vain from `since` on.
void report_silence(Deployment& deployment, const Supervision& supervision,
                    const Clients::Unanswered& unanswered, sim::TrueTime since);

}  // namespace keelson::programs

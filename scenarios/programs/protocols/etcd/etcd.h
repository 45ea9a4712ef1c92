// The protocol "etcd".
#pragma once

#include "scenarios/programs/protocols/base/generated_workload.h"
#include "scenarios/programs/protocols/base/store.h"

namespace keelson::programs {

std::unique_ptr<Store> make_etcd(Env& env, const StoreRequests& requests,
                                 const std::string& server);
LeaderProbe make_etcd_leader_probe(Env& env, const StoreRequests& requests,
                                   const std::string& server);
// Watches keys while it writes, reads and compacts them.
std::unique_ptr<GeneratedWorkload> make_watch_workload(const GeneratedWorkload::Setting& setting);
// Attaches keys to leases, and renews, revokes or abandons these.
std::unique_ptr<GeneratedWorkload> make_lease_workload(const GeneratedWorkload::Setting& setting);

}  // namespace keelson::programs

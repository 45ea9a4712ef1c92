// The protocol "redis".
#pragma once

#include "scenarios/programs/protocols/base/generated_workload.h"
#include "scenarios/programs/protocols/base/store.h"

namespace keelson::programs {

std::unique_ptr<Store> make_redis(Env& env, const StoreRequests& requests,
                                  const std::string& server);
LeaderProbe make_redis_leader_probe(Env& env, const StoreRequests& requests,
                                    const std::string& server);
// Adds elements to a set during the storm, and reads the set after it.
std::unique_ptr<GeneratedWorkload> make_set_workload(const GeneratedWorkload::Setting& setting);

}  // namespace keelson::programs

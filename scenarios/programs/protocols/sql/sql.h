// The protocols "postgres", "mariadb" and "mysql".
#pragma once

#include "scenarios/programs/protocols/base/generated_workload.h"
#include "scenarios/programs/protocols/base/store.h"

namespace keelson::programs {

std::unique_ptr<Store> make_sql(Env& env, const StoreRequests& requests, const std::string& server);
LeaderProbe make_sql_leader_probe(Env& env, const StoreRequests& requests,
                                  const std::string& server);
// Runs transactions that read lists and append to them.
std::unique_ptr<GeneratedWorkload> make_list_workload(const GeneratedWorkload::Setting& setting);

}  // namespace keelson::programs

#include "scenarios/node/storms/catalogue.h"

#include "scenarios/node/requests/calm_runs.h"
#include "scenarios/node/storms/admin_storms.h"
#include "scenarios/node/storms/bootstrap_storm.h"
#include "scenarios/node/storms/claim_storms.h"
#include "scenarios/node/storms/damage/last_copy.h"
#include "scenarios/node/storms/deleted_space.h"
#include "scenarios/node/storms/disk_storms.h"
#include "scenarios/node/storms/dynamodb_storms.h"
#include "scenarios/node/storms/event_storm.h"
#include "scenarios/node/storms/foreign_directory.h"
#include "scenarios/node/storms/growth_storms.h"
#include "scenarios/node/storms/liveness_storm.h"
#include "scenarios/node/storms/lost_disks.h"
#include "scenarios/node/storms/lost_majority.h"
#include "scenarios/node/storms/lost_writes.h"
#include "scenarios/node/storms/membership_storms.h"
#include "scenarios/node/storms/parts/one_storm.h"
#include "scenarios/node/storms/probe_bounds.h"
#include "scenarios/node/storms/s3_storms.h"
#include "scenarios/node/storms/shard_storms.h"
#include "scenarios/node/storms/sqs_storms.h"
#include "scenarios/node/storms/storms.h"
#include "scenarios/node/storms/transaction_storms.h"
#include "scenarios/node/storms/wandering_groups.h"
#include "scenarios/node/storms/without_leader.h"
#include "scenarios/node/walk/walk.h"
#include "scenarios/stage/canary.h"

namespace keelson::scenarios {

const std::vector<Scenario>& all_scenarios() {
  static const std::vector<Scenario> scenarios = [] {
    std::vector<Scenario> all = storms();
    for (Scenario& scenario : claim_storms()) all.push_back(std::move(scenario));
    all.push_back(raft_walk());
    for (Scenario& scenario : disk_storms()) all.push_back(std::move(scenario));
    for (Scenario& scenario : membership_storms()) all.push_back(std::move(scenario));
    for (Scenario& scenario : shard_storms()) all.push_back(std::move(scenario));
    for (Scenario& scenario : growth_storms()) all.push_back(std::move(scenario));
    all.push_back(wandering_groups());
    all.push_back(lost_disks());
    all.push_back(lost_majority());
    all.push_back(lost_writes());
    for (Scenario& scenario : small_presets()) all.push_back(std::move(scenario));
    all.push_back(last_copy());
    all.push_back(foreign_directory());
    all.push_back(bootstrap_storm());
    all.push_back(probe_bounds());
    all.push_back(without_leader());
    all.push_back(deleted_space());
    all.push_back(full_disks());
    all.push_back(liveness_storm());
    for (Scenario& scenario : transaction_storms()) all.push_back(std::move(scenario));
    for (Scenario& scenario : s3_storms()) all.push_back(std::move(scenario));
    for (Scenario& scenario : dynamodb_storms()) all.push_back(std::move(scenario));
    for (Scenario& scenario : sqs_storms()) all.push_back(std::move(scenario));
    all.push_back(event_storm());
    all.push_back(admin_storm());
    for (Scenario& scenario : requests::calm_runs()) all.push_back(std::move(scenario));
    all.push_back(one_storm());
    all.push_back(canary());
    return all;
  }();
  return scenarios;
}

const Scenario* find_scenario(std::string_view name) {
  for (const Scenario& scenario : all_scenarios()) {
    if (scenario.name == name) return &scenario;
  }
  return nullptr;
}

}  // namespace keelson::scenarios

// Releases up to 0.9.0 have promised these functions. New code uses catalogue.h.
#pragma once

#include <type_traits>
#include <utility>
#include <vector>

#include "scenarios/node/storms/catalogue.h"
#include "scenarios/node/storms/parts/draft.h"

namespace keelson::scenarios {

inline std::vector<Scenario> scenarios_between(std::string_view first, std::string_view last) {
  return {find_scenario(first), find_scenario(last) + 1};
}

inline std::vector<Scenario> storms() {
  return scenarios_between("leader_probe", "lease_edges");
}

inline std::vector<Scenario> disk_storms() {
  return scenarios_between("torn_write", "crash_loop");
}

inline std::vector<Scenario> membership_storms() {
  return scenarios_between("membership_change", "swarm");
}

inline std::vector<Scenario> shard_storms() {
  return scenarios_between("split_under_load", "move_range");
}

inline std::vector<Scenario> growth_storms() {
  return scenarios_between("grow", "shared_port");
}

inline std::vector<Scenario> transaction_storms() {
  return scenarios_between("cross_group_cycle", "late_messages");
}

inline std::vector<Scenario> s3_storms() {
  return scenarios_between("s3_full", "s3_upgrade");
}

inline std::vector<Scenario> dynamodb_storms() {
  return scenarios_between("dynamodb_item", "streams");
}

inline std::vector<Scenario> sqs_storms() {
  return scenarios_between("sqs_standard", "topics");
}

inline Scenario admin_storm() {
  return *find_scenario("admin");
}

inline Scenario bootstrap_storm() {
  return *find_scenario("bootstrap_again");
}

inline Scenario deleted_space() {
  return *find_scenario("deleted_space");
}

inline Scenario event_storm() {
  return *find_scenario("s3_events");
}

inline Scenario foreign_directory() {
  return *find_scenario("foreign_directory");
}

inline Scenario full_disks() {
  return *find_scenario("full_disks");
}

inline Scenario lost_disks() {
  return *find_scenario("lost_disks");
}

inline Scenario lost_majority() {
  return *find_scenario("lost_majority");
}

inline Scenario lost_writes() {
  return *find_scenario("lost_writes");
}

inline Scenario probe_bounds() {
  return *find_scenario("probe_bounds");
}

inline Scenario s3_upgrade() {
  return *find_scenario("s3_upgrade");
}

inline Scenario wandering_groups() {
  return *find_scenario("wandering_groups");
}

inline Scenario without_leader() {
  return *find_scenario("without_leader");
}

// These two run a storm with the part `cycle` or `appends` in it.
inline void run_storm_with_cycle(RunContext& context, StormOptions options) {
  StormDraft(context, std::move(options), {.odds = {{"cycle"}}}).run();
}

inline void run_storm_with_appends(RunContext& context, StormOptions options,
                                   const TransactionClients& clients = {}) {
  options.transaction_clients = clients;
  StormDraft(context, std::move(options), {.odds = {{"appends"}}}).run();
}

// `make` returns a Workload (scenarios/node/workloads/workload.h), and may take the storm.
template <typename Make>
void run_staged_storm(RunContext& context, StagedStorm staged, Make make) {
  Storm storm(context, std::move(staged.storm));
  auto workload = [&] {
    if constexpr (std::is_invocable_v<Make, Storm&>) {
      return make(storm);
    } else {
      return make();
    }
  }();
  // Clients refer to the workload, which goes before the storm does.
  struct StopsAll {
    ~StopsAll() { stop_machines(world); }
    sim::World& world;
  } const stops_all{context.world};
  storm.run(&workload, staged);
}

// Heals the cluster and demands progress. If that comes, stops the nodes and runs the last checks.
inline void heal_and_check(Storm& storm) {
  storm.heal();
  storm.demand_progress();
  if (storm.context().report.failed()) return;
  storm.stop_orderly();
  storm.check();
}

}  // namespace keelson::scenarios

// Makes scenarios of the rows in the folder scripts. Tested by tests/scenarios/script_test.cc.
#include "scenarios/node/storms/catalogue.h"

#include <algorithm>
#include <map>

#include "scenarios/base/canary.h"
#include "scenarios/node/storms/repairs/repair_walk.h"
#include "scenarios/node/storms/scripts/rows.h"
#include "scenarios/node/walk/walk.h"

namespace keelson::scenarios {

namespace {

using scripts::Oracle;
using scripts::OracleOff;
using scripts::ScenarioRow;
using scripts::ScenarioRows;

// Lists, gates and released_names.h rely on this order. A new row needs no entry, and follows
// these.
// clang-format off
constexpr std::string_view kReleasedOrder[] = {
    "leader_probe", "default_group", "s3_register", "election_storm", "one_way_partition",
    "clock_drift", "pause", "broken_clocks", "figure_eight", "lease_edges", "split_votes",
    "stale_leader", "replaced_leader", "late_replies", "false_refusals", "torn_write",
    "slow_disks", "lost_sync", "disk_full", "rot", "misplaced_pages", "wiped_disk",
    "snapshot_catch_up", "crash_loop", "membership_change", "replace_node", "transfer",
    "rolling_restart", "mixed_version", "swizzle", "swarm", "cut_while_adding",
    "split_under_load", "move_range", "grow", "machine_lost", "machine_leaves", "nine_to_three",
    "split_and_merge", "hot_key", "nearly_full", "shared_port", "wandering_groups", "lost_disks",
    "lost_majority", "lost_writes", "all_protocols", "tours", "requests", "crowds",
    "damaged_values", "damaged_pages", "damaged_disks", "last_copy", "foreign_directory",
    "bootstrap_again", "probe_bounds", "without_leader", "deleted_space", "full_disks",
    "liveness", "cross_group_cycle", "list_append", "late_messages", "s3_full", "s3_versions",
    "split_bucket", "dynamodb_item", "dynamodb_bank", "dynamodb_append",
    "dynamodb_index", "dynamodb_expiry", "streams", "sqs_standard", "sqs_fifo", "topics",
    "s3_events", "admin", "calm_requests", "calm_tours", "planned_operations", "lost_settings",
    "restored_cluster", "watched_cluster", "storm"};
// clang-format on

ScenarioRows rows_in_order() {
  // clang-format off
  constexpr ScenarioRows (*kSubjects[])() = {
      scripts::buckets_rows, scripts::calm_runs_rows, scripts::deleted_space_rows,
      scripts::disks_rows, scripts::growth_rows, scripts::leaders_rows, scripts::links_rows,
      scripts::liveness_rows, scripts::logs_rows, scripts::lost_majority_rows,
      scripts::lost_settings_rows, scripts::members_rows, scripts::planned_operations_rows,
      scripts::probe_bounds_rows, scripts::queues_rows, scripts::restored_cluster_rows,
      scripts::stale_leaders_rows, scripts::tables_rows, scripts::transactions_rows,
      scripts::two_clusters_rows, scripts::upgrades_rows, scripts::watched_cluster_rows,
      scripts::whole_node_rows};
  // clang-format on
  std::multimap<std::ptrdiff_t, ScenarioRow> by_rank;
  for (const auto rows_of_subject : kSubjects) {
    for (ScenarioRow& row : rows_of_subject()) {
      const auto rank = std::ranges::find(kReleasedOrder, row.name) - std::begin(kReleasedOrder);
      by_rank.emplace(rank, std::move(row));
    }
  }
  ScenarioRows rows;
  for (auto& [rank, row] : by_rank) rows.push_back(std::move(row));
  return rows;
}

void run_row(ScenarioRow row, RunContext& context) {
  if (row.vary != nullptr) row.vary(context.choices, row);
  const auto is_off = [&row](Oracle oracle) {
    return std::ranges::count(row.without, oracle, &OracleOff::oracle) > 0;
  };
  row.options.has_model = !is_off(Oracle::model);
  row.options.model_sees_probes = !is_off(Oracle::model_of_probes);
  row.options.knows_all_orders = !row.script;
  PartWishes wishes = row.draws_parts ? wishes_of_storm() : PartWishes();
  wishes.odds = row.parts;
  wishes.deal = row.deal;
  StormDraft draft(context, row.options, wishes);
  draft.may_end_logs = is_off(Oracle::logs);
  if (is_off(Oracle::new_leaders)) draft.storm().claim().demand_own_entry({});
  if (row.draws_parts) draft.storm().limit_work();
  draft.run(row.script);
}

}  // namespace

const std::vector<Scenario>& all_scenarios() {
  static const std::vector<Scenario> scenarios = [] {
    std::vector<Scenario> all;
    for (const ScenarioRow& row : rows_in_order()) {
      all.push_back({row.name, row.promise, row.paths, std::bind_front(run_row, row)});
      if (row.draws_parts && row.deal == Deal::named_pair) all.back().deck = storm_deck;
    }
    all.push_back(repair_walk());
    // These two have no cluster.
    all.push_back(raft_walk());
    all.push_back(canary());
    return all;
  }();
  return scenarios;
}

const Scenario* find_scenario(std::string_view name) {
  const auto found = std::ranges::find(all_scenarios(), name, &Scenario::name);
  return found == all_scenarios().end() ? nullptr : &*found;
}

}  // namespace keelson::scenarios

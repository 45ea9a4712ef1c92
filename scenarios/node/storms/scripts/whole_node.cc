// Storms in which many features of the node meet.
#include "scenarios/node/storms/scripts/rows.h"

namespace keelson::scenarios::scripts {

using namespace std::chrono_literals;

namespace {

StormOptions never_calm(StormOptions options) {
  options.profile.may_be_calm = false;
  return options;
}

ScenarioRows rows_that_draw_parts() {
  // clang-format off
  return {
    {.name = "storm",
     .promise = "Whichever shape, workloads, faults, damage and operator a seed draws, the node "
                "keeps every promise that those do not weaken.",
     .paths = {"stale leader: it was replaced unawares", "outage: it began at any time",
               "outage: a group was away during shared work"},
     .options = small_storm(),
     .draws_parts = true},
    {.name = "upheavals",
     .promise = "The promises of `storm` hold when four upheavals meet, such as damage, a "
                "recovery, changes of members and wrong clocks, beside at most one workload.",
     .paths = {"oracles: a log was followed into a new epoch"},
     .options = never_calm(small_storm()),
     .draws_parts = true,
     .deal = Deal::upheavals},
    {.name = "one_workload",
     .promise = "Each workload keeps its promises under random faults, without any other part.",
     .paths = {"storm: a batch was held after its read"},
     .options = small_storm(),
     .parts = {{"step_faults", 400}},
     .draws_parts = true,
     .deal = Deal::one_workload},
  };
  // clang-format on
}

}  // namespace

ScenarioRows whole_node_rows() {
  // clang-format off
  ScenarioRows rows = {
    {.name = "swarm",
     .promise = "Every fault and every change of membership at once break no promise.",
     .paths = {"operator: leadership handed over", "operator: learner promoted"},
     .options = {.safety_span = 6s, .profile = whole_fault_model(), .operations = OperatorOptions{},
                 .joiners = 2, .shards = ShardOperatorOptions{}, .probe_interval = 60ms,
                 .s3_clients = 3}},
    {.name = "all_protocols",
     .promise = "When all protocols meet faults, moves, recoveries and restores, every job "
                "finishes, every copy of a fact agrees, and only the writes that the operator gave "
                "up are lost.",
     .paths = {"shape: placement", "shape: two cores", "kv: a shard has moved",
               "all protocols: an object was copied", "all protocols: objects expired",
               "all protocols: a transaction was read whole",
               "all protocols: an index and a stream agreed with their table",
               "all protocols: an item expired, and an index was filled",
               "all protocols: a topic's queues had all its messages",
               "all protocols: dead letters were redriven",
               "all protocols: the store failed a batch",
               "all protocols: a wiped machine started with the same flags",
               "all protocols: a machine joined", "all protocols: some groups were recovered",
               "all protocols: all groups were recovered",
               "all protocols: a whole backup was restored",
               "all protocols: no stray row was stored"},
     .options = small_storm(),
     .parts = {{"object_jobs"}, {"expiry_jobs"}, {"item_jobs"}, {"table_jobs"}, {"topic_jobs"},
               {"redrive_jobs"}, {"small_chunks"}, {"stored_rows"}, {"wiped_machine", 250},
               {"joining_machine", 250}, {"recovery", 550}, {"restore", 200},
               {"partial_restore", 250}, {"shard_moves", 500}, {"bulk", 100}, {"placement", 450},
               {"two_cores", 400}, {"failed_batches", 650}}},
    {.name = "tours",
     .promise = "Through any node, each operation of the services answers as documented, and a "
                "refused request changes nothing.",
     .paths = {"tours: a whole tour was checked in a storm", "tours: a repeated step was checked",
               "tours: a write had an unknown outcome", "tours: a malformed write was refused"},
     .options = small_storm(),
     .parts = {{"tours"}, {"keys", 500}, {"small_chunks", 500}}},
    {.name = "requests",
     .promise = "Through any node, every drawn request gets the answer that a model predicts, and "
                "a write of unknown outcome takes effect wholly or not at all.",
     .paths = {"requests: a write had an unknown outcome",
               "requests: a read was checked against both outcomes of a write"},
     .options = small_storm(),
     .parts = {{"requests"}, {"keys", 700}, {"small_chunks", 500}, {"failed_batches", 300}}},
    {.name = "crowds",
     .promise = "Large requests and bursts are all served, slow clients delay only themselves, and "
                "no node works for long between two turns of Raft.",
     .paths = {"crowds: a request waited for memory", "crowds: bytes waited on the disk",
               "transport: call waited for its turn"},
     .options = small_storm(),
     .parts = {{"crowds"}}},
    {.name = "admin",
     .promise = "What operators write through any node acts once and on the rightful leader, is in "
                "the audit once, and is refused as soon as their session or role is over.",
     .paths = {"admin: a write was forwarded and carried out",
               "admin: a write was known by its token", "admin: a write of unknown outcome",
               "admin: a record outlived the node that was asked",
               "admin: an ended session was refused",
               "admin: a role that was taken away was refused",
               "admin: a node still granted what the leader refused",
               "admin: a forged write was refused"},
     .options = beside_workload({.profile = {.strike_leaders_per_thousand = 300}}),
     .parts = {{"admin"}}},
  };
  // clang-format on
  for (ScenarioRow& row : rows_that_draw_parts()) rows.push_back(std::move(row));
  return rows;
}

}  // namespace keelson::scenarios::scripts

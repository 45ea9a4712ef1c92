// Transactions over several groups, and shards that move meanwhile.
#include "scenarios/node/storms/scripts/rows.h"

namespace keelson::scenarios::scripts {

using namespace std::chrono_literals;

namespace {

// One run in five moves hundreds of rows instead, which a copy needs several commands for.
void sometimes_move_bulk(sim::Choices& choices, ScenarioRow& row) {
  if (!choices.stream("shards/bulk").chance(200'000)) return;
  row.options = beside_workload({.groups = 3, .profile = row.options.profile});
  row.options.nodes = 0;
  row.options.shards = {.interval = 100ms, .splits_per_thousand = 100};
  row.parts = {{"bulk"}};
}

}  // namespace

ScenarioRows transactions_rows() {
  using enum FaultKind;
  const StormOptions beside_transactions{.groups = 3,
                                         .profile = {.leader_aim_per_thousand = 600},
                                         .probes = false,
                                         .s3_clients = 1,
                                         .s3_interval = 150ms};
  // clang-format off
  return {
    // Buckets with many objects, and lists that are scanned, are cut into pieces that change their
    // groups.
    {.name = "split_under_load",
     .promise = "Shards that are split and moved while they are written to and read lose nothing "
                "and answer with nothing old.",
     .paths = {"shards: split", "shards: began to move", "kv: a shard has moved",
               "kv: a batch over several groups", "kv: a read over several groups",
               "kv: a key changed while its shard was copied",
               "kv: a batch came after its shard had moved", "kv: a mirror decided a condition",
               "kv: a mirror was read"},
     .options = {.groups = 2, .safety_span = 5s, .profile = {.leader_aim_per_thousand = 600},
                 .shards = ShardOperatorOptions{.interval = 120ms, .splits_per_thousand = 500},
                 .probes = false, .s3_clients = 4, .s3_interval = 30ms, .s3_keys_a_bucket = 8},
     .parts = {{"appends"}},
     .vary = sometimes_move_bulk},
    {.name = "move_range",
     .promise = "Transactions are serializable while the shards of their keys move from group to "
                "group, whichever node crashes.",
     .paths = {"kv: a shard has moved", "kv: a move waited for a transaction",
               "kv: a transaction came after a shard had moved", "cycle: the ring was permuted",
               "bulk: rows changed while their shard moved"},
     .options = {.groups = 3, .safety_span = 5s, .profile = {.leader_aim_per_thousand = 600},
                 .shards = ShardOperatorOptions{.interval = 150ms, .splits_per_thousand = 200},
                 .probes = false},
     .parts = {{"cycle"}},
     .vary = sometimes_move_bulk},
    {.name = "cross_group_cycle",
     .promise = "Transactions over several groups are serializable, happen wholly or not at all, "
                "and leave no lock behind, whichever node crashes.",
     .paths = {"cycle: the ring was permuted", "entries: a commit was checked",
               "cycle: the ring was read beside those who permute it",
               "cycle: a transaction of unknown outcome",
               "kv: a lock was resolved by somebody else", "kv: a transaction was rolled forward",
               "kv: an expired transaction was rolled back"},
     .options = beside_transactions,
     .parts = {{"cycle"}}},
    {.name = "list_append",
     .promise = "Of transactions that read and append to lists of several groups, what each has "
                "read has an explanation by some serial order, and writers keep to real time.",
     .paths = {"list append: over several groups", "list append: an unknown outcome",
               "list append: what was unknown was seen",
               "kv: a lock was resolved by somebody else"},
     .options = beside_transactions,
     .parts = {{"appends"}}},
    // A coordinator waits for its answers while others roll its transaction back and forget it.
    // Silence of four seconds ends a connection, and with it what was held back.
    {.name = "late_messages",
     .promise = "A request that arrives when its transaction was long rolled back changes nothing, "
                "though its coordinator still waits.",
     .paths = {"list append: over several groups", "kv: prepared after the decision",
               "kv: an expired transaction was rolled back"},
     .options = {.nodes = 3, .groups = 3, .safety_span = 8s,
                 .profile = only(
                     {{hold_and_release, 1000}, {pause, 300}},
                     {.hold_most = 4s, .leader_aim_per_thousand = 300}),
                 .probes = false, .s3_clients = 1, .s3_interval = 150ms,
                 .transaction_clients = {.patience = 6s}},
     .parts = {{"appends"}}},
  };
  // clang-format on
}

}  // namespace keelson::scenarios::scripts

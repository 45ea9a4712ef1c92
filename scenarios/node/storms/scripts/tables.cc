// DynamoDB's items, transactions, indexes and streams.
#include "scenarios/node/storms/scripts/rows.h"

namespace keelson::scenarios::scripts {

using namespace std::chrono_literals;

namespace {

constexpr const char* kRepeatedItem =
    "dynamodb: a request of unknown outcome was answered through another node";

}  // namespace

ScenarioRows tables_rows() {
  // clang-format off
  return {
    {.name = "dynamodb_item",
     .promise = "Items are linearizable with their conditions, and each step of a counter counts "
                "once, however often it is asked for.",
     .paths = {"dynamodb: a condition was refused", kRepeatedItem},
     .options = beside_workload(),
     .parts = {{"dynamodb_item"}}},
    {.name = "dynamodb_bank",
     .promise = "Transactions over tables and groups are serializable, and a token that is sent "
                "again through other nodes acts once.",
     .paths = {"dynamodb: a transaction over several tables was committed",
               "dynamodb: a transaction was cancelled by a condition",
               "dynamodb: all accounts were read at one moment", kRepeatedItem},
     .options = beside_workload({.groups = 3}),
     .parts = {{"dynamodb_bank"}}},
    {.name = "dynamodb_append",
     .promise = "Transactions that append to lists in several groups and read others are "
                "serializable, even when a token is retried at another node.",
     .paths = {"dynamodb: a transaction appended to lists and read others",
               "dynamodb: a list had changed since it was read",
               "dynamodb: a token was known again at another node", kRepeatedItem},
     .options = beside_workload({.groups = 3}),
     .parts = {{"dynamodb_append"}}},
    {.name = "dynamodb_index",
     .promise = "An index has what its table has, though it was filled while items changed.",
     .paths = {"dynamodb: an index was added", "dynamodb: an index was dropped",
               "dynamodb: an index was compared with its table"},
     .options = beside_workload({.groups = 3}),
     .parts = {{"dynamodb_index"}}},
    {.name = "dynamodb_expiry",
     .promise = "An item that is given more time before it was removed stays, one that has expired "
                "goes; and a batch with an invalid entry writes nothing.",
     .paths = {"dynamodb: a lease was renewed after it had ended",
               "dynamodb: an item had expired and was removed",
               "dynamodb: a batch with an invalid entry was refused",
               "dynamodb: a client's leases were queried", kRepeatedItem},
     .options = beside_workload(),
     .parts = {{"dynamodb_expiry"}}},
    {.name = "streams",
     .promise = "Every reader of a table's stream gets each committed change once, in order and "
                "without delay, or is told that it was trimmed after 24 hours.",
     .paths = {"streams: a transaction was read", "streams: an expiry was read",
               "streams: a reader resumed from its last number",
               "streams: a closed shard was read to its end", "streams: one was enabled again",
               "streams: an iterator expired", "streams: a reader was told of trimmed records",
               kRepeatedItem},
     .options = beside_workload({
                                    .groups = 3, .profile = {.bad_clocks_per_thousand = 800},
                                    .shards = ShardOperatorOptions(), .shards_per_thousand = 500},
                                400ms),
     .parts = {{"streams"}, {"passing_days"}}},
  };
  // clang-format on
}

}  // namespace keelson::scenarios::scripts

#include "scenarios/node/storms/dynamodb_storms.h"

#include "scenarios/node/storms/parts/draft.h"

namespace keelson::scenarios {

namespace {

std::function<void(RunContext&)> table_preset(std::string_view part, std::size_t groups) {
  return [=](RunContext& context) { run_preset(context, beside_workload(groups), {{part}}); };
}

void streams(RunContext& context) {
  StormOptions options = beside_workload(3);
  options.shards = ShardOperatorOptions();
  options.shards_per_thousand = 500;
  options.s3_interval = std::chrono::milliseconds(400);
  options.profile.bad_clocks_per_thousand = 800;
  run_preset(context, options, {{"streams"}, {"passing_days"}});
}

}  // namespace

std::vector<Scenario> dynamodb_storms() {
  constexpr const char* kRepeated =
      "dynamodb: a request of unknown outcome was answered through another node";
  return {
      {.name = "dynamodb_item",
       .promise = "Items are linearizable with their conditions, and each step of a counter counts "
                  "once, however often it is asked for.",
       .must_reach = {"dynamodb: a condition was refused", kRepeated},
       .run = table_preset("dynamodb_item", 0)},
      {.name = "dynamodb_bank",
       .promise = "Transactions over tables and groups are serializable, and a token that is sent "
                  "again through other nodes acts once.",
       .must_reach = {"dynamodb: a transaction over several tables was committed",
                      "dynamodb: a transaction was cancelled by a condition",
                      "dynamodb: all accounts were read at one moment", kRepeated},
       .run = table_preset("dynamodb_bank", 3)},
      {.name = "dynamodb_append",
       .promise = "Transactions that append to lists in several groups and read others are "
                  "serializable, even when a token is retried at another node.",
       .must_reach = {"dynamodb: a transaction appended to lists and read others",
                      "dynamodb: a list had changed since it was read",
                      "dynamodb: a token was known again at another node", kRepeated},
       .run = table_preset("dynamodb_append", 3)},
      {.name = "dynamodb_index",
       .promise = "An index has what its table has, though it was filled while items changed.",
       .must_reach = {"dynamodb: an index was added", "dynamodb: an index was dropped",
                      "dynamodb: an index was compared with its table"},
       .run = table_preset("dynamodb_index", 3)},
      {.name = "dynamodb_expiry",
       .promise = "An item that is given more time before it was removed stays, one that has "
                  "expired goes; and a batch with an invalid entry writes nothing.",
       .must_reach = {"dynamodb: a lease was renewed after it had ended",
                      "dynamodb: an item had expired and was removed",
                      "dynamodb: a batch with an invalid entry was refused",
                      "dynamodb: a client's leases were queried", kRepeated},
       .run = table_preset("dynamodb_expiry", 0)},
      {.name = "streams",
       .promise = "Every reader of a table's stream gets each committed change once, in order and "
                  "without delay, or is told that it was trimmed after 24 hours.",
       .must_reach = {"streams: a transaction was read", "streams: an expiry was read",
                      "streams: a reader resumed from its last number",
                      "streams: a closed shard was read to its end",
                      "streams: one was enabled again", "streams: an iterator expired",
                      "streams: a reader was told of trimmed records", kRepeated},
       .run = streams},
  };
}

}  // namespace keelson::scenarios

#include "scenarios/node/storms/event_storm.h"

#include "scenarios/node/storms/parts/draft.h"

namespace keelson::scenarios {

namespace {

void run_s3_events(RunContext& context) {
  StormOptions options = beside_workload();
  options.shards = {.splits_per_thousand = 400};
  options.shards_per_thousand = 700;
  run_preset(context, options, {{"s3_events"}});
}

}  // namespace

Scenario event_storm() {
  return {.name = "s3_events",
          .promise =
              "Each change of an object becomes one message for each rule that matches, and "
              "sequencers give the order of a key's changes.",
          .must_reach = {"s3 events: a put of unknown outcome had an event",
                         "s3 events: a put of unknown outcome had none",
                         "s3 events: a conditional put was refused",
                         "s3 events: deleting nothing had no event",
                         "s3 events: one change reached two queues",
                         "s3 events: the rules were replaced", "kv: a shard has moved",
                         "kv: a batch over several groups"},
          .run = run_s3_events};
}

}  // namespace keelson::scenarios

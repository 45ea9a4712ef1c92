#include "scenarios/node/storms/event_storm.h"

#include "core/raft/protocol_version.h"
#include "core/s3/store/outbox.h"
#include "scenarios/node/storms/staged_storm.h"
#include "scenarios/node/workloads/s3_events_workload.h"

namespace keelson::scenarios {

namespace {

void run_s3_events(RunContext& context) {
  // The splits part objects from their outboxes, and one outbox from the other.
  ShardOperatorOptions shards{.splits_per_thousand = 400};
  for (const char* const bucket : S3EventsWorkload::kBuckets) {
    shards.keys.push_back(api::s3::object_record_key(bucket, S3EventsWorkload::kKeys[1]));
    const api::s3::Outbox outbox{bucket, {.name = S3EventsWorkload::kQueues[1]}};
    shards.keys.push_back(outbox.rows().from);
  }
  const auto make_workload = [&](Storm& storm) {
    // Rules are refused while a node is older.
    for (std::size_t node = 1; node <= storm.cluster().size(); ++node) {
      storm.cluster().set_protocol_version(node, raft::kProtocolVersionMax);
    }
    return S3EventsWorkload(context.world, context.report);
  };
  run_staged_storm(context,
                   {.storm = {.nodes = 3,
                              .shards = std::move(shards),
                              .shards_per_thousand = 700,
                              .probes = false,
                              .s3_clients = 1,
                              .s3_interval = std::chrono::milliseconds(200)},
                    .protocol = "s3",
                    .no_set_up = "a healthy cluster took no notification rules",
                    .no_end = "the queues of events were not emptied"},
                   make_workload);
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

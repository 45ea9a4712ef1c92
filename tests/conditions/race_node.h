// The services and background jobs of a node, without a network, over a map that two nodes share.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "core/dynamodb/dynamodb_adapter.h"
#include "core/dynamodb/jobs/janitor.h"
#include "core/events/destinations.h"
#include "core/s3/jobs/expirer.h"
#include "core/s3/jobs/janitor.h"
#include "core/s3/s3_adapter.h"
#include "core/sns/sns_service.h"
#include "core/sqs/jobs/janitor.h"
#include "scenarios/node/cluster/batch_holds.h"
#include "tests/core/sqs/sqs_fixture.h"

namespace keelson::races {

struct RaceWorld {
  RaceWorld(StackPool& stacks, scenarios::ConditionTrial& its_trial)
      : scheduler(clock, stacks), trial(its_trial) {
    clock.advance_to(Instant{1'700'000'000'123'000'000});
  }

  ManualClock clock;
  Scheduler scheduler;
  scenarios::ConditionTrial& trial;
  api::CountingChance chance;
  api::sqs::TimedStore store{clock};
  api::FakeLeadership leadership;
  // The upload ids, version ids and handles that answers have given, for "$1" to "$9" in requests.
  std::vector<std::string> ids;
  std::map<Bytes, kv::VersionedValue> remembered;  // The step `roll_back` goes back to these rows.
};

// One node's access to the shared store. It hears of no writes, so its caches go stale.
class NodeStore : public kv::Store {
 public:
  explicit NodeStore(RaceWorld& world) : world_(world) {}

  Result<kv::BatchOutcome> execute(kv::Batch batch, Deadline deadline) override {
    TRY(begin_call());
    if (before_write) before_write();
    return world_.trial.run(std::move(batch), [&](kv::Batch rest) {
      return world_.store.execute(std::move(rest), deadline);
    });
  }
  Result<std::vector<std::optional<kv::VersionedValue>>> get(std::vector<Bytes> keys,
                                                             Deadline deadline) override {
    TRY(begin_call());
    return world_.store.get(std::move(keys), deadline);
  }
  Result<kv::ScanReply> scan(kv::ScanRequest request, Deadline deadline) override {
    TRY(begin_call());
    return world_.store.scan(std::move(request), deadline);
  }
  kv::Timestamp now() override { return world_.store.now(); }
  void set_write_listener(kv::WriteListener* /*listener*/) override {}
  bool hears_of(BytesView /*key*/) const override { return false; }

  std::function<void()> before_call;   // May suspend.
  std::function<void()> before_write;  // May suspend.
  bool is_held = false;                // A call waits for the intruder.

 private:
  // Without one of its conditions, a retry loop may never end.
  Result<void> begin_call() {
    if (++calls_ > 5000) return Error{ErrorCode::unavailable, "too many calls"};
    if (before_call) before_call();
    return {};
  }

  RaceWorld& world_;
  std::size_t calls_ = 0;
};

struct RaceNode {
  explicit RaceNode(RaceWorld& its_world) : world(its_world) {
    s3.send_events_to(destinations);
    sqs.serve_topics(topics);
  }

  Deadline deadline() const { return Deadline::in(world.clock, std::chrono::seconds(30)); }

  static api::s3::Options small_chunks() {
    return {.chunk_bytes = 8, .inline_bytes_max = 4, .part_bytes_min = 1};
  }

  RaceWorld& world;
  NodeStore store{world};
  api::Metrics metrics;
  api::S3Adapter s3{world.clock, world.scheduler, world.chance, store, nullptr, small_chunks()};
  api::s3::Janitor s3_janitor{s3.context(), world.leadership, {}};
  api::s3::Expirer expirer{s3.context(), world.leadership, {}};
  api::DynamoDbAdapter dynamodb{world.clock, world.scheduler, world.chance, store, nullptr, {}};
  api::dynamodb::Janitor dynamodb_janitor{dynamodb.context(), world.leadership};
  api::sns::SnsService topics;
  api::SqsAdapter sqs{world.clock, world.scheduler, world.chance, store, nullptr, metrics, {}};
  api::sqs::Janitor sqs_janitor{sqs.context(), world.leadership, &topics};
  api::events::Destinations destinations{sqs.context()};
};

}  // namespace keelson::races

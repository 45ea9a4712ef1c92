#include "scenarios/aws/promises/aws_promises.h"

#include <memory>

#include "scenarios/aws/simulated_aws.h"
#include "scenarios/node/cluster/cluster.h"
#include "scenarios/node/workloads/dynamodb_workload.h"
#include "scenarios/node/workloads/s3_full_workload.h"
#include "scenarios/node/workloads/sqs_workload.h"
#include "scenarios/node/workloads/topics_workload.h"

namespace keelson::scenarios {

namespace {

using namespace std::chrono_literals;

enum class Clients : std::uint8_t { bucket, items, bank, lists, fifo_queue, topics };
constexpr Clients kClients[] = {Clients::bucket, Clients::items,      Clients::bank,
                                Clients::lists,  Clients::fifo_queue, Clients::topics};

// Returns the faults that the oracles would object to, because the node promises more than AWS.
std::vector<std::string> faults_beyond(Clients clients) {
  switch (clients) {
    case Clients::bucket:  // Pages are full, and DeleteObjects is atomic.
      return {"short_page", "partial_batch"};
    case Clients::lists:  // Only a condition cancels a transaction.
      return {"conflict"};
    case Clients::fifo_queue:  // A valid entry of a batch succeeds.
      return {"partial_batch"};
    case Clients::topics:  // A standard topic delivers once.
      return {"duplicate"};
    default:
      return {};
  }
}

class LogClockObserver : public raft::RaftObserver {
 public:
  void on_applied(GroupId group, const raft::Entry& entry) override {
    clock.on_applied(group, entry);
  }
  void on_installed(GroupId, const raft::StateLabel&) override {}
  void on_state_changed(GroupId) override {}

  LogClock clock;
};

std::unique_ptr<Workload> make_workload(Clients clients, RunContext& context, LogClock& clock) {
  sim::World& world = context.world;
  const StagedOptions options{.nodes = 1};
  switch (clients) {
    case Clients::bucket:
      return std::make_unique<S3FullWorkload>(world, S3FullOptions{.nodes = 1}, context.report);
    case Clients::items:
      return std::make_unique<DynamoDbItemWorkload>(world, options, context.report);
    case Clients::bank:
      return std::make_unique<DynamoDbBankWorkload>(world, options, context.report);
    case Clients::lists:
      return std::make_unique<DynamoDbAppendWorkload>(world, options, context.report);
    case Clients::fifo_queue:
      return std::make_unique<SqsWorkload>(world, SqsKind::fifo, clock, context.report);
    case Clients::topics:
      break;
  }
  return std::make_unique<TopicsWorkload>(world, context.report);
}

void run_workload(RunContext& context, Workload& workload, SimulatedAws& aws, bool& is_calm) {
  workload.start();
  if (!context.demand("set-up", "the workload was not set up", 10s,
                      [&] { return workload.is_set_up(); })) {
    return;
  }
  is_calm = false;
  if (!context.run_for(6s)) return;
  is_calm = true;
  workload.stop();
  aws.settle();
  workload.settle();
  const auto has_ended = [&] { return workload.is_settled() && workload.has_stopped(); };
  if (context.demand("last look", "the workload did not end", 60s, has_ended)) workload.check();
}

void run_aws_promises(RunContext& context, std::set<std::string>& names) {
  const Clients clients = sim::pick(context.choices.stream("aws_promises/workload"), kClients);
  bool is_calm = true;
  LogClockObserver observer;
  // The workloads look for a node called n1, and expect that a retry of a write acts once.
  SimulatedAwsOptions options{
      .machine = "n1",
      .faults = aws_faults::all_fault_names(),
      .is_calm = [&is_calm] { return is_calm; },
      .layer = {.nodes = {}, .longest_delay = 2s, .keeps_invocation_ids = true},
      .ports = {kS3Port, kDynamodbPort, kSqsPort},
      .s3_part_bytes_min = S3FullOptions().part_bytes_min,
      .observer = &observer};
  for (const std::string& fault : faults_beyond(clients)) std::erase(options.faults, fault);
  SimulatedAws aws(context, std::move(options), names);
  if (context.report.failed()) return;
  const std::unique_ptr<Workload> workload = make_workload(clients, context, observer.clock);
  run_workload(context, *workload, aws, is_calm);
  stop_machines(context.world);
}

}  // namespace

Scenario aws_promises() {
  return {.name = "aws_promises",
          .promise =
              "Under the faults of the simulated AWS, S3 and consistent reads are "
              "linearizable, transactions are serializable, a token acts once, and a FIFO "
              "group keeps its order.",
          .must_reach = {"aws: PutObject met late", "aws: CopyObject met error_in_200",
                         "aws: TransactWriteItems met unconfirmed",
                         "aws: ReceiveMessage met unconfirmed"},
          .run = [names = std::make_shared<std::set<std::string>>()](RunContext& context) {
            run_aws_promises(context, *names);
          }};
}

}  // namespace keelson::scenarios

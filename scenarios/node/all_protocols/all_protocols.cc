// Clients of S3, DynamoDB, SQS and SNS work throughout (routines.h), on a cluster of a drawn shape:
//
//   1. Faults strike, shards move, a machine may be wiped, and one may join.
//   2. The operator may recover lost groups, or restore a backup (disaster.h).
//   3. Faults strike again, while the node repairs what the loss has left.
//   4. The cluster is healed. Each client audits its data and deletes it, and the rows on the disks
//      must show that every job has finished (oracles/stored_rows.h).
#include "scenarios/node/all_protocols/all_protocols.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/kv/spread.h"
#include "core/s3/store/bucket_keys.h"
#include "scenarios/faults/nemesis.h"
#include "scenarios/node/all_protocols/disaster.h"
#include "scenarios/node/all_protocols/routines.h"
#include "scenarios/node/cluster/batch_holds.h"
#include "scenarios/node/cluster/condition_trial.h"
#include "scenarios/node/model/model_check.h"
#include "scenarios/node/oracles/stored_rows.h"
#include "scenarios/node/workloads/bulk_workload.h"
#include "scenarios/node/workloads/operator_calls.h"
#include "scenarios/node/workloads/shard_operator.h"
#include "scenarios/node/workloads/spread_groups.h"

namespace keelson::scenarios {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// What one run is like. The first value of each choice is the plainest.
struct Timeline {
  enum class Shape { three_machines, placement, two_cores };
  enum class Loss { none, recovery, restore, partial_restore };
  enum class Join { never, before_loss, after_loss };

  explicit Timeline(sim::ChoiceStream& chance)
      : shape(static_cast<Shape>(chance.choose_weighted({3, 5, 2}))),
        groups((is_placed() ? 3 : 1) + chance.choose(is_placed() ? 2 : 3)),
        loss(static_cast<Loss>(
            chance.choose_weighted({3, 6, 1, shape == Shape::placement ? 2U : 0U}))),
        join(static_cast<Join>(chance.choose_weighted({6, 1, 1}))),
        wipes(chance.chance(250'000)),
        moves_shards(chance.chance(500'000)),
        moves_during_loss(moves_shards && chance.chance(200'000)),
        has_bulk(moves_shards && chance.chance(200'000)),
        leaves_messages_to_expire(chance.chance(20'000)),
        failed_batches_per_million(pick<std::uint32_t>(chance, {0, 20'000, 80'000})) {}

  bool is_placed() const { return shape != Shape::three_machines; }
  std::size_t founders() const { return shape == Shape::placement ? 5 : 3; }

  Shape shape;
  std::size_t groups;
  Loss loss;
  Join join;
  bool wipes;
  bool moves_shards;
  bool moves_during_loss;
  bool has_bulk;
  bool leaves_messages_to_expire;  // It is rare, because the sweep comes only once a minute.
  std::uint32_t failed_batches_per_million;
};

class AllProtocols {
 public:
  explicit AllProtocols(RunContext& context)
      : context_(context),
        chance_(context.choices.stream("all_protocols/timeline")),
        timeline_(chance_),
        config_(draw_config()),
        logs_(context, config_),
        cluster_(context.world, config_, &logs_, timeline_.join == Timeline::Join::never ? 0 : 1),
        disaster_(context, cluster_, logs_, loss_, timeline_.founders()) {
    for (const auto make : {object_routine, expiry_routine, item_routine, table_routine,
                            topic_routine, redrive_routine}) {
      routines_.push_back(make({context.world, context.report, loss_, cluster_.size(),
                                timeline_.leaves_messages_to_expire}));
    }
    if (timeline_.has_bulk) bulk_.emplace(context.world, cluster_, context.report);
    cluster_.set_flags(std::bind_front(&AllProtocols::set_flags, this));
  }
  ~AllProtocols() { stop_machines(context_.world); }

  void run() {
    if (set_up() && rage_before_loss() && suffer_loss() && rage_after_loss() && audit()) {
      check_stored_rows();
    }
  }

 private:
  static constexpr Duration kBound = seconds(20);

  // --- the cluster ---

  NodeConfig draw_config() {
    NodeConfig config = scenario_config(timeline_.founders(), timeline_.groups);
    if (timeline_.shape == Timeline::Shape::two_cores) config.cores = 2;
    config.admin_token = kOperatorToken;
    config.bootstrap_wait = milliseconds(100);  // It also sets how soon a node dials its peers.
    if (chance_.chance(700'000)) config.lease = config.election_timeout * 9 / 10;
    config.log_bytes_max = pick<std::uint64_t>(chance_, {16 << 20, 16 << 10});
    config.balance_interval = milliseconds(pick<int>(chance_, {0, 1000}));
    config.request_timeout = seconds(1);
    config.s3_inline_bytes_max = 16;
    config.s3_chunk_bytes = 64;
    config.s3_collect_interval = milliseconds(500);
    config.s3_collect_grace = config.request_timeout;
    config.dynamodb_upkeep_interval = milliseconds(250);
    config.dynamodb_sweep_interval = seconds(1);
    const kv::BatchHook held =
        batch_hook(std::bind_front(&BatchHolds::maybe_hold, &holds_), context_.trial);
    config.batch_hook = [this, held](Scheduler& scheduler, kv::Batch batch, const auto& execute) {
      return maybe_fail([&] { return held(scheduler, std::move(batch), execute); });
    };
    return config;
  }

  // The store may fail any batch, before or after it has taken effect. Faults of machines seldom
  // hit the few batches of a job.
  Result<kv::BatchOutcome> maybe_fail(const std::function<Result<kv::BatchOutcome>()>& execute) {
    if (!nemesis_ || !failures_.chance(timeline_.failed_batches_per_million)) return execute();
    context_.report.reached("all protocols: the store failed a batch");
    if (failures_.choose(2) == 0) return Error{ErrorCode::unavailable, "a fault of the storm"};
    (void)execute();
    return Error{ErrorCode::timed_out, "a fault of the storm"};
  }

  // A machine keeps its flags when it is wiped. The joiner knows only one member's address.
  void set_flags(NodeConfig& config) const {
    config.cluster_id = cluster_id_;
    if (config.node_id.value <= timeline_.founders()) return;
    config.peers = {{config.node_id, config.peers.at(config.node_id)}};
    config.join = {Cluster::address(1, kRaftPort)};
    config.asks_for_admission = true;
    config.bootstrap = false;
  }

  void start_cluster() {
    cluster_.start();
    if (!has_joined_) for_joiner([](sim::Machine& node) { node.kill(); });
  }

  void for_joiner(const std::function<void(sim::Machine&)>& act) {
    for (std::size_t number = 1; number <= cluster_.size(); ++number) {
      if (!is_founder(number)) act(cluster_.machine(number));
    }
  }
  bool is_founder(std::size_t number) const {
    return machine_of(cluster_.id_of(number)).value <= timeline_.founders();
  }

  // --- the phases ---

  bool set_up() {
    start_cluster();
    if (timeline_.is_placed() && !spread_groups(context_, cluster_)) return false;
    for (const auto& routine : routines_) routine->start();
    if (bulk_) bulk_->start();
    return context_.demand("set-up", "a healthy cluster did not set up all clients", 3 * kBound,
                           [this] { return all_routines(&Routine::is_set_up); });
  }

  bool rage_before_loss() {
    const Duration span = milliseconds(timeline_.loss == Timeline::Loss::none ? 2000 : 1200);
    begin_faults(span);
    if (!context_.run_for(span / 2)) return false;
    if (timeline_.wipes) wipe_a_machine();
    if (timeline_.join == Timeline::Join::before_loss) join();
    if (!context_.run_for(span / 2)) return false;
    end_faults();
    if (timeline_.moves_during_loss || timeline_.loss == Timeline::Loss::none) return true;
    stop_moves();
    // The oracles know more about a loss without moves. One that goes on only makes them lenient.
    (void)context_.run_until([this] { return !logs_.shards().move(); },
                             context_.world.now() + seconds(2));
    return !context_.report.failed();
  }

  bool suffer_loss() {
    if (timeline_.loss == Timeline::Loss::none) return true;
    if (timeline_.loss == Timeline::Loss::recovery) return disaster_.lose_and_recover();
    const auto backup = disaster_.back_up(timeline_.loss == Timeline::Loss::partial_restore);
    stop_moves();
    cluster_id_ = "restored";
    if (!backup || !disaster_.restore(*backup, cluster_id_, timeline_.is_placed())) return false;
    start_cluster();
    return !timeline_.is_placed() || turn_placement_on(context_, cluster_);
  }

  bool rage_after_loss() {
    const Duration span = milliseconds(1200);
    const sim::TrueTime end = context_.world.now() + span;
    begin_faults(span);
    if (timeline_.join == Timeline::Join::after_loss) join();
    await_repair(end);
    context_.run_until(std::max(end, context_.world.now()));
    end_faults();
    stop_moves();
    if (!await_repair(context_.world.now() + kBound)) {
      context_.fail("unfinished", "the repair after a loss did not end");
    }
    return !context_.report.failed();
  }

  bool await_repair(sim::TrueTime limit) {
    while (loss_.phase() == DataLoss::Phase::recovered) {
      if (context_.world.now() >= limit || !context_.run_for(milliseconds(200))) return false;
      disaster_.look_at_repair();
    }
    return true;
  }

  bool audit() {
    for (const auto& routine : routines_) routine->finish();
    if (bulk_) bulk_->settle();
    // Each step of a routine has its own, shorter bound.
    const bool has_ended = context_.demand("audit", "the audits did not end", 10 * kBound, [this] {
      return all_routines(&Routine::has_finished) && (!bulk_ || bulk_->is_settled());
    });
    if (has_ended && bulk_) bulk_->check(loss_.among(keys_of("bulk")));
    if (has_joined_ && !context_.report.failed()) demand_admission();
    return !context_.report.failed();
  }

  bool all_routines(bool (Routine::*holds)() const) const {
    return std::ranges::all_of(routines_, [&](const auto& routine) { return (*routine.*holds)(); });
  }

  // --- faults and the operator ---

  // No fault damages a disk, because the operator's actions use up what a group can survive.
  void begin_faults(Duration span) {
    FaultProfile profile;
    for (const FaultKind kind :
         {FaultKind::full_disk, FaultKind::read_error, FaultKind::write_error,
          FaultKind::sync_error, FaultKind::rot, FaultKind::misdirected_write,
          FaultKind::misplaced_block, FaultKind::wiped_disk, FaultKind::freeze_clock,
          FaultKind::cut_clients}) {
      profile.set(kind, 0);
    }
    NemesisTargets targets{.nodes = {}, .cores = config_.cores};
    for (std::size_t number = 1; number <= cluster_.size(); ++number) {
      if (is_founder(number)) targets.nodes.push_back(&cluster_.machine(number));
    }
    targets.on_ended = [this, nodes = targets.nodes](std::size_t node, sim::EndReason reason,
                                                     const std::string& why) {
      const std::string& failure = cluster_.start_failure(nodes[node]->index());
      if (reason == sim::EndReason::fail_stopped || !failure.empty()) {
        context_.fail("node end", "ended itself",
                      fmt::format("{} ended itself: {}{}", nodes[node]->name(), why, failure));
      }
      return false;
    };
    FaultPlan plan = draw_fault_plan_in_time(context_.choices, targets.nodes.size(), span, profile);
    nemesis_.emplace(context_.world, std::move(targets), std::move(plan));
    nemesis_->start();
    if (chance_.chance(300'000)) holds_.start();
    if (timeline_.moves_shards) start_moves();
  }

  // A node that was told to stop needs the nemesis to start it again.
  void end_faults() {
    holds_.stop();
    nemesis_->heal_everything();
    const auto are_up = [this] {
      for (std::size_t number = 1; number <= cluster_.size(); ++number) {
        Node* const node = cluster_.node(number);
        if (is_founder(number) && (node == nullptr || node->coordinator().is_draining())) {
          return false;
        }
      }
      return true;
    };
    (void)context_.demand("start", "after faults ended, a node did not start", kBound, are_up);
    nemesis_.reset();
  }

  void start_moves() {
    ShardOperatorOptions options{.interval = milliseconds(250), .groups = timeline_.groups};
    for (const char* const name : {"s3", "sqs", "dynamodb"})
      options.keys.push_back(kv::spread(name));
    for (const char* const queue : kRoutineQueues) options.keys.push_back(kv::spread(queue));
    for (const char* const bucket : kRoutineBuckets) {
      options.keys.push_back(api::s3::object_record_prefix(bucket));
    }
    if (bulk_) options.keys.resize(2 * options.keys.size(), BulkWorkload::first_key());
    stop_moves();
    shard_operators_.push_back(
        std::make_unique<ShardOperator>(context_.world, cluster_, options, context_.report));
    shard_operators_.back()->start();
  }
  void stop_moves() {
    if (!shard_operators_.empty()) shard_operators_.back()->stop();
  }

  void wipe_a_machine() {
    const std::size_t machine = chance_.choose(timeline_.founders());
    for (std::size_t core = 0; core < config_.cores; ++core) {
      nemesis_->lose_disk(core * timeline_.founders() + machine);
    }
    context_.report.reached("all protocols: a wiped machine started with the same flags");
  }

  void join() {
    has_joined_ = true;
    for_joiner([](sim::Machine& node) { node.restart(); });
  }

  void demand_admission() {
    const NodeId joiner(timeline_.founders() + 1);
    const auto is_member = [joiner](Node& node, Deadline) {
      return node.raft().core(GroupId(0)).committed_configuration().find(joiner) != nullptr;
    };
    if (achieve_in_node(context_, cluster_, 1, "a machine did not join", is_member)) {
      context_.report.reached("all protocols: a machine joined");
    }
  }

  // --- at rest ---

  // Time leaps, so that decisions, old versions and old messages are due for removal at once.
  void check_stored_rows() {
    stored_.forgotten_before = logs_.latest_stamp();
    for (const auto& machine : context_.world.machines()) machine->clock().step_wall(1'800'000);
    const Duration sweep = seconds(timeline_.leaves_messages_to_expire ? 60 : 0);
    const sim::TrueTime limit = context_.world.now() + kBound + sweep;
    std::optional<StrayRow> stray;
    do {
      if (!context_.run_for(milliseconds(500)) || !read_stored_rows()) return;
      stray = find_stray_row(stored_);
    } while (stray && context_.world.now() < limit);
    if (!stray) return context_.report.reached("all protocols: no stray row was stored");
    context_.fail("stored rows", stray->kind,
                  fmt::format("{} in a cluster at rest: {}", stray->kind, stray->where));
  }

  bool read_stored_rows() {
    // A restored cluster's planner may have created groups.
    std::size_t groups = timeline_.groups;
    for (GroupId group(0); group.value < groups; group = group.next()) {
      const auto read = [this, group, &groups](Node& node, Deadline) {
        if (!node.raft().has_group(group) || !node.coordinator().client().leads(group))
          return false;
        groups = std::max(groups, node.raft().groups().size());
        auto rows = node.state().scan(group, {}, {}, SIZE_MAX);
        if (!rows) return false;
        stored_.groups[group] = *std::move(rows);
        stored_.cluster = node.cluster();
        return true;
      };
      if (!achieve_in_node(context_, cluster_, 0, "a group had no leader", read)) return false;
    }
    return true;
  }

  RunContext& context_;
  sim::ChoiceStream& chance_;
  sim::ChoiceStream& failures_ = context_.choices.stream("all_protocols/failed batches");
  const Timeline timeline_;
  BatchHolds holds_{context_.world};
  const NodeConfig config_;
  std::string cluster_id_ = config_.cluster_id;
  LogWatch logs_;
  DataLoss loss_;
  Cluster cluster_;
  ModelCheck model_{context_, cluster_};
  Disaster disaster_;
  std::vector<std::unique_ptr<Routine>> routines_;
  std::optional<BulkWorkload> bulk_;
  std::vector<std::unique_ptr<ShardOperator>> shard_operators_;  // Their timers outlive stop().
  std::optional<Nemesis> nemesis_;                               // Is set while faults strike.
  bool has_joined_ = false;
  StoredRows stored_;
};

}  // namespace

Scenario all_protocols() {
  return {
      .name = "all_protocols",
      .promise =
          "When all protocols meet faults, moves, recoveries and restores, every job "
          "finishes, every copy of a fact agrees, and only the writes that the operator "
          "gave up are lost.",
      .must_reach = {"shape: placement", "shape: two cores", "kv: a shard has moved",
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
      .run = [](RunContext& context) { AllProtocols(context).run(); }};
}

}  // namespace keelson::scenarios

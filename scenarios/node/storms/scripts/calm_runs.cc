// The scripts without faults, in which a request costs least.
// Tested by tests/scenarios/script_test.cc.
#include <fmt/format.h>

#include <algorithm>

#include "core/recovery/recovery.h"
#include "core/recovery/repairs.h"
#include "scenarios/node/cluster/drawn_knobs.h"
#include "scenarios/node/requests/client.h"
#include "scenarios/node/requests/loss_audit.h"
#include "scenarios/node/storms/scripts/kept_data.h"
#include "scenarios/node/storms/scripts/rows.h"
#include "scenarios/node/tours/tour_workload.h"
#include "sim/disk/sim_disk.h"

namespace keelson::scenarios::scripts {

using namespace std::chrono_literals;

namespace {

constexpr const char* kCalmToken = "the-admin-token-of-calm-runs";
constexpr const char* kCalmClient = "a client without faults did not finish";
constexpr Duration kCalmBound = 5min;
constexpr GroupId kKeptGroup(0);
constexpr GroupId kLostGroup(1);
// In a run with a loss, the first two lead those groups. The third has the copy that survives.
constexpr NodeId kKeptNode(1);
constexpr NodeId kLostNode(2);
constexpr NodeId kCopyNode(3);

TourOptions calm_options(std::size_t nodes, bool has_keys) {
  TourOptions options{.nodes = nodes,
                      .admin_token = kCalmToken,
                      .shared_port = kSharedPort,
                      .has_small_parts = true,
                      .is_calm = true};
  if (has_keys) options.root = {"root", "the secret of root"};
  return options;
}

void configure(NodeConfig& config, const TourOptions& options) {
  config.credentials = {};
  if (options.root) config.credentials.add(options.root->access_key, options.root->secret_key);
  config.admin_token = options.admin_token;
  config.shared_listen = Cluster::address(config.node_id.value, kSharedPort);
}

// Each setting that differs between the two starts has tours for both of its values.
void configure_for_tours(NodeConfig& config, const TourOptions& options) {
  configure(config, options);
  config.allowed_origins = {"https://app.example", "http://devbox:4566"};
  config.metrics_listen = Cluster::address(config.node_id.value, kMetricsPort);
  if (options.root) {
    config.admin_keys.operators["reader"] = {"secret", AdminRole::read_only};
    config.admin_keys.session_key = Bytes(64, 'k');
    config.trusted_proxies = {config.node_id == NodeId(1) ? "10.0.0.0/31" : "10.0.0.2/31"};
  }
  config.encrypted_at_rest = !options.root;
  if (!options.root) config.admin_token = {};
  if (options.root) config.cluster_id = "with-keys";
}

NodeConfig draw_calm_config(sim::ChoiceStream& chance, std::size_t nodes) {
  NodeConfig config = scenario_config(nodes, chance.chance(250'000) ? 2 : 1);
  config.admin_token = kCalmToken;
  config.s3_part_bytes_min = 32;
  config.s3_domains = {requests::kBucketDomain};
  config.s3_collect_interval = config.dynamodb_upkeep_interval = config.dynamodb_sweep_interval =
      requests::kJobInterval;
  config.s3_collect_grace = config.request_timeout;
  if (chance.chance(700'000)) {
    config.s3_inline_bytes_max = 16;
    config.s3_chunk_bytes = 64;
  }
  return config;
}

void await_service(BuiltInScript& s, const TourOptions& options) {
  s.run_client(kCalmClient, kCalmBound, [&](Env& env) {
    tours::TourClient probe(s.world(), s.report(), options, env, s.client_machine(),
                            requests::kNever);
    for (const NodeId node : s.nodes()) {
      while (!probe.serves(s.number_of(node), requests::kJobInterval))
        env.scheduler.sleep_for(requests::kJobInterval);
    }
    env.scheduler.sleep_for(2s);
  });
}

// The client and the operator take turns, so no request meets a fault.
class CalmRequests {
 public:
  explicit CalmRequests(BuiltInScript& s) : s_(s) {}

  void run() {
    s_.options().own_cluster = draw_config();
    s_.options().keeps_writes = course_ != Course::loss;
    if (s_.stream("requests/knobs").chance(400'000)) knobs_.emplace(s_.context(), true);
    s_.set_flags([this](NodeConfig& config) {
      configure(config, options_);
      if (config.node_id == NodeId(2)) obey_hold(config.batch_hook);
      if (do_jobs_lag_) obey_job_holds(config.node_id.value, config.batch_hook);
    });
    sim::Machine& machine = s_.client_machine("drawn");
    // Only a leap may pass midnight.
    const std::int64_t excess_ms = machine.clock().wall_ms() % (requests::kLeap * 1000);
    for (const auto& each : s_.world().machines()) each->clock().step_wall(-excess_ms);
    s_.start();
    await_service(s_, options_);
    if (course_ == Course::loss) separate_groups();
    end_ = s_.now() + kSpanMax;
    machine.start([this](Env& env) { work(env); });
    if (course_ == Course::loss) lose_writes();
    for (int turn = 0; course_ != Course::loss && turn < 10 && s_.now() < end_; ++turn) {
      take_steps(50);
      if (course_ != Course::maintenance || s_.now() >= end_) continue;
      if (client_->has_writes_to_repeat()) move_newest_row();
      maintain();
    }
    s_.finish_unhealed();  // The model would not know the keys that a demand for progress writes.
  }

 private:
  enum class Course : std::uint8_t { plain, maintenance, loss };
  // The model's clock stands still between leaps, and its shortest span is a minute.
  static constexpr Duration kSpanMax = 40s;

  NodeConfig draw_config() {
    NodeConfig config = draw_calm_config(chance_, course_ == Course::loss ? 3 : options_.nodes);
    if (course_ != Course::plain) config.group_count = 2;
    return config;
  }

  void obey_hold(kv::BatchHook& hook) {
    hook = [this, next = hook](Scheduler& scheduler, kv::Batch batch, const auto& execute) {
      for (; hold_.write; scheduler.sleep_for(5ms)) hold_.has_batch = true;
      return next(scheduler, std::move(batch), execute);
    };
  }

  void obey_job_holds(std::size_t node, kv::BatchHook& hook) {
    hook = [this, node, next = hook](Scheduler& scheduler, kv::Batch batch, const auto& execute) {
      job_holds_.maybe_hold(node, scheduler, batch);
      return next(scheduler, std::move(batch), execute);
    };
  }

  TourOptions draw_options() {
    // A second node remembers what the first has changed since.
    const std::size_t nodes = chance_.chance(200'000) && course_ != Course::loss ? 2 : 1;
    TourOptions options = calm_options(does_n2_lag_ ? 2 : nodes, !chance_.chance(150'000));
    options.do_shards_move = course_ != Course::plain;
    return options;
  }

  void work(Env& env) {
    const bool is_stopping = false;
    requests::Client client(s_.world(), s_.report(), options_, env, s_.client_machine(),
                            is_stopping,
                            /*is_calm=*/true);
    client_ = &client;
    if (does_n2_lag_) client.let_n2_lag(hold_);
    if (do_jobs_lag_) client.let_jobs_lag(job_holds_);
    while (true) {
      while (steps_left_ == 0) env.scheduler.sleep_for(20ms);
      client.reconnect();
      if (s_.now() < end_) client.repeat_writes();
      for (; steps_left_ > 0; --steps_left_) {
        if (s_.now() < end_) client.step();
      }
    }
  }

  void take_steps(std::size_t count) {
    steps_left_ = count;
    s_.await("calm run", kCalmClient, kCalmBound, [this] { return steps_left_ == 0; });
  }

  void lose_writes() {
    take_steps(120);
    for (auto moves = chance_.choose(5); moves > 0; --moves) move_rows();
    const requests::Account earlier = client_->account();
    client_->end_leaps();
    s_.sleep(500ms);     // Transactions end, and n3 catches up.
    s_.kill(kCopyNode);  // The copy that will survive ends here.
    take_steps(10 + chance_.choose(100));
    if (!client_->knows_account()) return;
    const requests::Account later = client_->account();
    s_.client_machine().kill();
    lose_and_recover();
    // The collectors get the time to remove what the repair should have kept from them.
    s_.sleep(8 * requests::kJobInterval);
    s_.run_client(kCalmClient, kCalmBound, [&](Env& env) {
      tours::TourClient sender(s_.world(), s_.report(), options_, env, s_.client_machine(),
                               requests::kNever);
      const std::string objection = audit_loss(sender, earlier, later);
      s_.require(objection.empty(), "requests", "loss", "after a recovery, " + objection);
    });
    demand_clean_repair();
  }

  // --- the operator ---

  // Draws a restart, a move or a repair. No client may notice those.
  void maintain() {
    turns_.begin_item();
    switch (turns_.choose_weighted({1, 3, 4, 2})) {
      case 1:
        return restart();
      case 2:
        return move_rows();
      case 3:
        return demand_clean_repair();
      default:
        return;
    }
  }

  void restart() {
    const NodeId id = s_.draw_node(turns_);
    // Without a compaction, the rows come back from the log.
    if (turns_.chance(500'000)) s_.compact(id);
    s_.kill(id);
    s_.start_nodes();
    for (const NodeId each : s_.nodes()) {
      s_.achieve(each, "a group did not serve after a restart", [](Node& node, Deadline deadline) {
        kv::GroupClient& groups = node.coordinator().client();
        return groups.read(kKeptGroup, {.keys = {Bytes(kv::kOwnershipRow)}}, deadline) &&
               groups.read(kLostGroup, {.keys = {Bytes(kv::kOwnershipRow)}}, deadline);
      });
    }
    s_.reached("requests: a node restarted");
  }

  std::vector<kv::Row> read_rows(kv::ShardMap& map) {
    std::vector<kv::Row> all;
    // The last node has a replica of both groups.
    s_.achieve(s_.nodes().back(), "a healthy node did not read its rows",
               [&](Node& node, Deadline) {
                 map = node.coordinator().shards();
                 for (const GroupId group : {kKeptGroup, kLostGroup}) {
                   const auto rows = node.state().scan(group, kv::first_user_key(""), {}, SIZE_MAX);
                   if (!rows) return false;
                   all.insert(all.end(), rows->begin(), rows->end());
                 }
                 return true;
               });
    return all;
  }

  // Moves the whole shard that was written last, because the client will repeat its last writes.
  void move_newest_row() {
    kv::ShardMap map;
    const std::vector<kv::Row> rows = read_rows(map);
    if (rows.empty()) return;
    const auto version = [](const kv::Row& row) { return row.value.version; };
    const Bytes& key = std::ranges::max_element(rows, {}, version)->key;
    change_shards(kv::MoveShard{map.range_of(key).from,
                                map.group_of(key) == kKeptGroup ? kLostGroup : kKeptGroup});
  }

  // Splits a shard at a stored row, and gives one half to the other group.
  void move_rows() {
    kv::ShardMap map;
    const std::vector<kv::Row> rows = read_rows(map);
    if (rows.empty()) return;
    const Bytes& key = rows[turns_.choose(rows.size())].key;
    const Bytes first = map.range_of(key).from;
    if (key != first) change_shards(kv::SplitShard{key});
    change_shards(kv::MoveShard{turns_.chance(500'000) ? first : key,
                                map.group_of(key) == kKeptGroup ? kLostGroup : kKeptGroup});
    s_.reached("requests: a shard was split at a stored row, and moved");
  }

  void change_shards(const kv::ShardChange& change) {
    const std::uint64_t before = s_.change_shards(change);
    for (const NodeId id : s_.nodes()) {
      s_.achieve(id, "a shard did not end its move", [before](Node& node, Deadline) {
        const kv::ShardMap& map = node.coordinator().shards();
        return map.version() > before && !map.move();
      });
    }
  }

  std::vector<recovery::Finding> await_repair() {
    recovery::RepairReport report;
    const sim::TrueTime limit = s_.now() + 20s;
    while (report.state != recovery::RepairReport::State::done) {
      s_.sleep(100ms);
      s_.require(s_.now() <= limit, "unfinished", "a repair did not end");
      s_.achieve(kKeptNode, "a healthy cluster did not tell of its repair",
                 [&](Node& node, Deadline deadline) {
                   const auto read = node.recovery().repairs().report(deadline);
                   if (read) report = *read;
                   return read.has_value();
                 });
    }
    return report.findings;
  }

  // Runs a repair. It must find what the repair after a loss has kept, and nothing else.
  void demand_clean_repair() {
    s_.achieve(kKeptNode, "a healthy cluster did not begin a repair",
               [](Node& node, Deadline deadline) {
                 return node.recovery().repairs().request(deadline).has_value();
               });
    if (const auto objection = kept_.check(await_repair()))
      s_.fail("requests", objection->kind, objection->message);
    s_.sleep(1s);  // A job that met the repair pauses for this long.
  }

  // Only n1 votes in g0 afterwards, and only n2 in g1. The node n3 follows both.
  void separate_groups() {
    s_.hand_over(kKeptGroup, kKeptNode);
    for (const NodeId node : {kLostNode, kCopyNode})
      s_.set_role(kKeptGroup, node, MemberRole::learner);
    s_.hand_over(kLostGroup, kLostNode);
    s_.set_role(kLostGroup, kKeptNode, MemberRole::none);
    s_.set_role(kLostGroup, kCopyNode, MemberRole::learner);
  }

  // Loses n2, recovers g1 from n3, and waits for the repair. All of g0 stays.
  void lose_and_recover() {
    s_.sleep(500ms);
    s_.kill(kLostNode);
    s_.start_node(kCopyNode);
    const sim::TrueTime limit = s_.now() + 20s;
    while (s_.recover(kKeptNode, {kLostGroup}, {kLostNode}).status != 200) {
      s_.require(s_.now() < limit, "liveness", "a group with a good copy was not recovered",
                 "g1 was not recovered, although n3 has a whole replica of it in state/ and wal/");
      s_.sleep(5ms);
    }
    const std::vector<recovery::Finding> findings = await_repair();
    if (!findings.empty()) s_.reached("requests: a repair had findings");
    kept_.note(findings);
  }

  BuiltInScript& s_;
  sim::ChoiceStream& chance_ = s_.stream("requests/cluster");
  const Course course_ =
      static_cast<Course>(s_.stream("requests/course").choose_weighted({2, 2, 1}));
  const bool does_n2_lag_ = course_ != Course::loss && s_.stream("requests/lags").chance(500'000);
  requests::Hold hold_;
  const bool do_jobs_lag_ = course_ != Course::loss && s_.stream("requests/jobs").chance(600'000);
  requests::JobHolds job_holds_{s_.world()};
  const TourOptions options_ = draw_options();
  std::optional<DrawnKnobs> knobs_;
  sim::ChoiceStream& turns_ = s_.stream("requests/operator");
  KeptData kept_;
  requests::Client* client_ = nullptr;  // It lives on the machine's fiber.
  std::size_t steps_left_ = 0;
  sim::TrueTime end_;
};

void calm_requests(BuiltInScript& s) {
  CalmRequests(s).run();
}

// The nodes found two clusters, one without keys and one with them.
void calm_tours(BuiltInScript& s) {
  s.options().own_cluster = draw_calm_config(s.stream("requests/cluster"), 2);
  TourOptions options = calm_options(2, /*has_keys=*/false);
  s.set_flags([&](NodeConfig& config) {
    configure_for_tours(config, options);
    s.cluster().renew_admin(config.node_id.value, config.admin_keys);
  });
  const auto take_tours = [&](Env& env) {
    tours::TourClient client(s.world(), s.report(), options, env, s.client_machine(),
                             requests::kNever);
    for (const tours::Tour* const tour : tours_for(options)) {
      const bool fits = tour->needs.contains(tours::Need::no_keys) != options.root.has_value();
      if (fits && !client.run(*tour, {.node = 1}))
        s.fail("tour", tour->name, client.last_failure());
    }
  };
  s.client_machine("10.0.0.1");  // The name is its address, which policies can ask for.
  s.start();
  await_service(s, options);
  s.run_client(kCalmClient, kCalmBound, take_tours);
  for (const NodeId node : s.nodes()) s.kill(node);
  s.storm().end_epoch();
  for (const NodeId node : s.nodes()) s.disk(node).wipe();
  options = calm_options(2, /*has_keys=*/true);
  s.start_nodes();
  await_service(s, options);
  s.run_client(kCalmClient, kCalmBound, take_tours);
  s.reached("tours: every tour has passed");
  s.finish_unhealed();
}

}  // namespace

ScenarioRows calm_runs_rows() {
  // clang-format off
  return {
    {.name = "calm_requests",
     .promise = "Between restarts, moves and repairs, every drawn request of every caller gets the "
                "whole answer that a model predicts. A recovery leaves data that agrees.",
     .paths = {"requests: all clocks leapt", "requests: a node restarted",
               "requests: a shard was split at a stored row, and moved",
               "requests: a repair had findings", "requests: a write overtook a lifecycle rule",
               "requests: a write overtook a backfill"},
     .options = {.probes = false},
     .script = calm_requests},
    {.name = "calm_tours",
     .promise = "Without faults, every step of every tour gets its documented answer.",
     .paths = {"tours: every tour has passed"},
     .options = {.probes = false},
     .script = calm_tours},
  };
  // clang-format on
}

}  // namespace keelson::scenarios::scripts

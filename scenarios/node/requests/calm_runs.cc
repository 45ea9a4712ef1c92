// Tested by tests/scenarios/node/requests/requests_test.cc.
#include "scenarios/node/requests/calm_runs.h"

#include "scenarios/node/cluster/cluster.h"
#include "scenarios/node/cluster/drawn_knobs.h"
#include "scenarios/node/requests/calm_operator.h"
#include "scenarios/node/requests/client.h"
#include "scenarios/node/requests/loss_audit.h"
#include "scenarios/node/tours/tour_workload.h"
#include "sim/disk/sim_disk.h"

namespace keelson::scenarios::requests {

namespace {

TourOptions calm_options(std::size_t nodes, bool has_keys) {
  TourOptions options{.nodes = nodes,
                      .admin_token = "the-admin-token-of-calm-runs",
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
  config.metrics_listen = Cluster::address(1, 9100);
  config.encrypted_at_rest = !options.root;
  if (!options.root) config.admin_token = {};
}

NodeConfig draw_calm_config(sim::ChoiceStream& chance, std::size_t nodes) {
  NodeConfig config = scenario_config(nodes, chance.chance(250'000) ? 2 : 1);
  config.s3_part_bytes_min = 32;
  config.s3_domains = {kBucketDomain};
  config.s3_collect_interval = config.dynamodb_upkeep_interval = config.dynamodb_sweep_interval =
      kJobInterval;
  config.s3_collect_grace = config.request_timeout;
  if (chance.chance(700'000)) {
    config.s3_inline_bytes_max = 16;
    config.s3_chunk_bytes = 64;
  }
  return config;
}

bool await_client(RunContext& context, const std::function<bool()>& is_done) {
  return context.demand("calm run", "a client without faults did not finish",
                        std::chrono::minutes(5), is_done);
}

void await_exit(RunContext& context, sim::Machine& client) {
  await_client(context, [&] { return !client.is_running(); });
  client.kill();  // It refers to the caller's variables.
}

// Starts the nodes, and waits until they serve.
void start_nodes(RunContext& context, Cluster& cluster, const TourOptions& options,
                 sim::Machine& client) {
  cluster.start();
  client.start([&](Env& env) {
    tours::TourClient probe(context.world, context.report, options, env, client, kNever);
    for (std::size_t node = 1; node <= cluster.size(); ++node) {
      while (!probe.serves(node, kJobInterval)) env.scheduler.sleep_for(kJobInterval);
    }
    env.scheduler.sleep_for(std::chrono::seconds(2));
  });
  await_exit(context, client);
}

// The client and the operator take turns, so no request meets a fault.
class CalmRequests {
 public:
  explicit CalmRequests(RunContext& context) : context_(context) {}
  ~CalmRequests() { stop_machines(context_.world); }

  void run() {
    if (context_.choices.stream("requests/knobs").chance(400'000)) knobs_.emplace(context_, true);
    // Only a leap may pass midnight.
    const std::int64_t excess_ms = machine_.clock().wall_ms() % (kLeap * 1000);
    for (const auto& each : context_.world.machines()) each->clock().step_wall(-excess_ms);
    cluster_.set_flags([this](NodeConfig& config) { configure(config, options_); });
    start_nodes(context_, cluster_, options_, machine_);
    if (course_ == Course::loss) operator_.separate_groups();
    end_ = context_.world.now() + kSpanMax;
    machine_.start([this](Env& env) { work(env); });
    if (course_ == Course::loss) return lose_writes();
    for (int turn = 0; turn < 10 && take_steps(50) && context_.world.now() < end_; ++turn) {
      if (course_ == Course::maintenance) operator_.maintain();
    }
  }

 private:
  enum class Course : std::uint8_t { plain, maintenance, loss };
  // The model's clock stands still between leaps, and its shortest span is a minute.
  static constexpr Duration kSpanMax = std::chrono::seconds(40);

  NodeConfig draw_config() {
    NodeConfig config = draw_calm_config(chance_, course_ == Course::loss ? 3 : options_.nodes);
    if (course_ != Course::plain) config.group_count = 2;
    return config;
  }

  TourOptions draw_options() {
    // A second node remembers what the first has changed since.
    const std::size_t nodes = chance_.chance(200'000) && course_ != Course::loss ? 2 : 1;
    TourOptions options = calm_options(nodes, !chance_.chance(150'000));
    options.do_shards_move = course_ != Course::plain;
    return options;
  }

  void work(Env& env) {
    const bool is_stopping = false;
    Client client(context_.world, context_.report, options_, env, machine_, is_stopping,
                  /*is_calm=*/true);
    client_ = &client;
    while (true) {
      while (steps_left_ == 0) env.scheduler.sleep_for(std::chrono::milliseconds(20));
      client.reconnect();
      if (context_.world.now() < end_) client.repeat_writes();
      for (; steps_left_ > 0; --steps_left_) {
        if (context_.world.now() < end_) client.step();
      }
    }
  }

  bool take_steps(std::size_t count) {
    steps_left_ = count;
    return await_client(context_, [this] { return steps_left_ == 0; });
  }

  void lose_writes() {
    if (!take_steps(120)) return;
    for (auto moves = chance_.choose(5); moves > 0; --moves) operator_.move_rows();
    const Account earlier = client_->account();
    client_->end_leaps();
    operator_.stop_copy();
    if (!take_steps(10 + chance_.choose(100)) || !client_->knows_account()) return;
    const Account later = client_->account();
    machine_.kill();
    operator_.lose_and_recover();
    // The collectors get the time to remove what the repair should have kept from them.
    if (!context_.run_for(8 * kJobInterval)) return;
    machine_.start([&](Env& env) {
      tours::TourClient sender(context_.world, context_.report, options_, env, machine_, kNever);
      const std::string objection = audit_loss(sender, earlier, later);
      if (!objection.empty()) context_.fail("requests", "loss", "after a recovery, " + objection);
    });
    await_exit(context_, machine_);
    operator_.demand_clean_repair();
  }

  RunContext& context_;
  sim::ChoiceStream& chance_ = context_.choices.stream("requests/cluster");
  const Course course_ =
      static_cast<Course>(context_.choices.stream("requests/course").choose_weighted({2, 2, 1}));
  const TourOptions options_ = draw_options();
  std::optional<DrawnKnobs> knobs_;
  Cluster cluster_{context_.world, draw_config()};
  CalmOperator operator_{context_, cluster_};
  sim::Machine& machine_ = context_.world.add_machine("drawn");
  Client* client_ = nullptr;  // It lives on the machine's fiber.
  std::size_t steps_left_ = 0;
  sim::TrueTime end_;
};

void run_calm_tours(RunContext& context) {
  Cluster cluster(context.world, draw_calm_config(context.choices.stream("requests/cluster"), 1));
  sim::Machine& machine = context.world.add_machine("tour");
  for (const bool has_keys : {false, true}) {
    const TourOptions options = calm_options(1, has_keys);
    cluster.machine(1).disk().wipe();
    cluster.set_flags([options](NodeConfig& config) { configure_for_tours(config, options); });
    start_nodes(context, cluster, options, machine);
    machine.start([&](Env& env) {
      tours::TourClient client(context.world, context.report, options, env, machine, kNever);
      for (const tours::Tour* const tour : tours_for(options)) {
        if (tour->needs.contains(tours::Need::no_keys) != has_keys && !client.run(*tour, {}))
          context.fail("tour", tour->name, client.last_failure());
      }
    });
    await_exit(context, machine);
    stop_machines(context.world);
    if (context.report.failed()) return;
  }
  context.report.reached("tours: every tour has passed");
}

}  // namespace

std::vector<Scenario> calm_runs() {
  return {
      {.name = "calm_requests",
       .promise = "Between restarts, moves and repairs, every drawn request of every caller gets "
                  "the whole answer that a model predicts. A recovery leaves data that agrees.",
       .must_reach = {"requests: all clocks leapt", "requests: a node restarted",
                      "requests: a shard was split at a stored row, and moved",
                      "requests: a repair had findings"},
       .run = [](RunContext& context) { CalmRequests(context).run(); }},
      {.name = "calm_tours",
       .promise = "Without faults, every step of every tour gets its documented answer.",
       .must_reach = {"tours: every tour has passed"},
       .run = run_calm_tours}};
}

}  // namespace keelson::scenarios::requests

// Tested by tests/scenarios/node/requests/requests_test.cc.
#include "scenarios/node/requests/calm_runs.h"

#include "scenarios/node/cluster/cluster.h"
#include "scenarios/node/requests/client.h"
#include "scenarios/node/tours/tour_workload.h"
#include "sim/disk/sim_disk.h"

namespace keelson::scenarios::requests {

namespace {

TourOptions calm_options(std::size_t nodes, bool has_keys) {
  TourOptions options{.nodes = nodes,
                      .admin_token = "the-admin-token-of-calm-runs",
                      .shared_port = kSharedPort,
                      .has_small_parts = true};
  if (has_keys) options.root = {"root", "the secret of root"};
  return options;
}

void configure(NodeConfig& config, const TourOptions& options) {
  config.credentials = {};
  if (options.root) config.credentials.add(options.root->access_key, options.root->secret_key);
  config.admin_token = options.admin_token;
  config.shared_listen = Cluster::address(config.node_id.value, kSharedPort);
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

// Starts the nodes with these options, lets the client work, and stops all machines.
void serve(RunContext& context, Cluster& cluster, const TourOptions& options, sim::Machine& client,
           const std::function<void(Env&)>& work) {
  cluster.set_flags([options](NodeConfig& config) { configure(config, options); });
  cluster.start();
  bool is_done = false;
  client.start([&](Env& env) {
    tours::TourClient probe(context.world, context.report, options, env, client, kNever);
    for (std::size_t node = 1; node <= options.nodes; ++node) {
      while (!probe.serves(node, kJobInterval)) env.scheduler.sleep_for(kJobInterval);
    }
    env.scheduler.sleep_for(std::chrono::seconds(2));
    work(env);
    is_done = true;
  });
  context.demand("calm run", "a client without faults did not finish", std::chrono::minutes(5),
                 [&] { return is_done; });
  stop_machines(context.world);
}

void run_calm_requests(RunContext& context) {
  constexpr int kSteps = 500;
  // The model's clock stands still between leaps, and its shortest span is a minute.
  constexpr Duration kSpanMax = std::chrono::seconds(45);
  sim::World& world = context.world;
  sim::ChoiceStream& chance = context.choices.stream("requests/cluster");
  // A second node remembers what the first has changed since.
  const std::size_t nodes = chance.chance(200'000) ? 2 : 1;
  const TourOptions options = calm_options(nodes, !chance.chance(150'000));
  Cluster cluster(world, draw_calm_config(chance, nodes));
  sim::Machine& machine = world.add_machine("drawn");
  // Only a leap may pass midnight.
  const std::int64_t excess_ms = machine.clock().wall_ms() % (kLeap * 1000);
  for (const auto& each : world.machines()) each->clock().step_wall(-excess_ms);
  serve(context, cluster, options, machine, [&](Env& env) {
    const bool is_stopping = false;
    const sim::TrueTime end = world.now() + kSpanMax;
    Client client(world, context.report, options, env, machine, is_stopping, /*is_calm=*/true);
    for (int step = 0; step < kSteps && world.now() < end; ++step) client.step();
  });
}

void run_calm_tours(RunContext& context) {
  Cluster cluster(context.world, draw_calm_config(context.choices.stream("requests/cluster"), 1));
  sim::Machine& machine = context.world.add_machine("tour");
  for (const bool has_keys : {false, true}) {
    const TourOptions options = calm_options(1, has_keys);
    cluster.machine(1).disk().wipe();
    serve(context, cluster, options, machine, [&](Env& env) {
      tours::TourClient client(context.world, context.report, options, env, machine, kNever);
      for (const tours::Tour* const tour : tours_for(options)) {
        if (tour->needs.contains(tours::Need::no_keys) != has_keys && !client.run(*tour, {}))
          context.fail("tour", tour->name, client.last_failure());
      }
    });
    if (context.report.failed()) return;
  }
  context.report.reached("tours: every tour has passed");
}

}  // namespace

std::vector<Scenario> calm_runs() {
  return {{.name = "calm_requests",
           .promise = "Without faults, every drawn request of every caller gets the whole answer "
                      "that a model of the services predicts.",
           .must_reach = {"requests: all clocks leapt"},
           .run = run_calm_requests},
          {.name = "calm_tours",
           .promise = "Without faults, every step of every tour gets its documented answer.",
           .must_reach = {"tours: every tour has passed"},
           .run = run_calm_tours}};
}

}  // namespace keelson::scenarios::requests

// Measures the puts a second of a simulated cluster whose processors take time. Three machines
// found it with two groups for each machine, the others join, and the planner places the groups.
// Then clients saturate it.
//
//   keelson-growth-bench [--machines 9] [--clients 128] [--one-bucket GROUPS] [--milliseconds 200]
//
// Prints one line of JSON. bench/node/growth runs it for several sizes, and draws the curve.
#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "bench/worlds/processors.h"
#include "bench/worlds/production_limits.h"
#include "core/placement/placement.h"
#include "core/s3/store/bucket_keys.h"
#include "scenarios/base/scenario.h"
#include "scenarios/clients/s3_client.h"
#include "scenarios/node/cluster/cluster.h"
#include "sim/choices.h"
#include "tools/common/command_line.h"

namespace keelson::bench {
namespace {

using scenarios::Cluster;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr std::size_t kFounders = 3;
constexpr std::size_t kBucketsPerMachine = 16;
constexpr Duration kPatience = seconds(10);

struct Options {
  std::size_t machines = 9;
  std::size_t clients = 128;      // For each machine.
  std::size_t bucket_groups = 0;  // Above 0, all clients use one bucket, in so many groups.
  int milliseconds = 200;
};

NodeConfig config_of(const Options& options) {
  NodeConfig config = scenarios::scenario_config(kFounders, 1 + 2 * options.machines);
  use_production_limits(config);
  config.request_timeout = kPatience;
  config.connections_max = options.clients + 1;
  return config;
}

class Growth {
 public:
  explicit Growth(const Options& options)
      : options_(options),
        processors_(world_, options.machines),
        cluster_(world_, config_of(options), &processors_, options.machines - kFounders),
        clients_(world_.add_machine("clients")) {}
  ~Growth() { scenarios::stop_machines(world_); }
  Growth(const Growth&) = delete;
  Growth& operator=(const Growth&) = delete;

  void run() {
    cluster_.start();
    place_groups();
    spread_one_bucket();
    clients_.start([this](Env& env) { load(env); });
    const std::size_t clients = options_.machines * options_.clients;
    while (warm_clients_ < clients) world_.run_for(milliseconds(10));
    world_.run_for(milliseconds(100));
    processors_.start(cluster_.machines());
    world_.run_for(milliseconds(options_.milliseconds / 2));
    processors_.reset();
    puts_ = 0;
    world_.run_for(milliseconds(options_.milliseconds));
    print();
  }

 private:
  // Repeats the attempt on the leader of the default group until it succeeds.
  void on_leader(const std::function<bool(Node&, Deadline)>& attempt) {
    for (std::size_t turn = 0;; ++turn) {
      std::optional<bool> outcome;
      const bool has_begun =
          cluster_.spawn_client(1 + turn % cluster_.size(), [&](Env& env, Node& node) {
            outcome =
                node.coordinator().is_leader() && attempt(node, Deadline::in(env.clock, kPatience));
          });
      do {
        world_.run_for(milliseconds(5));
      } while (has_begun && !outcome);
      if (outcome == true) return;
    }
  }

  void place_groups() {
    for (std::size_t number = kFounders + 1; number <= options_.machines; ++number) {
      on_leader([number](Node& node, Deadline deadline) {
        const raft::AddLearner learner{
            NodeId(number), Cluster::address(number, scenarios::kRaftPort), {}};
        const raft::LogIndex index = node.raft().core(GroupId(0)).configuration().index;
        return node.raft().change_configuration(GroupId(0), learner, index, deadline).has_value();
      });
    }
    on_leader([](Node& node, Deadline deadline) {
      const placement::Configure order{.is_on = true, .lost_after_ms = 3000};
      return node.placement().change(order, deadline).has_value();
    });
    // The cluster is at rest when 20 s have passed without a new task.
    for (std::uint64_t before = UINT64_MAX; before != tasks_;) {
      before = tasks_;
      world_.run_for(seconds(20));
      on_leader([this](Node& node, Deadline deadline) { return read_status(node, deadline); });
      fmt::print(stderr, "  {} machines: {} groups have keys, after {} tasks\n", options_.machines,
                 groups_, tasks_);
    }
  }

  bool read_status(Node& node, Deadline deadline) {
    const auto status = node.placement().status(deadline);
    if (!status) return false;
    std::set<GroupId> groups;
    for (const placement::Shard& shard : status->survey.shards) groups.insert(shard.group);
    groups_ = groups.size();
    tasks_ = status->directory.last_task;
    return true;
  }

  static std::string bucket_of(std::size_t number) { return fmt::format("bucket-{}", number); }

  // Gives the keys that begin with "0" to g1, those with "1" to g2, and so on.
  void spread_one_bucket() {
    for (std::size_t part = 0; part < options_.bucket_groups; ++part) {
      const Bytes from = api::s3::object_record_key(bucket_of(0), std::to_string(part));
      const GroupId to(1 + part);
      on_leader([&](Node& node, Deadline deadline) {
        kv::ShardDirectory& directory = node.coordinator().shard_directory();
        const kv::ShardMap& map = directory.map();
        const bool is_split = map.range_of(from).from == from;
        if (is_split && map.group_of(from) == to) return !map.move();
        const auto change = is_split ? kv::ShardChange(kv::MoveShard{from, to})
                                     : kv::ShardChange(kv::SplitShard{from});
        (void)directory.change(change, map.version(), deadline);
        return false;
      });
    }
  }

  void load(Env& env) {
    const std::size_t buckets =
        options_.bucket_groups > 0 ? 1 : options_.machines * kBucketsPerMachine;
    for (std::size_t number = 0; number < buckets; ++number) {
      scenarios::S3Client s3(env, Cluster::address(1, scenarios::kS3Port), bucket_of(number));
      while (s3.create_bucket(Deadline::in(env.clock, kPatience)).status != 200) {
        env.scheduler.sleep_for(milliseconds(100));
      }
    }
    TaskGroup fibers(env.scheduler);
    sim::ChoiceStream& chance = choices_.stream("buckets");
    for (std::size_t client = 0; client < options_.machines * options_.clients; ++client) {
      fibers.spawn("client", [this, &env, client, bucket = chance.choose(buckets)] {
        put_forever(env, client, bucket_of(bucket));
      });
    }
    (void)fibers.join(Deadline::never());
  }

  // A client keeps its bucket and its node. It does not know which node leads that bucket.
  void put_forever(Env& env, std::size_t client, const std::string& bucket) {
    const std::size_t node = 1 + client % options_.machines;
    const std::size_t part =
        client / options_.machines % std::max<std::size_t>(1, options_.bucket_groups);
    scenarios::S3Client s3(env, Cluster::address(node, scenarios::kS3Port), bucket);
    const scenarios::Call put{
        .kind = scenarios::Call::Kind::put, .value = std::string(100, 'v'), .expected = {}};
    for (std::uint64_t number = 0;; ++number) {
      const std::string key = fmt::format("{}/{}-{}", part, client, number);
      const bool is_done = s3.perform(key, put, Deadline::in(env.clock, kPatience)).status == 200;
      ++(is_done ? puts_ : failures_);
      if (number > 0) continue;
      ++warm_clients_;
      while (!processors_.is_started()) env.scheduler.sleep_for(milliseconds(10));
    }
  }

  void print() const {
    const double span_us = 1000.0 * options_.milliseconds;
    const std::vector<double> busy_us = processors_.busy_us();
    double total_us = 0;
    for (const double each : busy_us) total_us += each;
    const auto puts = static_cast<double>(puts_);
    fmt::print(
        "{{\"machines\":{},\"groups\":{},\"puts_per_second\":{:.0f},\"failures\":{},"
        "\"processor_us_per_put\":{:.1f},\"sends_per_put\":{:.2f},\"syncs_per_put\":{:.2f},"
        "\"mean_busy_percent\":{:.0f}}}\n",
        options_.machines, groups_, puts * 1e6 / span_us, failures_, total_us / puts,
        static_cast<double>(processors_.sends()) / puts,
        static_cast<double>(processors_.syncs()) / puts,
        100 * total_us / span_us / static_cast<double>(busy_us.size()));
  }

  const Options options_;
  sim::Choices choices_{1};
  sim::World world_{choices_};
  Processors processors_;
  Cluster cluster_;
  sim::Machine& clients_;
  std::size_t groups_ = 1;
  std::uint64_t tasks_ = 0;
  std::size_t warm_clients_ = 0;  // These have had their first answer.
  std::uint64_t puts_ = 0;
  std::uint64_t failures_ = 0;
};

int run(int argc, char** argv) {
  Options options;
  cli::Program app("keelson-growth-bench",
                   "Measures puts per second in a simulated cluster whose processors take time");
  app.add("--machines N", options.machines, "Number of machines, with one core each").range(3, 500);
  app.add("--clients N", options.clients, "Number of clients per machine").range(1, 4096);
  app.add("--milliseconds MS", options.milliseconds, "Virtual time to measure").range(1, INT32_MAX);
  app.add("--one-bucket N", options.bucket_groups, "Use one bucket, split over this many groups")
      .range(1, 6)
      .by_default("many buckets");
  if (const auto exit_code = app.parse({argv + 1, argv + argc})) return *exit_code;
  Growth(options).run();
  return 0;
}

}  // namespace
}  // namespace keelson::bench

int main(int argc, char** argv) {
  return keelson::bench::run(argc, argv);
}

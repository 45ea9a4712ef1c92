// Checks what monitoring and a load balancer see while machines move, stop and die. The promises
// are those of monitoring.md, load-balancers.md and run.md in docs/node.
#include <fmt/format.h>

#include <map>

#include "core/s3/store/records.h"
#include "scenarios/node/cluster/drawn_knobs.h"
#include "scenarios/node/cluster/shipped_timeouts.h"
#include "scenarios/node/storms/scripts/manual_check.h"
#include "scenarios/node/storms/scripts/rows.h"

namespace keelson::scenarios::scripts {

using namespace std::chrono_literals;

namespace {

class WatchedCluster {
 public:
  explicit WatchedCluster(BuiltInScript& s) : s_(s) {}

  void run() {
    if (one_in(3)) knobs_.emplace(s_.context(), /*differ=*/true);
    set_up();
    change_setting_beside_dead_node();
    if (s_.config().cores > 1) await_cores();
    count_handover();
    s_.config().cores > 1 ? silence_core() : move_machines();
    drain_during_upload();
    drain_after_download();
    cut_node_off();
    lose_group();
    s_.reached("manual: the metrics were checked");
    s_.finish_unhealed();
  }

 private:
  using Text = ManualCheck::Text;
  static constexpr std::size_t kBuckets = 5;
  static constexpr std::array kMachines{NodeId(1), NodeId(2), NodeId(3)};

  bool one_in(std::uint32_t count) { return s_.choices().chance(1'000'000 / count); }
  NodeId any_node() { return kMachines[s_.choices().choose(kMachines.size())]; }
  static NodeId next_to(NodeId node) { return kMachines[node.value % kMachines.size()]; }
  static std::string bucket(std::size_t number) { return fmt::format("bucket-{}", number); }

  void set_up() {
    s_.set_flags([this](NodeConfig& config) {
      const auto number = config.node_id.value;
      config.metrics_listen = Cluster::address(number, kMetricsPort);
      if (moved_.contains(config.node_id))
        config.peers[config.node_id] = config.raft_listen = Cluster::address(number, kRaftPort + 1);
    });
    s_.end_supervision();
    s_.start();
    await_ready("set-up");
    for (std::size_t each = 0; each < kBuckets; ++each)
      manual_.demand("set-up", any_node(), "s3 PUT /" + bucket(each));
  }

  void await_ready(Text promise) {
    manual_.await_ready(promise, {kMachines.begin(), kMachines.end()});
  }

  void start_all(Text promise = "a node starts again") {
    s_.start_nodes();
    await_ready(promise);
  }

  // --- the metrics ---

  Bytes scrape(NodeId node, Text query = {}) {
    HttpResponse got = s_.ask(node, {.target = "/metrics" + query}, kMetricsPort);
    s_.require(got.status == 200, "manual", "a running node serves its metrics");
    std::set<std::string> seen;
    for (Text line : tours::split(got.body, "\n")) {
      s_.require(line.empty() || seen.insert(line.substr(0, line.rfind(' '))).second, "manual",
                 "no series or family comes twice", "the metrics repeat " + line);
    }
    return std::move(got.body);
  }

  // Adds up the series whose lines begin like this.
  static std::int64_t sum_of(Text metrics, Text series) {
    std::int64_t sum = 0;
    const std::string start = "\nkeelson_" + series;
    for (auto at = metrics.find(start); at != Bytes::npos; at = metrics.find(start, at + 1))
      sum += std::stoll(metrics.substr(metrics.find(' ', at), 20));
    return sum;
  }

  void demand_sum(Text metrics, Text series, std::int64_t wanted) {
    const std::int64_t sum = sum_of(metrics, series);
    s_.require(sum == wanted, "manual", "keelson_" + series,
               fmt::format("keelson_{} is {}, and not {}", series, sum, wanted));
  }

  // Nobody else uses the node's listener meanwhile.
  void count_requests(NodeId node, Text failing) {
    const Bytes before = scrape(node);
    std::int64_t requests = 0;
    std::int64_t failures = 0;
    for (Text step :
         {failing, Bytes("s3 GET /"), Bytes("s3 GET /b"), Bytes("s3 GET /bucket-0/key?torrent")}) {
      const int status = manual_.ask(node, step).status;
      ++requests;
      if (status >= 500 && status != 501) ++failures;
    }
    for (const char* const probe : {"", "/ready", "/leader"})
      manual_.ask(node, concat({"s3 GET /healthz", probe, " | anonymous"}));
    const Bytes after = scrape(node);
    const auto demand_growth = [&](Text series, std::int64_t growth) {
      demand_sum(after, series, sum_of(before, series) + growth);
    };
    demand_growth(R"(http_requests_total{listener="s3"})", requests);
    demand_growth(R"(http_failures_total{listener="s3"})", failures);
    demand_growth("probe_requests_total", 3);
  }

  // A core that is in no group dials seldom.
  void await_cores() {
    const sim::TrueTime limit = s_.now() + 20 * timeout_;
    for (const NodeId node : kMachines) {
      for (; sum_of(scrape(node), "silent_cores") > 0; s_.sleep(timeout_))
        s_.require(s_.now() < limit, "manual", "a running core gives its metrics");
    }
  }

  // All elections so far came from timeouts.
  void count_handover() {
    s_.await("set-up", "no node leads", 10 * timeout_,
             [this] { return s_.leader_of(GroupId(0)).has_value(); });
    const NodeId leader = s_.latest_leader();
    s_.hand_over(GroupId(0), next_to(leader));
    demand_sum(scrape(leader), "raft_handovers_total", 0);
    const Bytes metrics = scrape(next_to(leader));
    demand_sum(metrics, "raft_handovers_total", 1);
    demand_sum(metrics, "ready", 1);
    demand_sum(metrics, "silent_cores", 0);
  }

  void silence_core() {
    const NodeId node = any_node();
    const auto has_label = [](Text metrics, Text label) {
      return metrics.find(label) != Bytes::npos;
    };
    const Bytes all = scrape(node);
    s_.require(has_label(all, R"(core="1")") && !has_label(all, R"(core="0")") &&
                   !has_label(scrape(node, "?core=1"), "core="),
               "manual", "the metrics of a machine label its further cores");
    sim::Machine& sibling = s_.machine(node_on_core(node, 1));
    sibling.pause();
    const sim::TrueTime limit = s_.now() + s_.config().probe_timeout + 100ms;
    demand_sum(scrape(node), "silent_cores", 1);
    s_.require(s_.now() < limit, "manual",
               "a silent core delays the metrics only by a probe's time");
    sibling.kill();
    start_all();
  }

  // --- the machines ---

  void change_setting_beside_dead_node() {
    const NodeId dead = any_node();
    s_.kill(dead);
    s_.sleep(3 * timeout_);
    manual_.demand("a node that is down blocks no setting", next_to(dead),
                   "s3 PUT /bucket-0?versioning "
                   "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>");
    start_all();
  }

  // Each machine is told only its own new address.
  void move_machines() {
    for (NodeId node = any_node(); moved_.insert(node).second; node = next_to(node)) {
      s_.sleep(2 * timeout_);  // The nodes store the addresses that they have learned.
      s_.kill(node);
      start_all("a machine that has moved tells the others");
    }
    s_.sleep(2 * timeout_);
    for (const NodeId node : moved_) s_.kill(node);
    start_all("the nodes remember where the others have moved");
  }

  // The upload outlasts the grace period, and ends well before the timeout of the drain.
  void drain_during_upload() {
    const NodeId node = any_node();
    const Duration grace = s_.config().drain_grace;
    sim::Machine& uploader = s_.world().add_machine("uploader");
    uploader.start([this, node, grace](Env& env) {
      const Manners slowly{
          .kind = Manners::Kind::slow_sender, .pause = grace / 4, .piece_bytes = 500};
      const Exchange got =
          send_request(env, s_.endpoint(node), {"PUT", "/bucket-1/slow", {}, Bytes(7000, 'x')},
                       Deadline::in(env.clock, s_.config().drain_timeout), {.manners = slowly});
      s_.require(got.status == 200, "manual", "a drain lets a request end");
      s_.require(!got.keeps_connection, "manual", "a draining node closes each connection");
    });
    s_.sleep(grace / 2);
    s_.request_stop(node);
    s_.sleep(grace / 2);
    demand_sum(scrape(node), "ready", 0);
    s_.sleep(3 * grace / 2);
    manual_.demand("a draining node answers probes until its requests have ended", node,
                   "s3 GET /healthz/ready | anonymous | gets 503");
    s_.await("drain", "an upload did not end", s_.config().drain_timeout,
             [&] { return !uploader.is_running(); });
    s_.await("drain", "a node did not stop after its last request", 2 * grace,
             [&] { return !s_.is_running(node); });
    start_all();
  }

  // The client has its answer, but the node cannot know that before the connection ends.
  void drain_after_download() {
    const NodeId node = any_node();
    const Duration grace = s_.config().drain_grace;
    const int stored = s_.insist({"PUT", "/bucket-1/large", {}, Bytes(384 << 10, 'x')}).status;
    s_.require(stored == 200, "manual", "set-up");
    sim::Machine& downloader = s_.world().add_machine("downloader");
    downloader.start([this, node, grace](Env& env) {
      std::unique_ptr<HttpClient> kept;
      const Deadline deadline = Deadline::in(env.clock, s_.config().request_timeout);
      const Exchange got = send_request(env, s_.endpoint(node), {"GET", "/bucket-1/large"},
                                        deadline, {.connection = &kept});
      s_.require(got.status == 200, "manual", "set-up");
      s_.after({}, [this, node] { s_.request_stop(node); });
      env.scheduler.sleep_for(3 * grace);
      const Exchange probed = send_request(env, s_.endpoint(node), {"GET", "/healthz"}, deadline);
      s_.require(probed.status == 200, "manual",
                 "a draining node answers probes until its answers have arrived");
    });
    s_.await("drain", "a download did not end", 2 * s_.config().request_timeout,
             [&] { return !downloader.is_running(); });
    s_.await("drain", "a node did not stop after its last answer", 2 * grace,
             [&] { return !s_.is_running(node); });
    start_all();
  }

  // The first request waits out an election, and the others hardly wait.
  void cut_node_off() {
    const NodeId node = any_node();
    std::vector<std::function<void()>> heals;
    for (const NodeId other : {next_to(node), next_to(next_to(node))}) {
      heals.push_back(s_.strike_until(FaultKind::cut_one_way, {node, other}, "for its requests"));
      heals.push_back(s_.strike_until(FaultKind::cut_one_way, {other, node}, "for its requests"));
    }
    const sim::TrueTime limit = s_.now() + 5 * timeout_;
    const char* const promise = "a node that is cut off soon ends its requests";
    for (const char* const method : {"PUT", "GET", "DELETE"})
      manual_.demand(promise, node, concat({"s3 ", method, " /bucket-1/slow | gets 503"}));
    s_.require(s_.now() < limit, "manual", promise);
    for (const auto& heal : heals) heal();
    await_ready("a node serves again after a cut");
  }

  kv::ShardMap move_list_to_default_group(NodeId node) {
    const kv::Coordinator& store = s_.serving_node(node)->coordinator();
    const Bytes behind_list = api::s3::bucket_entries().to;
    const Bytes from = store.shards().range_of(behind_list).from;
    s_.change_shards(kv::SplitShard{behind_list});
    s_.change_shards(kv::MoveShard{from, GroupId(0)});
    manual_.await("a move ends", node, R"(admin GET /cluster/shards | has "move":null)");
    return store.shards();
  }

  // The group that lacks the list of buckets ends up on one machine, which dies.
  void lose_group() {
    const NodeId dead = any_node();
    const NodeId node = next_to(dead);
    manual_.demand("a list with a parameter has regions", node,
                   "s3 GET /?max-buckets=9 | has bucket-4<...<BucketRegion>");
    const kv::ShardMap map = move_list_to_default_group(node);
    const GroupId group(1);
    s_.hand_over(group, dead);
    for (const NodeId other : {node, next_to(node)}) s_.set_role(group, other, MemberRole::learner);
    s_.hand_over(GroupId(0), next_to(node));
    s_.kill(dead);
    std::size_t away = 0;
    while (map.group_of(api::s3::bucket_record_key(bucket(away))) != group) ++away;
    CHECK(away < kBuckets);
    count_requests(node, "s3 GET /" + bucket(away));
    const sim::TrueTime limit = s_.now() + 4s;
    manual_.demand("buckets are listed while a group is down", node,
                   "s3 GET /?max-buckets=9 | has " + bucket(away));
    s_.require(s_.now() < limit, "manual", "a list of buckets waits three seconds for a group");
    manual_.demand("a list by region leaves out no bucket", node,
                   "s3 GET /?bucket-region=us-east-1 | gets 503");
  }

  BuiltInScript& s_;
  ManualCheck manual_{s_};
  std::optional<DrawnKnobs> knobs_;
  const Duration timeout_ = s_.config().election_timeout;
  std::set<NodeId> moved_;  // These listen to their peers at another port.
};

void watched_cluster(BuiltInScript& s) {
  NodeConfig& config = s.options().own_cluster.emplace(scenario_config(3, 2));
  config.cores = 1 + s.choices().choose(2);
  config.admin_token = kOperatorToken;
  config.region = "any";
  set_shipped_timeouts(config, pick(s.choices(), {1, 4}));
  config.balance_interval = Duration::zero();  // The script counts the handovers.
  WatchedCluster(s).run();
}

}  // namespace

ScenarioRows watched_cluster_rows() {
  // clang-format off
  return {
    {.name = "watched_cluster",
     .promise = "While machines move, drain and die, the metrics and the probes say what the "
                "clients see.",
     .paths = {"manual: the metrics were checked"},
     .options = {.probes = false},
     .script = watched_cluster},
  };
  // clang-format on
}

}  // namespace keelson::scenarios::scripts

// Other storms demand progress after the clients have stopped. In this one's liveness phase they go
// on, a majority is healthy, and the other nodes stay broken. A broken node is down for good. Or it
// returns, perhaps wiped, behind a slow link and perhaps with a disk that holds the data only once.
//
// The links, the disks and the node's limits are drawn so that a few megabytes are much data.
#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "scenarios/node/cluster/catch_up_wait.h"
#include "scenarios/node/storms/scripts/rows.h"
#include "sim/network/sim_network.h"

namespace keelson::scenarios::scripts {

namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t kDataBytes = 3 << 20;

// A client that stores that much data, and then replaces it at a steady rate. A quarter of the data
// are items of a table. The rest are objects of mixed sizes.
struct Churn {
  static constexpr std::uint64_t kBuckets = 3;

  void work(Env& env, ClusterClient& client, std::uint64_t bytes_per_second) {
    client.until_done([&] { return client.create_table("churn"); });
    const std::string text(15'000, 'i');
    for (; item_bytes < kDataBytes / 4; item_bytes += text.size()) {
      const ItemValues item{{"id", std::to_string(item_bytes)}, {"v", text}};
      client.until_done([&] { return client.put_item("churn", item); });
    }
    for (std::uint64_t i = 0; i < kBuckets; ++i)
      insist(client, {"PUT", fmt::format("/churn-{}", i)});
    while (object_bytes < object_bytes_max) put_object(client);
    is_filled = true;
    while (true) {
      const Instant begun = env.clock.now();
      const std::uint64_t bytes = put_object(client);
      while (object_bytes > object_bytes_max) delete_object(client);
      if (!keeps_table && item_bytes > 0) {
        client.use_node(node);
        const JsonReply reply = client.dynamodb("DeleteTable", R"({"TableName":"churn"})");
        if (reply.is_done() || reply.error == "ResourceNotFoundException") item_bytes = 0;
      }
      env.scheduler.sleep_until(begun + Duration(bytes * 1'000'000'000 / bytes_per_second));
    }
  }

  std::uint64_t put_object(ClusterClient& client) {
    const std::uint64_t bytes = 1 + choices.choose(96 << 10);
    const std::string path = fmt::format("/churn-{}/{}", choices.choose(kBuckets), written_bytes);
    insist(client, {"PUT", path, {}, Bytes(bytes, static_cast<char>('a' + written_bytes % 26))});
    objects.emplace_back(path, bytes);
    object_bytes += bytes;
    written_bytes += bytes;
    return bytes;
  }

  void delete_object(ClusterClient& client) {
    std::swap(objects[choices.choose(objects.size())], objects.back());
    insist(client, {"DELETE", objects.back().first});
    object_bytes -= objects.back().second;
    objects.pop_back();
  }

  void insist(ClusterClient& client, const HttpRequest& request) const {
    for (client.use_node(node); !client.s3(request).is_done(); client.use_node(node))
      client.sleep_for(50ms);
  }

  sim::ChoiceStream& choices;
  std::size_t node;  // The objects go to this node, which is never broken.
  std::vector<std::pair<std::string, std::uint64_t>> objects = {};  // Their paths and sizes.
  std::uint64_t object_bytes_max = kDataBytes * 3 / 4;
  std::uint64_t object_bytes = 0;
  std::uint64_t item_bytes = 0;
  std::uint64_t written_bytes = 0;
  bool is_filled = false;
  bool keeps_table = true;
};

class LivenessStorm {
 public:
  explicit LivenessStorm(BuiltInScript& s) : s_(s) {}

  void run() {
    draw_options(s_.options());
    s_.start();
    s_.rage();
    s_.storm().nemesis().heal_everything();
    s_.client_machine().start([this](Env& env) {
      ClusterClient client(env, s_.client_machine(), s_.report(), nodes_);
      churn_.work(env, client, write_bytes_per_second_);
    });
    s_.await("no progress", "a healed cluster did not store the data", kBound,
             [this] { return churn_.is_filled; });
    break_minority();
    if (fate_ != Fate::stays_down) demand_catch_up();
    demand_space();
    must_leaders_stay_ = false;
    end_process(s_.client_machine());
    s_.finish();
  }

 private:
  enum class Fate { stays_down, returns, returns_wiped };
  static constexpr Duration kBound = 15s;

  void draw_options(StormOptions& options) {
    options.nodes = nodes_;
    options.groups = pick<std::size_t>(choices_, {1, 2, 4});
    options.plan =
        draw_fault_plan_in_time(s_.context().choices, nodes_, options.safety_span, options.profile);
    options.adjust = [this](NodeConfig& config) { draw_sizes(config); };
    options.on_applied = [this](GroupId id, const raft::Entry& entry) { on_applied(id, entry); };
  }

  void draw_sizes(NodeConfig& config) {
    config.election_timeout = 500ms;
    config.heartbeat_interval = 100ms;
    config.request_timeout = 1s;
    config.balance_interval = config.scrub_interval = Duration::zero();
    config.log_bytes_max = pick<std::uint64_t>(choices_, {256 << 10, 64 << 10});
    config.wal_segment_bytes = pick<std::uint64_t>(choices_, {128 << 10, 64 << 10});
    config.wal_bytes_max = 4 * config.wal_segment_bytes;
    config.s3_chunk_bytes = pick<std::size_t>(choices_, {64 << 10, 32 << 10});
    config.snapshot_chunk_bytes = pick<std::size_t>(choices_, {64 << 10, 24 << 10});
    config.body_bytes_least = pick<std::uint64_t>(choices_, {16 << 10, 4 << 10});
    config.state_cache_bytes = pick<std::uint64_t>(choices_, {1 << 20, 256 << 10});
    config.append_bytes_max = config.s3_chunk_bytes;
    config.inflight_bytes_max = pick<std::size_t>(choices_, {128 << 10, 512 << 10});
    config.peer_queue_bytes_max = NodeConfig().peer_queue_bytes_max;
    config.peer_calls_max = NodeConfig().peer_calls_max;
    config.state_unsaved_bytes_limit = 256 << 10;
    config.state_checkpoint_write_bytes = 64 << 10;
    config.disk_reserve_bytes = 256 << 10;
    config.s3_collect_interval = config.s3_collect_grace = 1s;
    config.dynamodb_upkeep_interval = 1s;
  }

  void on_applied(GroupId group, const raft::Entry& entry) {
    raft::LogStart& newest = newest_[group];
    if (entry.index <= newest.index) return;
    if (must_leaders_stay_ && entry.term != newest.term) {
      s_.context().fail(
          "liveness", "leader replaced",
          fmt::format("{} had an election although a majority was healthy", to_string(group)));
    }
    newest = {entry.index, entry.term};
  }

  // --- the phase ---

  // The victim stays away for longer than any log lasts, and than elections take.
  void break_minority() {
    s_.world().trace().remark("the liveness phase begins");
    s_.machine(victim_).crash();
    if (nodes_ == 5) s_.machine(after_victim(1)).crash();
    const std::uint64_t enough = churn_.written_bytes + s_.config().wal_bytes_max;
    s_.await("no progress", "a majority took no writes", kBound,
             [&] { return churn_.written_bytes > enough && all_groups_are_led(); });
    must_leaders_stay_ = true;
  }

  void bring_victim_back() {
    if (fate_ == Fate::returns_wiped) s_.lose_disk(victim_);
    s_.storm().nemesis().heal_everything();
    if (nodes_ == 5) s_.machine(after_victim(1)).crash();
    const sim::LinkConditions slow{.bytes_per_second = link_bytes_per_second_,
                                   .window_bytes = 64 << 10};
    for (std::size_t i = 1; i < nodes_; ++i) {
      s_.network().set_conditions(s_.machine(after_victim(i)), s_.machine(victim_), slow);
    }
    if (!choices_.chance(600'000)) return;
    has_small_disk_ = true;
    size_victims_disk(55 + choices_.choose(10));
  }

  // Makes the disk so large that one copy of the data fills at most this share of it.
  void size_victims_disk(std::uint64_t percent_full) {
    std::uint64_t copy = UINT64_MAX;  // A leader's disk has a backlog, too.
    for (std::size_t steps = 1; steps < nodes_; ++steps) {
      const NodeId other = after_victim(steps);
      if (s_.is_running(other)) copy = std::min(copy, s_.disk(other).used_bytes());
    }
    capacity_ = std::max(capacity_, copy * 100 / percent_full);
    s_.disk(victim_).set_capacity(capacity_);
  }

  void demand_catch_up() {
    bring_victim_back();
    const std::uint64_t spare = link_bytes_per_second_ - write_bytes_per_second_;
    const Duration bound = 5s + std::chrono::milliseconds(3 * kDataBytes * 1000 / spare);
    CatchUpWait wait(s_.context(), bound);
    while (!wait.is_over()) {
      const auto due = newest_;
      s_.sleep(250ms);
      if (has_small_disk_) size_victims_disk(70);  // Old versions add to the data.
      if (victim_votes_and_has(due)) return s_.reached("liveness: a replica caught up under load");
    }
    s_.fail("liveness", "no catch-up",
            fmt::format("{} did not catch up and vote within {}, over a link of {} KiB/s "
                        "and with writes of {} KiB/s",
                        to_string(victim_), say(wait.waited()), link_bytes_per_second_ >> 10,
                        write_bytes_per_second_ >> 10));
  }

  // The space returns only if the jobs that remove objects, tables and old versions finish.
  void demand_space() {
    churn_.object_bytes_max /= 8;
    churn_.keeps_table = false;
    std::vector<NodeId> owing;
    for (const NodeId id : s_.nodes()) {
      if (s_.is_running(id)) owing.push_back(id);
    }
    const sim::TrueTime limit = s_.now() + kBound;
    while (!owing.empty() && s_.now() < limit) {
      s_.sleep(100ms);
      if (churn_.item_bytes > 0) continue;
      std::erase_if(owing, [&](NodeId id) { return s_.disk(id).used_bytes() <= allowed_bytes(); });
    }
    if (owing.empty()) return s_.reached("liveness: space returned under load");
    s_.fail("free space", "under load",
            fmt::format("{} after most data was deleted, {} uses {} KiB for {} KiB of data",
                        say(kBound), to_string(owing.front()),
                        s_.disk(owing.front()).used_bytes() >> 10, churn_.object_bytes >> 10));
  }

  // --- what it looks at ---

  // Allows for the two logs, the reserve, and what was deleted in the last two seconds. After a
  // transaction over several groups, old versions stay for five more (kv::TimestampsOptions).
  std::uint64_t allowed_bytes() const {
    const NodeConfig& config = s_.config();
    const std::uint64_t seconds_kept = config.group_count > 1 ? 7 : 2;
    return churn_.object_bytes * 3 / 2 + config.wal_bytes_max + config.state_wal_bytes_limit +
           config.disk_reserve_bytes + seconds_kept * write_bytes_per_second_;
  }

  bool all_groups_are_led() {
    return std::ranges::all_of(newest_, [this](const auto& group) {
      bool is_led = false;
      for (const NodeId id : s_.nodes()) {
        Node* const node = s_.serving_node(id);
        if (node == nullptr) continue;
        const raft::Raft& core = node->raft().core(group.first);
        if (core.current_term() != group.second.term) return false;
        is_led = is_led || core.role() == raft::Role::leader;
      }
      return is_led;
    });
  }

  // The storm's oracles compare what the victim applies with what the others have applied.
  bool victim_votes_and_has(const std::map<GroupId, raft::LogStart>& due) {
    Node* const node = s_.serving_node(victim_);
    return node != nullptr && std::ranges::all_of(due, [&](const auto& group) {
             return node->state().applied_index(group.first) >= group.second.index &&
                    node->raft().core(group.first).may_stand();
           });
  }

  NodeId after_victim(std::size_t steps) const {
    return NodeId(1 + (victim_.value - 1 + steps) % nodes_);
  }

  BuiltInScript& s_;
  sim::ChoiceStream& choices_ = s_.stream("liveness/shape");
  // A cluster of five loses a second node besides the victim.
  const std::size_t nodes_ = choices_.chance(150'000) ? 5 : 3;
  const NodeId victim_{1 + choices_.choose(nodes_)};
  const Fate fate_ = static_cast<Fate>(choices_.choose_weighted({1, 2, 2}));
  const std::uint64_t link_bytes_per_second_ = (500 + choices_.choose(500)) << 10;
  const std::uint64_t write_bytes_per_second_ =
      link_bytes_per_second_ * (20 + choices_.choose(35)) / 100;
  std::map<GroupId, raft::LogStart> newest_;  // The newest entry that any node has applied.
  bool must_leaders_stay_ = false;
  bool has_small_disk_ = false;
  std::uint64_t capacity_ = 0;
  Churn churn_{s_.stream("churn/requests"), after_victim(2).value};
};

void liveness(BuiltInScript& s) {
  LivenessStorm(s).run();
}

}  // namespace

ScenarioRows liveness_rows() {
  using enum FaultKind;
  // clang-format off
  return {
    {.name = "liveness",
     .promise = "While clients write and a minority stays broken, replicas catch up over slow "
                "links and on small disks, deleted data frees its space, and the leaders stay.",
     .paths = {"liveness: a replica caught up under load", "liveness: space returned under load",
               "raft: entries sent from a backlog",
               "raft: state dropped to make room for a snapshot"},
     .options = {.safety_span = 1s,
                 .profile = only({{crash, 500}, {partition, 500}}, {.bad_clocks_per_thousand = 0}),
                 .leases = false, .probes = false, .s3_clients = 1, .s3_interval = 200ms},
     .script = liveness},
  };
  // clang-format on
}

}  // namespace keelson::scenarios::scripts

// Other storms demand progress after the clients have stopped. In this one's liveness phase they go
// on, a majority is healthy, and the other nodes stay broken. A broken node is down for good. Or it
// returns, perhaps wiped, behind a slow link and perhaps with a disk that holds the data only once.
//
// The links, the disks and the node's limits are drawn so that a few megabytes are much data.
#include "scenarios/node/storms/liveness_storm.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "scenarios/node/storms/storm.h"
#include "scenarios/node/workloads/churn_workload.h"
#include "scenarios/stage/words.h"
#include "sim/network/sim_network.h"

namespace keelson::scenarios {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class LivenessStorm {
 public:
  explicit LivenessStorm(RunContext& context) : context_(context) {}

  void run() {
    if (!storm_.set_up()) return;
    storm_.rage();
    storm_.nemesis().heal_everything();
    if (!fill() || !break_minority()) return;
    if (fate_ != Fate::stays_down && !demand_catch_up()) return;
    if (!demand_space()) return;
    must_leaders_stay_ = false;
    churn_.stop();
    storm_.heal();
    storm_.demand_progress();
    if (!context_.report.failed()) storm_.check();
  }

 private:
  enum class Fate { stays_down, returns, returns_wiped };
  static constexpr std::uint64_t kDataBytes = 3 << 20;
  static constexpr Duration kBound = seconds(15);

  StormOptions draw_options() {
    const Duration span = seconds(1);
    FaultProfile profile;
    profile.none().set(FaultKind::crash, 500).set(FaultKind::partition, 500);
    profile.bad_clocks_per_thousand = 0;
    return {.nodes = nodes_,
            .groups = pick<std::size_t>(choices_, {1, 2, 4}),
            .safety_span = span,
            .leases = false,
            .probes = false,
            .s3_clients = 1,
            .s3_interval = milliseconds(200),
            .plan = draw_fault_plan_in_time(context_.choices, nodes_, span, profile),
            .adjust = [this](NodeConfig& config) { draw_sizes(config); },
            .on_applied = [this](GroupId id, const raft::Entry& entry) { on_applied(id, entry); }};
  }

  void draw_sizes(NodeConfig& config) {
    config.election_timeout = milliseconds(500);
    config.heartbeat_interval = milliseconds(100);
    config.request_timeout = seconds(1);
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
    config.s3_collect_interval = config.s3_collect_grace = seconds(1);
    config.dynamodb_upkeep_interval = seconds(1);
  }

  void on_applied(GroupId group, const raft::Entry& entry) {
    raft::LogStart& newest = newest_[group];
    if (entry.index <= newest.index) return;
    if (must_leaders_stay_ && entry.term != newest.term) {
      context_.fail(
          "liveness", "leader replaced",
          fmt::format("{} had an election although a majority was healthy", to_string(group)));
    }
    newest = {entry.index, entry.term};
  }

  // --- the phase ---

  bool fill() {
    churn_.start(number_after_victim(2));
    return context_.demand("no progress", "a healed cluster did not store the data", kBound,
                           [this] { return churn_.is_filled(); });
  }

  // The victim stays away for longer than any log lasts, and than elections take.
  bool break_minority() {
    context_.world.trace().remark("the liveness phase begins");
    machine(victim_).crash();
    if (nodes_ == 5) machine(number_after_victim(1)).crash();
    const std::uint64_t enough = churn_.written_bytes() + storm_.config().wal_bytes_max;
    must_leaders_stay_ = context_.demand("no progress", "a majority took no writes", kBound, [&] {
      return churn_.written_bytes() > enough && all_groups_are_led();
    });
    return must_leaders_stay_;
  }

  void bring_victim_back() {
    if (fate_ == Fate::returns_wiped) storm_.nemesis().lose_disk(victim_ - 1);
    storm_.nemesis().heal_everything();
    if (nodes_ == 5) machine(number_after_victim(1)).crash();
    const sim::LinkConditions slow{.bytes_per_second = link_bytes_per_second_,
                                   .window_bytes = 64 << 10};
    for (std::size_t i = 1; i < nodes_; ++i) {
      context_.world.network().set_conditions(machine(number_after_victim(i)), machine(victim_),
                                              slow);
    }
    if (!choices_.chance(600'000)) return;
    has_small_disk_ = true;
    size_victims_disk(55 + choices_.choose(10));
  }

  // Makes the disk so large that one copy of the data fills at most this share of it.
  void size_victims_disk(std::uint64_t percent_full) {
    std::uint64_t copy = UINT64_MAX;  // A leader's disk has a backlog, too.
    for (std::size_t steps = 1; steps < nodes_; ++steps) {
      sim::Machine& other = machine(number_after_victim(steps));
      if (other.is_running()) copy = std::min(copy, other.disk().used_bytes());
    }
    capacity_ = std::max(capacity_, copy * 100 / percent_full);
    machine(victim_).disk().set_capacity(capacity_);
  }

  bool demand_catch_up() {
    bring_victim_back();
    const std::uint64_t spare = link_bytes_per_second_ - write_bytes_per_second_;
    const Duration bound = seconds(5) + milliseconds(3 * kDataBytes * 1000 / spare);
    const sim::TrueTime limit = context_.world.now() + bound;
    while (context_.world.now() < limit) {
      const auto due = newest_;
      if (!context_.run_for(milliseconds(250))) return false;
      if (has_small_disk_) size_victims_disk(70);  // Old versions add to the data.
      if (!victim_votes_and_has(due)) continue;
      context_.report.reached("liveness: a replica caught up under load");
      return true;
    }
    context_.fail("liveness", "no catch-up",
                  fmt::format("n{} did not catch up and vote within {}, over a link of {} KiB/s "
                              "and with writes of {} KiB/s",
                              victim_, say(bound), link_bytes_per_second_ >> 10,
                              write_bytes_per_second_ >> 10));
    return false;
  }

  // The space returns only if the jobs that remove objects, tables and old versions finish.
  bool demand_space() {
    churn_.delete_most();
    std::vector<std::size_t> owing;
    for (std::size_t number = 1; number <= nodes_; ++number) {
      if (machine(number).is_running()) owing.push_back(number);
    }
    const sim::TrueTime limit = context_.world.now() + kBound;
    while (!owing.empty() && context_.world.now() < limit) {
      if (!context_.run_for(milliseconds(100))) return false;
      if (!churn_.has_deleted_most()) continue;
      std::erase_if(owing, [&](std::size_t number) {
        return machine(number).disk().used_bytes() <= allowed_bytes();
      });
    }
    if (owing.empty()) {
      context_.report.reached("liveness: space returned under load");
      return true;
    }
    context_.fail(
        "free space", "under load",
        fmt::format("{} after most data was deleted, n{} uses {} KiB for {} KiB of data",
                    say(kBound), owing.front(), machine(owing.front()).disk().used_bytes() >> 10,
                    churn_.live_bytes() >> 10));
    return false;
  }

  // --- what it looks at ---

  // Allows for the two logs, the reserve, and what was deleted in the last two seconds. After a
  // transaction over several groups, old versions stay for five more (kv::TimestampsOptions).
  std::uint64_t allowed_bytes() const {
    const NodeConfig& config = storm_.config();
    const std::uint64_t seconds_kept = config.group_count > 1 ? 7 : 2;
    return churn_.live_bytes() * 3 / 2 + config.wal_bytes_max + config.state_wal_bytes_limit +
           config.disk_reserve_bytes + seconds_kept * write_bytes_per_second_;
  }

  bool all_groups_are_led() {
    return std::ranges::all_of(newest_, [this](const auto& group) {
      bool is_led = false;
      for (std::size_t number = 1; number <= nodes_; ++number) {
        Node* const node = storm_.cluster().node(number);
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
    Node* const node = storm_.cluster().node(victim_);
    return node != nullptr && std::ranges::all_of(due, [&](const auto& group) {
             return node->state().applied_index(group.first) >= group.second.index &&
                    node->raft().core(group.first).may_stand();
           });
  }

  sim::Machine& machine(std::size_t number) { return storm_.cluster().machine(number); }
  std::size_t number_after_victim(std::size_t steps) const {
    return 1 + (victim_ - 1 + steps) % nodes_;
  }

  RunContext& context_;
  sim::ChoiceStream& choices_ = context_.choices.stream("liveness/shape");
  // A cluster of five loses a second node besides the victim.
  const std::size_t nodes_ = choices_.chance(150'000) ? 5 : 3;
  const std::size_t victim_ = 1 + choices_.choose(nodes_);
  const Fate fate_ = static_cast<Fate>(choices_.choose_weighted({1, 2, 2}));
  const std::uint64_t link_bytes_per_second_ = (500 + choices_.choose(500)) << 10;
  const std::uint64_t write_bytes_per_second_ =
      link_bytes_per_second_ * (20 + choices_.choose(35)) / 100;
  std::map<GroupId, raft::LogStart> newest_;  // The newest entry that any node has applied.
  bool must_leaders_stay_ = false;
  bool has_small_disk_ = false;
  std::uint64_t capacity_ = 0;
  Storm storm_{context_, draw_options()};
  ChurnWorkload churn_{context_, {nodes_, kDataBytes, write_bytes_per_second_}};
};

}  // namespace

Scenario liveness_storm() {
  return {.name = "liveness",
          .promise =
              "While clients write and a minority stays broken, replicas catch up over slow links "
              "and on small disks, deleted data frees its space, and the leaders stay.",
          .must_reach = {"liveness: a replica caught up under load",
                         "liveness: space returned under load", "raft: entries sent from a backlog",
                         "raft: state dropped to make room for a snapshot"},
          .run = [](RunContext& context) { LivenessStorm(context).run(); }};
}

}  // namespace keelson::scenarios

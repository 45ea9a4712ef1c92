// The scripts over clusters that place their groups by themselves (core/placement).
#include <fmt/format.h>

#include "core/kv/spread.h"
#include "core/placement/placement.h"
#include "scenarios/node/oracles/placement_checks.h"
#include "scenarios/node/storms/scripts/rows.h"

namespace keelson::scenarios::scripts {

using namespace std::chrono_literals;

namespace {

struct GrowthStory {
  enum class Fate { stays, is_lost, leaves };
  enum class Groups { fixed, follow_machines, follow_load };

  std::size_t founders = 3;
  std::size_t joiners = 0;
  bool has_zones = false;
  Fate fate = Fate::stays;  // This happens to one founder.
  Groups groups = Groups::fixed;
  bool has_small_disk = false;  // The last joiner has room for one group.
  std::size_t cores = 1;
};

// An operator turns placement on just before the storm. After the storm the cluster must come to
// rest, with every group in a right place.
class GrowthStorm {
 public:
  GrowthStorm(BuiltInScript& s, const GrowthStory& story) : s_(s), story_(story) {}

  void run() {
    set_options(s_.options());
    s_.start();
    if (story_.has_small_disk) fill_groups();
    give_orders();
    if (story_.cores > 1) await_a_sibling();
    s_.rage();
    s_.storm().heal();
    if (story_.has_small_disk) small_disk().set_capacity(small_capacity_);  // Healing lifts it.
    come_to_rest();
    if (story_.fate != GrowthStory::Fate::stays) zones_.erase(chosen_);
    if (story_.has_small_disk) zones_[last_machine()] = "takes no equal share";
    checks_.check_at_rest(zones_, s_.now());
    if (story_.groups != GrowthStory::Groups::fixed) {
      checks_.check_groups_with_keys(zones_.size(), s_.now());
    }
    if (story_.groups == GrowthStory::Groups::follow_load) note_cuts_at_buckets();
    check_leftovers();
    s_.finish();
  }

 private:
  static constexpr std::size_t kGroups = 5;
  static constexpr std::uint64_t kLostAfterMs = 1000;
  // The planner waits four times as long for a stopped machine, and between two moves of a group.
  // The log's time runs at half speed while it is ahead of the wall clock.
  static constexpr Duration kQuiet = std::chrono::milliseconds(11 * kLostAfterMs);

  static constexpr std::uint64_t kGroupBytes = 256 << 10;

  NodeId last_machine() const { return NodeId(story_.founders + story_.joiners); }
  sim::SimDisk& small_disk() { return s_.disk(last_machine()); }

  std::size_t draw_groups() {
    if (story_.has_small_disk) return kGroups;
    if (story_.groups == GrowthStory::Groups::fixed) {
      return pick<std::size_t>(s_.stream("storm/shape"), {kGroups, kGroups, 4, 6});
    }
    if (story_.groups == GrowthStory::Groups::follow_load) return 2;
    return pick<std::size_t>(s_.stream("growth/groups"), {1, 3, 7});
  }

  void set_options(StormOptions& options) {
    options.nodes = story_.founders;
    options.groups = first_groups_;
    options.joiners = story_.joiners;
    options.profile.leader_aim_per_thousand = 400;
    options.probe_interval = 500ms;
    options.places_groups = true;
    if (story_.fate == GrowthStory::Fate::is_lost) options.dies_after_storm = chosen_.value - 1;
    options.on_applied = [this](GroupId group, const raft::Entry& entry) {
      checks_.on_applied(group, entry, s_.now());
      if (story_.has_small_disk && raft::is_configuration(entry.kind)) check_small_disk();
    };
    options.on_founded = [this](GroupId group, const raft::Configuration& founders) {
      checks_.on_founded(group, founders, s_.now());
    };
    if (story_.groups != GrowthStory::Groups::fixed) options.safety_span = 7s;
    if (story_.groups == GrowthStory::Groups::follow_load) {
      options.s3_keys_a_bucket = 1;
      options.s3_interval = 30ms;
    }
    if (story_.has_small_disk) keep_disks_as_they_are(options);
    if (story_.cores > 1) {
      options.probe_interval = 150ms;
      options.adjust = [cores = story_.cores](NodeConfig& config) { config.cores = cores; };
    }
  }

  // Short logs leave the small disk to the planner, and no fault changes its size or leaves a
  // damaged copy of the state on it.
  static void keep_disks_as_they_are(StormOptions& options) {
    for (const FaultKind kind : {FaultKind::full_disk, FaultKind::wiped_disk, FaultKind::rot,
                                 FaultKind::misdirected_write, FaultKind::misplaced_block}) {
      options.profile.set(kind, 0);
    }
    options.adjust = [](NodeConfig& config) {
      config.wal_segment_bytes = 16 << 10;
      config.wal_bytes_max = 64 << 10;
      config.state_wal_bytes_limit = 64 << 10;
      config.snapshot_chunk_bytes = 32 << 10;
      config.peer_queue_bytes_max = 32 << 20;
      config.body_bytes_least = 64 << 10;
    };
  }

  // Gives each group but g0 the same amount of data.
  void fill_groups() {
    constexpr std::size_t kRows = 16;
    for (std::size_t group = 1; group < kGroups; ++group) {
      kv::Batch batch;
      for (std::size_t row = 0; row < kRows; ++row) {
        batch.mutations.push_back(
            {kv::nth_spread(kv::kSpreads * group / kGroups) + fmt::format("ballast/{}", row),
             Bytes(kGroupBytes / kRows, 'b')});
      }
      s_.write(batch.mutations, kLeader);
    }
    small_capacity_ = small_disk().used_bytes() + 7 * kGroupBytes / 2;
    small_disk().set_capacity(small_capacity_);
  }

  // A second group would count twice on its way, and pass 70 % of the small disk.
  void check_small_disk() {
    std::size_t held = 0;
    for (GroupId group(1); group.value < kGroups; group = group.next()) {
      held += checks_.is_member(group, last_machine()) ? 1 : 0;
    }
    if (held == 1) s_.reached("growth: a small disk took what it had room for");
    if (held > 1)
      s_.context().fail("placement", "full disk", "a disk got more than it has room for");
  }

  // A split for the number of machines halves a range. Only one for load cuts at a bucket.
  void note_cuts_at_buckets() {
    for (const char* const bucket : {"bucket-a", "bucket-b", "bucket-c"}) {
      const Bytes first = kv::spread(bucket);
      if (checks_.shards().range_of(first).from != first) continue;
      s_.reached("growth: a busy group was split at a bucket");
    }
  }

  void give_orders() {
    std::vector<placement::Order> orders;
    for (const NodeId id : s_.nodes()) {
      zones_[id] = story_.has_zones ? fmt::format("zone-{}", machine_of(id).value % 3) : "";
      if (core_of(id) > 0) continue;  // The planner admits it.
      if (id.value > story_.founders) s_.set_role(GroupId(0), id, MemberRole::learner);
      if (story_.has_zones) orders.emplace_back(placement::ConfigureMachine{id, zones_[id]});
    }
    placement::Configure settings{.is_on = true, .lost_after_ms = kLostAfterMs};
    settings.groups_per_machine = story_.groups == GrowthStory::Groups::fixed ? 0 : 1;
    if (story_.groups == GrowthStory::Groups::follow_load) settings.split_load = 1;
    orders.emplace_back(settings);
    if (story_.fate == GrowthStory::Fate::leaves) {
      orders.emplace_back(placement::ConfigureMachine{.id = chosen_, .is_leaving = true});
    }
    for (const placement::Order& order : orders) give(order);
  }

  // A new leader may refuse at first. Stored runs rest on the length of this pause.
  void give(const placement::Order& order) {
    bool is_taken = false;
    for (int attempt = 0; !is_taken; ++attempt) {
      s_.require(attempt < 100, "placement", "order", "a healthy cluster took no operator's order");
      if (attempt > 0) s_.sleep(100ms);
      s_.achieve(kLeader, "a healthy cluster had no leader", [&](Node& node, Deadline deadline) {
        is_taken = node.placement().change(order, deadline).has_value();
        return true;
      });
    }
  }

  // The other siblings join during the storm.
  void await_a_sibling() {
    const NodeId first = node_on_core(NodeId(1), 1);
    s_.await("placement", "a healthy cluster admitted no sibling", 10 * kQuiet,
             [&] { return checks_.is_member(GroupId(0), first); });
  }

  void come_to_rest() {
    const sim::TrueTime healed = s_.now();
    s_.await("placement", "after faults ended, replicas kept moving", 10 * kQuiet,
             [&] { return s_.now() >= std::max(healed, checks_.last_change()) + kQuiet; });
  }

  void check_leftovers() {
    if (story_.fate == GrowthStory::Fate::leaves && checks_.is_member(GroupId(0), chosen_)) {
      s_.fail("placement", "leaving", to_string(chosen_) + " is still in the cluster");
    }
    for (const auto& [id, zone] : zones_) {
      Node* const node = s_.serving_node(id);
      if (node == nullptr) continue;
      for (const GroupId group : s_.groups()) {
        if (checks_.is_member(group, id) || node->state().label(group).index.value == 0) continue;
        s_.fail("placement", "data left behind",
                fmt::format("{} has left {} and keeps its data", to_string(id), to_string(group)));
      }
    }
  }

  BuiltInScript& s_;
  const GrowthStory story_;
  const NodeId chosen_{1 + s_.stream("growth/machine").choose(story_.founders)};
  const std::size_t first_groups_ = draw_groups();
  PlacementChecks checks_{s_.report(), first_groups_, story_.founders};
  std::map<NodeId, std::string> zones_;
  std::uint64_t small_capacity_ = 0;
};

std::function<void(BuiltInScript&)> growth(const GrowthStory& story) {
  return [story](BuiltInScript& s) { GrowthStorm(s, story).run(); };
}

}  // namespace

ScenarioRows growth_rows() {
  using Fate = GrowthStory::Fate;
  using Groups = GrowthStory::Groups;
  // clang-format off
  return {
    {.name = "grow",
     .promise = "New machines take their share of the groups under faults, and nothing is lost.",
     .paths = {"growth: a replica was replaced", "kv: a shard has moved"},
     .script = growth({.joiners = 2})},
    {.name = "machine_lost",
     .promise = "The replicas of a machine that never comes back are rebuilt on the others.",
     .paths = {"growth: a replica was replaced"},
     .script = growth({.founders = 5, .fate = Fate::is_lost})},
    {.name = "machine_leaves",
     .promise = "A machine that is told to leave gives away all its replicas under faults.",
     .paths = {"growth: a replica was replaced"},
     .script = growth({.joiners = 1, .fate = Fate::leaves})},
    {.name = "nine_to_three",
     .promise = "Nine copies become three under faults, one in each zone.",
     .paths = {"raft: log of a group forgotten after a removal",
               "kv: stamped without the default group"},
     .script = growth({.founders = 9, .has_zones = true})},
    {.name = "split_and_merge",
     .promise = "Groups are created, split and merged under faults until each machine has one.",
     .paths = {"growth: a group was created", "growth: two groups were merged",
               "node: added a group while it ran"},
     .script = growth({.joiners = 1, .groups = Groups::follow_machines})},
    {.name = "hot_key",
     .promise = "Busy groups are split between buckets, never inside one, and come to rest.",
     .paths = {"growth: a busy group was split at a bucket"},
     .script = growth({.groups = Groups::follow_load})},
    {.name = "nearly_full",
     .promise = "A machine with a small disk gets no more replicas than it has room for.",
     .paths = {"growth: a small disk took what it had room for"},
     .script = growth({.joiners = 2, .has_small_disk = true})},
    {.name = "shared_port",
     .promise = "Any node answers the leader probe for its machine, never 200 for a stale one.",
     .paths = {"growth: a replica went to a sibling", "probe: a sibling answered 200"},
     .script = growth({.has_zones = true, .cores = 2})},
  };
  // clang-format on
}

}  // namespace keelson::scenarios::scripts

// The parts that write one row which no client reads, damage it, and follow it on every replica.
#include "scenarios/node/storms/parts/one_row.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "core/kv/spread.h"
#include "core/storage/sqlite_database.h"
#include "core/storage/sqlite_files.h"
#include "scenarios/node/cluster/catch_up_wait.h"
#include "scenarios/node/storms/parts/adders.h"

namespace keelson::scenarios {

namespace {

constexpr std::size_t kFreshBytes = 2000;

// The operators and the planner wait, so that the row stays on its replicas.
void hold_replicas(BuiltInScript& s, bool are_held) {
  if (ShardOperator* const mover = s.storm().shard_operator()) mover->set_paused(are_held);
  if (s.storm_options().changes_members()) {
    s.storm().member_operator()->set_resting(are_held);
  } else if (s.storm_options().places_groups) {
    pin_groups(s, are_held);
  }
}

// Returns nothing while a shard moves, or the members of the row's group change.
std::optional<RowPlace> place_of_row(Cluster& cluster, const Bytes& key) {
  const auto first = cluster.leader_of(GroupId(0));
  if (!first || cluster.node(*first)->coordinator().shards().move()) return std::nullopt;
  RowPlace place{cluster.node(*first)->coordinator().group_of(key), {}};
  const auto leader = cluster.leader_of(place.group);
  if (!leader) return std::nullopt;
  const raft::Raft& core = cluster.node(*leader)->raft().core(place.group);
  const raft::Configuration& members = core.configuration();
  if (members.is_joint() || members.index > core.commit_index()) return std::nullopt;
  for (const NodeId id : members.nodes()) {
    if (members.is_voter(id)) place.voters.push_back(id);
  }
  return place;
}

}  // namespace

// Orders that are under way get a second to show.
RowPlace settle_row(BuiltInScript& s, const Bytes& key) {
  s.sleep_up_to(std::chrono::seconds(1));
  s.calm_down();
  hold_replicas(s, true);
  const StormOptions& options = s.storm_options();
  const bool may_move = options.shards || options.places_groups || options.changes_members();
  const Duration quiet = std::chrono::seconds(may_move ? 1 : 0);
  std::optional<RowPlace> place;
  sim::TrueTime since = s.now();
  s.await("damage", "in a calm cluster, a row kept moving", std::chrono::seconds(40), [&] {
    const std::optional<RowPlace> found = place_of_row(s.cluster(), key);
    if (found && found != std::exchange(place, found)) since = s.now();
    return found && s.now() >= since + quiet;
  });
  return place.value_or(RowPlace());
}

void await_row(BuiltInScript& s, const RowPlace& place, const Bytes& key, const Bytes& value,
               const char* otherwise) {
  const auto has_row = [&](Node& node, Deadline) {
    // The planner replaces a node that stays down, even in a pinned group.
    const std::optional<RowPlace> now = place_of_row(s.cluster(), key);
    const bool may_leave = s.storm_options().places_groups || s.has("member_changes");
    if (may_leave && now && std::ranges::count(now->voters, node.config().node_id) == 0)
      return true;
    if (!node.raft().has_group(place.group)) return false;
    const auto rows = node.state().scan(place.group, key, kv::end_of(key), 1);
    return rows && rows->size() == 1 && rows->front().value.value == value &&
           node.state().make_durable().has_value();
  };
  for (const NodeId node : place.voters) s.achieve(node, otherwise, has_row);
}

namespace {

// A new value is damaged on every disk. Its only good copies are then in the logs in memory. Other
// faults wait, because a restart would lose those copies.
void damage_fresh_value(BuiltInScript& s) {
  const Bytes key = kv::spread("fresh") + "fresh";
  const Bytes value = "fresh" + Bytes(kFreshBytes, 'f');
  const RowPlace place = settle_row(s, key);
  s.write({{key, value}});
  await_row(s, place, key, value, "a replica did not catch up");
  s.storm().keep_all_nodes();
  for (const NodeId node : place.voters) {
    sim::SimDisk& disk = s.disk(node);
    for (const auto& [path, content] : disk.visible_content().files) {
      const std::size_t at = content.rfind(value);
      if (!path.starts_with("wal/") || at == Bytes::npos) continue;
      if (disk.harm_at(sim::HarmKind::flipped_bits, path, at + s.choices().choose(kFreshBytes), 1))
        s.reached("damage: a new value was struck");
    }
  }
  await_row(s, place, key, value, "a value was not repaired from the log in memory");
  hold_replicas(s, false);
  s.storm().rage_on(std::chrono::milliseconds(500));
}

void change_stored_row(BuiltInScript& s, NodeId victim, const Bytes& key) {
  const auto end_outage = s.strike_until(FaultKind::kill, victim, "while one of its rows changes");
  // The node's own machine would repeat this program at its restart, so a copy is changed.
  sim::SimDisk& disk = s.disk(victim);
  s.client_machine().disk().fill(disk.visible_content());
  s.run_client("a row was not changed", std::chrono::minutes(1), [&](Env& env) {
    const auto files = SqliteFiles::open(env.disk, "state/state.db", SqliteFiles::Purpose::use,
                                         env.random.identifier(), Deadline::never());
    const std::string sql = fmt::format("UPDATE kv SET value=x'00' WHERE key=x'{}'", to_hex(key));
    CHECK((*SqliteDatabase::open(**files, {}))->execute(sql.c_str()).has_value());
  });
  disk.fill(s.client_machine().disk().visible_content());
  end_outage();
}

bool has_all_states(Node* node) {
  return node != nullptr && std::ranges::none_of(node->raft().groups(), [node](GroupId group) {
           return node->raft().core(group).needs_snapshot() &&
                  !node->coordinator().client().is_outside(group);
         });
}

// Notices if another voter takes a snapshot from the wrong replica. That voter may then have the
// wrong row too, and no node can tell which side of the vote is right.
class SpreadWatch final : ApplyObserver {
 public:
  SpreadWatch(BuiltInScript& s, const RowPlace& place, NodeId victim)
      : s_(s), place_(place), victim_(s.number_of(victim)) {
    s_.storm().add_observer(*this);
  }
  ~SpreadWatch() override { s_.storm().remove_observer(*this); }
  SpreadWatch(const SpreadWatch&) = delete;
  SpreadWatch& operator=(const SpreadWatch&) = delete;

  bool may_have_spread() const { return may_have_spread_; }

 private:
  bool does_victim_lead() const { return s_.cluster().leader_of(place_.group) == victim_; }
  // A leader's snapshot is of an index up to which it has applied the log while it led.
  void on_applied(const sim::Machine& machine, GroupId group, const raft::Entry& entry) override {
    if (group != place_.group || s_.cluster().number_of(machine) != victim_) return;
    if (!is_replaced_ && does_victim_lead()) led_at_.insert({entry.index.previous(), entry.index});
  }
  void on_installed(const sim::Machine& machine, GroupId group,
                    const raft::StateLabel& label) override {
    if (group != place_.group) return;
    const std::size_t number = s_.cluster().number_of(machine);
    is_replaced_ = is_replaced_ || number == victim_;
    const bool is_of_victim =
        led_at_.contains(label.index) || (!is_replaced_ && does_victim_lead());
    const bool is_voter = std::ranges::count(place_.voters, s_.cluster().id_of(number)) > 0;
    if (number == victim_ || !is_voter || !is_of_victim) return;
    may_have_spread_ = true;
    for (const NodeId voter : place_.voters) s_.excuse_ends_of(voter);
  }
  void on_state(const sim::Machine&, GroupId, raft::LogIndex, std::uint64_t) override {}

  BuiltInScript& s_;
  const RowPlace place_;
  const std::size_t victim_;
  std::set<raft::LogIndex> led_at_;
  bool is_replaced_ = false;
  bool may_have_spread_ = false;
};

// Returns the row's value once all its present voters have the same one.
Bytes await_one_value(BuiltInScript& s, const Bytes& key) {
  for (CatchUpWait wait(s.context(), std::chrono::seconds(20));;) {
    s.require(!wait.is_over(), "damage", "the scrub did not repair a wrong row");
    s.sleep(std::chrono::milliseconds(50));
    const RowPlace place = place_of_row(s.cluster(), key).value_or(RowPlace());
    std::set<std::optional<Bytes>> values;
    for (const NodeId voter : place.voters) {
      s.achieve(voter, "a replica cannot be read", [&](Node& node, Deadline) {
        const auto rows = node.state().scan(place.group, key, kv::end_of(key), 1);
        const bool has_row = rows && rows->size() == 1;
        values.insert(has_row ? std::optional(rows->front().value.value) : std::nullopt);
        return true;
      });
    }
    if (values.size() == 1 && *values.begin()) return **values.begin();
  }
}

// One replica has a wrong row under right checksums, as after a bit has flipped in memory. Only the
// scrub's comparison with the majority can find that. Other faults wait, because a wrong replica
// that sends a snapshot would win the vote.
template <bool kLeads>
void forge_row(BuiltInScript& s) {
  constexpr std::size_t kBallastRows = 12;
  constexpr std::size_t kRowBytes = 32 << 10;
  const Bytes key = kv::spread("decoy") + "decoy";
  const RowPlace place = settle_row(s, key);
  for (std::size_t row = 0; s.has("tight_disk") && row < kBallastRows; ++row)
    s.write({{fmt::format("{}-{}", key, row), Bytes(kRowBytes, 'b')}});
  s.write({{key, "right"}});
  await_row(s, place, key, "right", "a replica did not catch up");
  const NodeId victim = s.draw_victim_of(place.voters);
  s.excuse_ends_of(victim);
  s.storm().keep_all_nodes();
  change_stored_row(s, victim, key);
  SpreadWatch watch(s, place, victim);
  // A leader compares the replicas, and must also accept a vote against itself.
  if (kLeads) s.hand_over(place.group, victim);
  if (s.has("tight_disk")) {
    // The new state does not fit beside the wrong one. Workloads may fill even the room that the
    // old state leaves, so an operator adds space later.
    sim::SimDisk& disk = s.disk(victim);
    disk.leave_free(kRowBytes * (kBallastRows - s.choices().choose(kBallastRows / 2)));
    s.sleep(s.has_rules_of_0_10() ? std::chrono::seconds(3) : s.draw_span());
    disk.set_capacity(std::nullopt);
  }
  // Each new leader begins the snapshot anew, so the transfers must pause at some time.
  Operator* const orders = s.storm().member_operator();
  if (orders != nullptr) {
    s.sleep(std::chrono::seconds(2));
    orders->set_resting(true);
  }
  const Bytes agreed = await_one_value(s, key);
  s.require(agreed == "right" || watch.may_have_spread(), "damage", "a wrong row won the vote");
  await_row(s, place, key, agreed, "the scrub did not repair a wrong row");
  s.reached("damage: the majority outvoted a wrong row");
  // Other damage may follow.
  const auto is_whole = [&](NodeId node) {
    return (node != victim && !watch.may_have_spread()) || has_all_states(s.serving_node(node));
  };
  s.await("damage", "a node did not get its new state", std::chrono::seconds(20),
          [&] { return std::ranges::all_of(place.voters, is_whole); });
  if (orders != nullptr) orders->set_resting(false);
  hold_replicas(s, false);
  s.storm().rage_on(std::chrono::milliseconds(500));
}

void keep_whole_logs(NodeConfig& config) {
  config.log_bytes_max = 16 << 20;
  config.wal_bytes_max = std::max(config.wal_bytes_max, 4 * config.log_bytes_max);
}

}  // namespace

void add_fresh_damage(StormDraft& draft) {
  draft.allow_calm();
  draft.spare_durable_data();
  draft.configure([](NodeConfig& config) {
    config.body_bytes_least = std::min<std::uint64_t>(config.body_bytes_least, kFreshBytes);
    keep_whole_logs(config);
  });
  draft.add_script("vandal", Episode::Turn::first, damage_fresh_value);
}

void add_wrong_row(StormDraft& draft) {
  draft.allow_calm();
  draft.spare_durable_data();
  draft.configure(
      [](NodeConfig& config) { config.scrub_interval = std::chrono::milliseconds(400); });
  if (draft.has("tight_disk")) {
    draft.configure([](NodeConfig& config) {
      config.snapshot_chunk_bytes = std::max<std::size_t>(config.snapshot_chunk_bytes, 32 << 10);
    });
  }
  const bool leads = !draft.has("tight_disk") && draft.stream("forger/leads").chance(700'000);
  if (leads) draft.configure(keep_whole_logs);  // The victim must not send a snapshot.
  draft.add_script("forger", Episode::Turn::first, leads ? forge_row<true> : forge_row<false>);
}

}  // namespace keelson::scenarios

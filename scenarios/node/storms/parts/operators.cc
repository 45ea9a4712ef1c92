// The parts in which an operator does the daily work.
#include <algorithm>
#include <memory>

#include "core/placement/placement.h"
#include "scenarios/node/storms/parts/adders.h"

namespace keelson::scenarios {

namespace {

using std::chrono::milliseconds;

// All nodes of a machine lose their disks, and start with the same flags.
void wipe_a_machine(BuiltInScript& s) {
  s.sleep_up_to(milliseconds(800));
  if (s.has_damaged_node() || s.storm().oracles().has_rolled_back()) return;
  std::vector<NodeId> founders = s.nodes();
  founders.resize(s.config().peers.size());
  for (const NodeId node : s.siblings_of(s.draw_victim_of(founders))) s.lose_disk(node);
  s.reached("all protocols: a wiped machine started with the same flags");
}

// One more machine learns the address of one member, and asks to be admitted.
class JoiningMachine : public DrawnEpisode {
 public:
  explicit JoiningMachine(StormDraft& draft) : DrawnEpisode(draft, "installer") {
    storm_.keep_all_nodes();
    draft.flags.emplace_back([this](NodeConfig& config) {
      if (config.node_id != joiner_) return;
      config.peers = {{joiner_, config.peers.at(joiner_)}};
      config.join = {Cluster::address(1, knows_member_ ? kRaftPort : kClosedPort)};
      config.asks_for_admission = true;
      config.bootstrap = false;
    });
  }

  // The operator of members may give it a vote at any time, so it must not stay away for long.
  void before_faults() override {
    if (has("member_changes")) after(milliseconds(chance_.choose(800)), [this] { join(); });
  }

  void on_applied(GroupId group, const raft::Entry& entry) override {
    if (group != GroupId(0) || !raft::is_configuration(entry.kind)) return;
    was_admitted_ |= raft::decode_configuration(entry.data)->find(joiner_) != nullptr;
  }

  void play() override {
    if (has("member_changes") || chance_.chance(300'000)) return;
    sleep_up_to(milliseconds(800));
    join();
  }

  void after_healing() override {
    if (!knows_member_) join();
    const auto is_member = [this](Node& node, Deadline) {
      if (has("member_changes")) return was_admitted_;  // It may have been removed again.
      return node.raft().core(GroupId(0)).committed_configuration().find(joiner_) != nullptr;
    };
    achieve(kAnyNode, "a machine did not join", is_member);
    reached("all protocols: a machine joined");
  }

 private:
  static constexpr int kClosedPort = kRaftPort + 1;

  void join() {
    knows_member_ = true;
    restart(joiner_);
  }

  const NodeId joiner_{cluster_.first_nodes()};
  bool knows_member_ = false;
  bool was_admitted_ = false;
};

// The manual says to pin a group before its members are changed by hand.
class PinnedGroups : public DrawnEpisode {
 public:
  explicit PinnedGroups(StormDraft& draft) : DrawnEpisode(draft, "pinner") {}

  void before_faults() override { pin_groups(*this, true); }

  // A pin ends no open task. Such a task and the operator could undo each other's steps for ever.
  void after_healing() override {
    const auto is_idle = std::make_shared<bool>(false);
    const auto look = [is_idle](Env& env, Node& node) {
      const auto status = node.placement().status(Deadline::in(env.clock, milliseconds(500)));
      *is_idle |= status && std::ranges::none_of(status->directory.tasks, [](const auto& task) {
                    return task.state == placement::Task::State::open && task.moves_replica();
                  });
    };
    for (const sim::TrueTime limit = now() + std::chrono::seconds(5); !*is_idle && now() < limit;) {
      if (const auto leader = cluster_.leader_of(GroupId(0))) cluster_.spawn_client(*leader, look);
      sleep(milliseconds(100));
    }
  }
};

// The operator asks a node to stop, which it refuses if a group needs its machine.
void drain_a_node(BuiltInScript& s) {
  s.sleep_up_to(milliseconds(1500));
  const HttpResponse answer =
      s.ask_admin(s.draw_victim_of(s.nodes()), {"POST", "/admin/api/v1/cluster/drain", {}, "{}"});
  if (answer.status / 100 == 2) s.reached("operator: a node was drained");
  if (answer.status == 409) s.reached("operator: a drain was refused");
}

}  // namespace

void pin_groups(BuiltInScript& s, bool are_pinned) {
  for (GroupId group(0); group.value < s.storm().group_count(); group = group.next()) {
    s.achieve(kAnyNode, "a healthy cluster did not take an operator's order",
              [=, &s](Node& node, Deadline end) {
                return s.cluster().is_granted(
                    node.placement().change(placement::Pin{group, are_pinned}, end));
              });
  }
}

void add_member_changes(StormDraft& draft) {
  if (draft.has("placement") || draft.has("two_cores")) draft.add_episode<PinnedGroups>();
  draft.options.operations = {.interval = milliseconds(120), .transfers_per_thousand = 0};
  draft.options.joiners = 1 + draft.stream("joiners").choose(2);
}

void add_few_voters(StormDraft& draft) {
  // The fault budget of these shapes counts on three voters.
  if (draft.has("placement") || draft.has("two_cores")) draft.spare_durable_data();
  if (auto& operations = draft.options.operations) operations->voters_least = 1;
}

void add_transfers(StormDraft& draft) {
  if (auto& operations = draft.options.operations) {
    operations->transfers_per_thousand = 300;
  } else {
    operations = {.transfers_per_thousand = 1000, .changes_membership = false};
  }
}

void add_shard_moves(StormDraft& draft) {
  draft.options.shards = {.interval = milliseconds(pick<int>(draft.stream("moves"), {250, 100}))};
}

void add_wiped_machine(StormDraft& draft) {
  if (draft.has("damage")) return;  // That part wipes it, and counts what it has lost.
  // A node that may bootstrap needs this time to hear of the running cluster.
  draft.configure([](NodeConfig& config) { config.bootstrap_wait = milliseconds(100); });
  draft.add_script("wiper", Episode::Turn::together, wipe_a_machine);
}

void add_joining_machine(StormDraft& draft) {
  draft.options.joiners = 1;
  draft.allow_restarts();
  draft.add_episode<JoiningMachine>();
}

void add_drain(StormDraft& draft) {
  draft.add_script("drainer", Episode::Turn::together, drain_a_node);
}

}  // namespace keelson::scenarios

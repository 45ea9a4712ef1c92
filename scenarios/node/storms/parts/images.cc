// The parts that take images of disks, and start machines from them.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <ranges>

#include "admin/run_node.h"
#include "core/node/readiness.h"
#include "core/placement/placement.h"
#include "core/recovery/plan.h"
#include "core/recovery/recovery.h"
#include "core/runtime/address.h"
#include "scenarios/node/storms/harm/repair_operator.h"
#include "scenarios/node/storms/parts/adders.h"
#include "scenarios/node/storms/parts/image_episode.h"
#include "sim/disk/sim_disk.h"

namespace keelson::scenarios {

namespace {

bool spends_budget_later(const StormDraft& draft) {
  return draft.has("damage") || has_disaster(draft);
}

// One machine, or all, start from older images of their disks, while other faults go on.
class Restoring : public ImageEpisode {
 public:
  void after_healing() override { await_rejoining(); }

 protected:
  Restoring(StormDraft& draft, const std::string& name, const char* success)
      : ImageEpisode(draft, name), success_(success) {}

  void await_rejoining() {
    const auto has_rejoined = [this](std::size_t position) {
      const Node* const node = cluster_.node(position + 1);
      if (node == nullptr || !node->rollback().noticed_ms()) return false;
      // A machine that the operator has removed may never hear of that.
      if (has("member_changes")) return !find_missing_voter(storm_);
      return node->groups_before_rollback().empty() && node->readiness().is_node_ready();
    };
    if (!std::exchange(is_restored_, false)) return;
    const auto await_all = [&](bool may_ask) {
      await("rollback", "after faults ended, a restored machine did not rejoin",
            2 * storm_.options().liveness_bound, [&] {
              return std::ranges::all_of(victims_, has_rejoined) || (may_ask && is_operator_due());
            });
    };
    await_all(/*may_ask=*/true);
    if (is_operator_due()) {
      order_recovery();
      await_all(/*may_ask=*/false);
    }
    reached(success_);
  }

  // A later episode will spend the fault budget anew.
  void make_way() {
    if (is_restored_) sleep(4 * timeout_);
    calm_down();
    await_rejoining();
    await_voters();
    storm_.rage_on(timeout_);
  }

  bool has_image(std::size_t node) const { return std::ranges::count(victims_, node) > 0; }
  void expect_wipe_of(std::size_t node) { std::erase(victims_, node); }

  // Returns true once every node that has no image yet has seen a later state of these.
  bool take_images(const std::vector<std::size_t>& nodes) {
    if (!await_running(nodes)) return false;
    std::vector<Age> ages;
    for (const std::size_t node : nodes) {
      victims_.push_back(node);
      ages.push_back(age_of(node));
      restores_.push_back(storm_.take_image(node, ages.back().directory));
    }
    return holds_soon([&] { return have_peers_seen_more(victims_, ages); });
  }

  // The storm lasts at least as long as the fault.
  void strike_for_a_while(FaultKind kind, std::size_t node) {
    if (has_rules_of_0_10())
      return strike(kind, {node}, (kind == FaultKind::crash ? 4 : 3) * timeout_);
    const Duration span = draw_span();
    strike(kind, {node}, span);
    storm_.rage_on(span);
  }

  // Another episode may have wiped a disk meanwhile.
  bool are_disks_whole() {
    return !storm_.oracles().has_wiped() && storm_.nemesis().budget().harmed_count() == 0;
  }

  void restore(const FaultAction& outage) {
    const auto start = storm_.nemesis().strike_until(outage, "to start it from an older image");
    for (const auto& put_back : restores_) put_back();
    context_.world.ledger().injected("disk.rolled_back");
    context_.world.ledger().effective("disk.rolled_back");
    is_restored_ = true;
    storm_.keep_all_nodes();
    start();
    storm_.rage_on(4 * timeout_);
  }

 private:
  virtual bool is_operator_due() const { return false; }

  // The recovery gives up no acknowledged write, so all oracles go on.
  void order_recovery() {
    achieve(kAnyNode, "an operator could not recover a cluster from its images",
            [](Node& node, Deadline deadline) {
              const recovery::Plan advice = recovery::plan(node.recovery().survey(deadline));
              // No machine is lost, so a silent one is about to start.
              return advice.silent.empty() &&
                     node.recovery().recover(advice.ids(), {}, deadline).has_value();
            });
    reached("rollback: an operator gave up the write of a deposed leader");
  }

  const char* const success_;
  std::vector<std::size_t> victims_;
  std::vector<std::function<void()>> restores_;
  bool is_restored_ = false;
};

class RestoredImage : public Restoring {
 public:
  explicit RestoredImage(StormDraft& draft)
      : Restoring(draft, "hypervisor", "rollback: a restored machine rejoined"),
        goes_first_(spends_budget_later(draft) || has("cluster_images")) {}

  Turn turn() const override { return goes_first_ ? Turn::first : Turn::together; }

  void play() override {
    roll_back();
    if (goes_first_) make_way();
  }

 private:
  void roll_back() {
    storm_.rage_on(std::chrono::seconds(1));
    sleep_up_to(timeout_);
    if (storm_.nemesis().budget().harmed_count() > 0 || !take_images(machine_)) return;
    // The victim's promises matter most if one peer misses them, and the leader then goes down.
    if (chance_.chance(600'000)) {
      const FaultKind kind = chance_.chance(500'000) ? FaultKind::pause : FaultKind::isolate;
      strike_for_a_while(kind, 1 + chance_.choose(size()));
    }
    sleep_up_to(3 * timeout_);
    if (!are_disks_whole()) return;
    const auto leader = storm_.latest_leader();
    if (leader && chance_.chance(600'000)) strike_for_a_while(FaultKind::crash, *leader + 1);
    restore({.kind = FaultKind::crash, .targets = {machine_[0]}});
  }

  const bool goes_first_;
  const std::vector<std::size_t> machine_ =
      with_siblings(draw_victim(storm_.config().peers.size()));
};

// A backup tool takes one image after the other, while clients write. The last ones are taken when
// their machines have every applied entry, and the power fails at that moment. So no write is given
// up, and all oracles go on. The nodes must recover by themselves, unless is_operator_due().
class ClusterImages : public Restoring {
 public:
  explicit ClusterImages(StormDraft& draft)
      : Restoring(draft, "snapshotter", "rollback: a cluster went on from its images"),
        makes_way_(spends_budget_later(draft)) {}

  Turn turn() const override { return makes_way_ ? Turn::first : Turn::last; }

  void play() override {
    roll_back();
    if (makes_way_) make_way();
  }

  // A new group has nothing to lose before its first command.
  void on_applied(GroupId group, const raft::Entry& entry) override {
    const bool is_new = group.value >= config().group_count && !applied_.contains(group);
    if (is_new && entry.kind != raft::EntryKind::command) return;
    applied_[group] = std::max(applied_[group], {entry.index, entry.term});
  }

 private:
  // A deposed leader's log may end in a write that is newer than all others. The nodes cannot tell
  // that it was never acknowledged, so they keep it and ask. They have no other excuse for asking.
  bool is_operator_due() const override {
    for (std::size_t number = 1; number <= cluster_.size(); ++number) {
      const Node* const node = cluster_.node(number);
      if (node != nullptr && names_deposed_leader(node->obstacle_to_resuming())) return true;
    }
    return false;
  }

  bool names_deposed_leader(const std::string& obstacle) const {
    if (!obstacle.contains("two timelines")) return false;
    const auto numbers = std::views::iota(std::size_t{1}, cluster_.size() + 1);
    for (const auto [first, second] : std::views::cartesian_product(numbers, numbers)) {
      const NodeId best = cluster_.id_of(first), other = cluster_.id_of(second);
      if (!obstacle.contains(fmt::format("{} and {} are ", to_string(best), to_string(other))))
        continue;
      for (GroupId group(0); group.value < storm_.group_count(); group = group.next()) {
        if (obstacle.contains(fmt::format(" has in {}.", to_string(group))))
          return storm_.oracles().raft().has_newest_write_alone(other, best, group);
      }
    }
    return false;
  }

  void roll_back() {
    const std::size_t count = cluster_.first_nodes();
    const std::size_t newest = draw_victim(config().peers.size());  // A joiner has no vote.
    if (count == 1) return;
    // Most faults would keep the machines from seeing each other's later states.
    calm_down();
    if (storm_.oracles().has_wiped()) await_voters();
    if (!take_older_images(newest)) return;
    const bool has_new_group = storm_.options().places_groups && await_new_group();
    storm_.rage_on(2 * timeout_);
    sleep_up_to(has_new_group ? timeout_ / 10 : 2 * timeout_);
    if (!holds_by(now() + 4 * timeout_, [this] { return do_last_images_have_all(); })) return;
    if (has_new_group) reached("rollback: a group was younger than the images");
    // The older images must wait for a voter that starts late.
    const std::size_t late = chance_.choose(count);
    if (chance_.chance(400'000)) strike_for_a_while(FaultKind::crash, late + 1);
    restore({.kind = FaultKind::crash_all, .targets = {}});
    if (has("wiped_machine")) wipe_after_first_writes(newest);
  }

  bool take_older_images(std::size_t newest) {
    bool has_any = false;
    for (std::size_t turn = 1; turn < cluster_.first_nodes(); ++turn) {
      const std::vector<std::size_t> nodes = with_siblings(newest + turn);
      if (!await_running(nodes)) return false;
      if (!may_have_older_image(nodes[0])) continue;
      if (!take_images(nodes)) return false;
      has_any = true;
    }
    return has_any;
  }

  // Each group needs a voter among the last images. And the only voter of a group would serve from
  // an older one before any peer can tell it (docs/claim.md).
  bool may_have_older_image(std::size_t first) const {
    if (!storm_.options().places_groups && !has("member_changes")) return true;
    for (const std::size_t position : with_siblings(first)) {
      raft::RaftNode& raft = cluster_.node(position + 1)->raft();
      // The log of a machine outside of the cluster stands still.
      if (raft.core(GroupId(0)).configuration().find(cluster_.id_of(position + 1)) == nullptr)
        return false;
      for (const GroupId group : raft.groups()) {
        const raft::Configuration& members = raft.core(group).configuration();
        const auto stays = [&](NodeId id) {
          return members.is_voter(id) && machine_of(id).value != first + 1 &&
                 !has_image(cluster_.number_of(id) - 1);
        };
        if (members.is_voter(cluster_.id_of(position + 1)) &&
            std::ranges::none_of(members.nodes(), stays))
          return false;
      }
    }
    return true;
  }

  // Those two operators know only the first groups.
  bool await_new_group() {
    if (has("growth_orders") || has("member_changes") || !extras_.chance(600'000)) return false;
    const auto want_groups = [this](std::uint64_t each) {
      achieve(kLeader, "a healthy cluster did not take an operator's order",
              [order = placement::Configure{.groups_per_machine = each}](Node& node, Deadline end) {
                return node.placement().change(order, end).has_value();
              });
    };
    want_groups(2);
    const bool is_founded = holds_by(now() + std::chrono::seconds(8), [this] {
      return storm_.group_count() > config().group_count;
    });
    want_groups(0);
    return is_founded;
  }

  bool do_last_images_have_all() const {
    return std::ranges::all_of(applied_, [&](const auto& last) {
      for (std::size_t node = 0; node < cluster_.size(); ++node) {
        const NodeId id = cluster_.id_of(node + 1);
        if (!has_image(node) && storm_.oracles().raft().has_stored(id, last.first, last.second) &&
            checks_.last_members(last.first).is_voter(id))
          return true;
      }
      return false;
    });
  }

  // From its first write on, a new epoch must survive the loss of any disk. A group that has kept
  // its majority has no disk to spare until the images have rejoined.
  void wipe_after_first_writes(std::size_t newest) {
    const auto have_all_written = [this, before = applied_] {
      const auto has_written = [&](const auto& last) {
        const raft::Epoch epoch = raft::epoch_of(last.second.term);
        const auto earlier = before.find(last.first);
        if (earlier != before.end()) return epoch > raft::epoch_of(earlier->second.term);
        // A new group may have needed no recovery, and still lack the vote of an older image. Or no
        // founder's image had it, and another node has begun it alone.
        if (epoch == raft::Epoch()) return !find_missing_voter(storm_);
        return storm_.oracles().members_of(last.first).voters_count() > 2;
      };
      return applied_.size() == storm_.group_count() && std::ranges::all_of(applied_, has_written);
    };
    if (!holds_by(now() + 20 * timeout_, have_all_written)) return;
    const std::size_t victim = extras_.chance(500'000) ? extras_.choose(size()) : newest;
    for (const std::size_t node : with_siblings(victim)) {
      expect_wipe_of(node);
      lose_disk(node + 1);
    }
    reached("rollback: a disk was lost after the first writes");
  }

  const bool makes_way_;
  sim::ChoiceStream& extras_ = stream("storm/snapshotter/extras");
  EpochChecks checks_{storm_};
  std::map<GroupId, raft::LogStart> applied_;
};

// The copy's network shows every address that it dials to `route`, which may change or refuse it.
class RoutedNetwork : public Network {
 public:
  using Route = std::function<std::optional<Address>(const Address&)>;
  RoutedNetwork(Network& network, Route route) : network_(network), route_(std::move(route)) {}

  Result<std::unique_ptr<keelson::Listener>> listen(const Address& asked) override {
    return network_.listen(split_core(asked).address);
  }
  Result<std::unique_ptr<Connection>> connect(const Address& asked, Deadline deadline) override {
    if (const auto address = route_(asked)) return network_.connect(*address, deadline);
    return Error{ErrorCode::unavailable, asked + " refuses the connection"};
  }

 private:
  Network& network_;
  const Route route_;
};

// Peers that have lost their marks cannot tell a copy from its original.
bool keeps_marks(const StormDraft& draft) {
  return !draft.has("wiped_machine") && !draft.has("member_changes");
}

// An operator rehearses a restore: a copy of one machine starts beside the cluster, and is
// recovered. The original then restarts. The cluster's oracles see whatever harm the copy does.
//
// Or the recovered copy takes the address of its original. The other machines are then an old
// majority that returns to a recovered node. In the end the operator decides for their data.
class CopiedMachine : public ImageEpisode {
 public:
  CopiedMachine(StormDraft& draft, bool takes_address)
      : ImageEpisode(draft, "rehearser"),
        names_originals_(chance_.chance(400'000) && keeps_marks(draft)),
        takes_address_(takes_address) {
    for (std::size_t core = 0; core < originals_.size(); ++core) {
      copies_.push_back(&context_.world.add_machine(fmt::format("copy{}", core + 1)));
    }
  }

  Turn turn() const override { return takes_address_ ? Turn::last : Turn::together; }

  void play() override {
    if (takes_address_) calm_down();
    sleep_up_to(2 * timeout_);
    if (!await_running(originals_)) return;
    std::vector<Age> ages;
    for (std::size_t core = 0; core < copies_.size(); ++core) {
      ages.push_back(age_of(originals_[core]));
      start_copy(core);
    }
    const auto is_ready = [&] {
      return recovered_cores_ == copies_.size() &&
             ((!names_originals_ && !takes_address_) || have_peers_seen_more(originals_, ages));
    };
    if (holds_soon(is_ready)) takes_address_ ? meet_old_majority() : meet_cluster();
    kill_copies();
  }

 private:
  void kill_copies() {
    for (sim::Machine* const copy : copies_) copy->kill();
  }

  void meet_old_majority() {
    const auto start_original =
        strike_until(FaultKind::kill, {originals_[0] + 1}, "while its copy has its address");
    sleep_up_to(4 * timeout_);  // The others may or may not have a leader by then.
    give_address_to_copy();
    // The copy dials no original yet, so a node that it has refused has called it.
    const auto was_reached = [this] {
      return copies_[0]->is_running() && !first_copy_->parted_peers().empty();
    };
    if (holds_soon(was_reached)) {
      reached("copy: an old majority reached a recovered node");
      sleep(3 * timeout_);
      probe_old_majority();
      // The nodes must remember what they have found, whatever happens to them.
      kill_copies();
      storm_.rage_on(2 * timeout_);
      for (const std::size_t node : old_majority()) {
        if (chance_.chance(700'000)) strike(FaultKind::crash, {node}, timeout_ / 4);
      }
      sleep(4 * timeout_);
      probe_old_majority();
    }
    cluster_.reroute({});
    storm_.keep_all_nodes();
    start_original();
  }

  // In half of the runs, only one node reaches it, which may be a follower or a sibling.
  void give_address_to_copy() {
    const std::vector<std::size_t> others = old_majority();
    const bool has_one = !others.empty() && chance_.chance(500'000);
    const std::size_t only = has_one ? others[chance_.choose(others.size())] : 0;
    cluster_.reroute([this, only](std::size_t from, const Address& asked) {
      const auto [address, core] = split_core(asked);
      const bool is_taken = address == Cluster::address(originals_[0] + 1, kRaftPort);
      return is_taken && (only == 0 || from == only) ? address_of_copy(core.value_or(0)) : asked;
    });
  }

  // Returns the numbers of the nodes on the other founders' machines.
  std::vector<std::size_t> old_majority() const {
    std::vector<std::size_t> nodes;
    for (std::size_t number = 1; number <= size(); ++number) {
      const bool is_founder = config().peers.contains(machine_of(cluster_.id_of(number)));
      if (is_founder && std::ranges::count(originals_, number - 1) == 0) nodes.push_back(number);
    }
    return nodes;
  }

  void probe_old_majority() {
    constexpr std::pair<int, const char*> kProbes[] = {{kS3Port, "/healthz/leader"},
                                                       {kDynamodbPort, "/healthz/leader"},
                                                       {kSqsPort, "/sqs_leader_health"},
                                                       {kAdminPort, "/admin/healthz/leader"}};
    for (const std::size_t node : old_majority()) {
      const auto& [port, target] = kProbes[chance_.choose(std::size(kProbes))];
      if (ask(node, {.target = target}, port).status != 200) continue;
      // The claim's own oracle does not know the copy, and the report must not say that none got
      // 200.
      context_.report.count(kStaleProbes);
      context_.report.count(kStaleProbesWith200);
      fail("copy", "old majority",
           fmt::format("n{} answers {} with 200, although its side has reached a member "
                       "in a later epoch",
                       node, target));
    }
  }

  void meet_cluster() {
    reached("copy: a copy of a machine was recovered");
    reaches_originals_ = true;
    // A copy that starts again does not know that it has served.
    if (chance_.chance(500'000)) {
      kill_copies();
      for (sim::Machine* const copy : copies_) copy->restart();
    }
    sleep_up_to(timeout_);
    const Duration span = has_rules_of_0_10() ? timeout_ : draw_span();
    strike(FaultKind::kill, {originals_[0] + 1}, span);
    sleep(span + timeout_);
    for (std::size_t number = 1; number <= cluster_.size(); ++number) {
      Node* const node = cluster_.node(number);
      if (node == nullptr || node->recovery().epochs().known().empty()) continue;
      context_.fail("copy", "recovery", fmt::format("the copy's recovery has reached n{}", number));
    }
  }

  void start_copy(std::size_t core) {
    sim::Machine& copy = *copies_[core];
    copy.disk().fill(cluster_.machine(originals_[core] + 1).disk().visible_content());
    copy.start([this, core, config = config_of(core)](Env& own) {
      RoutedNetwork network(own.network, std::bind_front(&CopiedMachine::route, this));
      Env env{own.clock,   network,     own.disk,           own.random, own.scheduler,
              own.workers, own.process, own.stop_requested, own.log,    own.marks};
      TaskGroup rescuer(env.scheduler);
      const auto on_started = [&](Node& node) {
        if (core == 0) first_copy_ = &node;
        if (reaches_originals_) return;
        rescuer.spawn("recover", [this, core, &env, &node] {
          if (core == 0) recover(env, node);
          await_recovery(env, node);
        });
      };
      (void)run_node(env, config,
                     {.on_started = on_started, .on_stopping = [&] { rescuer.stop(); }});
    });
  }

  // The operator's --peers has only the founders. It gives them new addresses, or forgets to.
  NodeConfig config_of(std::size_t core) const {
    NodeConfig config = cluster_.node(originals_[core] + 1)->config();
    std::erase_if(config.peers, [&](const auto& peer) {
      return !storm_.config().peers.contains(peer.first) &&
             !share_machine(peer.first, config.node_id);
    });
    for (auto& [id, address] : config.peers) {
      if (!names_originals_) address = fmt::format("spare-{}:{}", to_string(id), kRaftPort);
      if (share_machine(id, config.node_id)) address = address_of_copy(0);
    }
    config.join.clear();
    config.raft_listen = address_of_copy(core);
    config.s3_listen = config.dynamodb_listen = config.sqs_listen = config.admin_listen =
        copies_[core]->name() + ":0";
    config.shared_listen.clear();
    config.batch_hook = {};
    config.on_state_row = {};
    return config;
  }

  Address address_of_copy(std::size_t core) const {
    return fmt::format("{}:{}", copies_[core]->name(), kRaftPort);
  }

  std::optional<Address> route(const Address& asked) {
    const auto [address, core] = split_core(asked);
    if (address == address_of_copy(0)) return address_of_copy(core.value_or(0));
    for (std::size_t first = 1; first <= cluster_.first_nodes(); ++first) {
      if (address != Cluster::address(first, kRaftPort)) continue;
      if (!names_originals_) {
        context_.fail("copy", "address",
                      "a copy with only new addresses has dialled its original at " + asked);
      }
      if (!reaches_originals_) break;
      reached("copy: a recovered copy dialled its original");
      const NodeId id = node_on_core(NodeId(first), core.value_or(0));
      const std::size_t position = cluster_.number_of(id) - 1;
      if (std::ranges::count(originals_, position) > 0)
        storm_.oracles().note_call_of_copy(position);
      return Cluster::address(position + 1, kRaftPort);
    }
    return std::nullopt;
  }

  void recover(Env& env, Node& node) {
    for (bool is_done = false; !is_done;) {
      env.scheduler.sleep_for(timeout_ / 2);
      const Deadline deadline = Deadline::in(env.clock, 8 * timeout_);
      const recovery::Plan advice = recovery::plan(node.recovery().survey(deadline));
      is_done = node.recovery().recover(advice.ids(), advice.silent, deadline).has_value();
    }
  }

  // A sibling that has not heard of the recovery is like a machine that has moved. It may take the
  // place of its original, and the oracles would not follow it there.
  void await_recovery(Env& env, Node& node) {
    while (node.recovery().epochs().known().empty()) env.scheduler.sleep_for(timeout_ / 2);
    env.scheduler.sleep_for(timeout_ / 2);
    ++recovered_cores_;
  }

  const std::vector<std::size_t> originals_ =
      with_siblings(draw_victim(storm_.config().peers.size()));
  const bool names_originals_;
  const bool takes_address_;
  const Node* first_copy_ = nullptr;   // It is valid while that machine runs.
  std::vector<sim::Machine*> copies_;  // By core.
  std::size_t recovered_cores_ = 0;
  bool reaches_originals_ = false;
};

}  // namespace

void add_restored_image(StormDraft& draft) {
  draft.spare_durable_data();
  if (spends_budget_later(draft)) draft.allow_calm();
  draft.add_episode<RestoredImage>();
}

void add_cluster_images(StormDraft& draft) {
  draft.allow_calm();
  draft.spare_durable_data();
  draft.add_episode<ClusterImages>();
}

void add_copied_machine(StormDraft& draft) {
  const bool takes_address = keeps_marks(draft) && draft.stream("old majority").chance(550'000);
  if (takes_address) {
    draft.allow_calm();
    draft.allow_restarts();
  }
  draft.additions.emplace_back([&draft, takes_address](Storm& storm) {
    storm.add(std::make_unique<CopiedMachine>(draft, takes_address));
  });
}

}  // namespace keelson::scenarios

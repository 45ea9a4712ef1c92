// The parts that take images of disks, and start machines from them.
#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "admin/run_node.h"
#include "core/node/readiness.h"
#include "core/recovery/plan.h"
#include "core/recovery/recovery.h"
#include "core/runtime/address.h"
#include "scenarios/node/storms/parts/adders.h"
#include "sim/disk/sim_disk.h"

namespace keelson::scenarios {

namespace {

class ImageEpisode : public DrawnEpisode {
 protected:
  using DrawnEpisode::DrawnEpisode;

  // How far the log of an image has come.
  struct Age {
    Incarnation directory;
    std::uint64_t batches_max;
  };

  // Lets the storm go on for up to ten election timeouts.
  bool holds_soon(const std::function<bool()>& condition) {
    for (int look = 0; look < 100 && !condition(); ++look) {
      sleep(timeout_ / 10);
    }
    return condition();
  }
  bool await_running(const std::vector<std::size_t>& nodes) {
    const auto runs = [this](std::size_t node) { return cluster_.node(node + 1) != nullptr; };
    return holds_soon([&] { return std::ranges::all_of(nodes, runs); });
  }

  // REQUIRES: the node runs.
  Age age_of(std::size_t node) const {
    // The mark lacks a batch that is being synced, and the seals and cuts of a node by itself.
    constexpr std::uint64_t kUntold = 8;
    const auto text = cluster_.machine(node + 1).disk().read_visible("IDENTITY");
    return {storage::decode_identity(text.value_or(""))->incarnation,
            cluster_.node(node + 1)->marks().own().synced + kUntold};
  }

  // This is the assumption of docs/claim.md. Any peer may lose power, and be the first to connect.
  bool have_peers_seen_more(const std::vector<std::size_t>& imaged,
                            const std::vector<Age>& ages) const {
    for (std::size_t peer = 0; peer < cluster_.size(); ++peer) {
      if (std::ranges::count(imaged, peer) > 0) continue;
      const auto file = cluster_.machine(peer + 1).disk().read_durable(raft::PeerMarks::kPath);
      auto marks = raft::PeerMarks::decode(file.value_or(""));
      for (const Age& age : ages) {
        if (marks[age.directory].synced <= age.batches_max) return false;
      }
    }
    return true;
  }

  const Duration timeout_ = storm_.config().election_timeout;
};

// One machine, or all, start from older images of their disks, while other faults go on.
class Restoring : public ImageEpisode {
 public:
  void after_healing() override {
    const auto has_rejoined = [this](std::size_t position) {
      const Node* const node = cluster_.node(position + 1);
      return node != nullptr && node->rollback().noticed_ms() &&
             node->groups_before_rollback().empty() && node->readiness().is_node_ready();
    };
    if (!is_restored_) return;
    await("rollback", "after faults ended, a restored machine did not rejoin",
          2 * storm_.options().liveness_bound,
          [&] { return std::ranges::all_of(victims_, has_rejoined); });
    reached(success_);
  }

 protected:
  Restoring(StormDraft& draft, const std::string& name, const char* success)
      : ImageEpisode(draft, name), success_(success) {}

  // Returns true once every node that has no image yet has seen a later state of these.
  bool take_images(const std::vector<std::size_t>& nodes) {
    if (!await_running(nodes) || storm_.nemesis().budget().harmed_count() > 0) return false;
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
  const char* const success_;
  std::vector<std::size_t> victims_;
  std::vector<std::function<void()>> restores_;
  bool is_restored_ = false;
};

class RestoredImage : public Restoring {
 public:
  explicit RestoredImage(StormDraft& draft)
      : Restoring(draft, "hypervisor", "rollback: a restored machine rejoined") {}

  void play() override {
    storm_.rage_on(std::chrono::seconds(1));
    sleep_up_to(timeout_);
    if (!take_images(machine_)) return;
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

 private:
  const std::vector<std::size_t> machine_ =
      with_siblings(draw_victim(storm_.config().peers.size()));
};

// A backup tool takes one image after the other, while clients write. The last is taken when its
// machine has every applied entry, and the power fails at that moment. So no write is given up: the
// nodes must recover without an operator, and all oracles go on.
class ClusterImages : public Restoring {
 public:
  explicit ClusterImages(StormDraft& draft)
      : Restoring(draft, "snapshotter", "rollback: a cluster went on from its images") {}

  void play() override {
    const std::size_t count = cluster_.size();
    const std::size_t newest = draw_victim(config().peers.size());  // A joiner has no vote.
    if (count == 1) return;
    // Most faults would keep the machines from seeing each other's later states.
    calm_down();
    for (std::size_t turn = 1; turn < count; ++turn) {
      if (!take_images({(newest + turn) % count})) return;
    }
    storm_.rage_on(2 * timeout_);
    const auto has_all = [&] { return has_every_applied_entry(newest); };
    sleep_up_to(2 * timeout_);
    if (!holds_by(now() + 4 * timeout_, has_all) || !are_disks_whole()) return;
    // The older images must wait for a voter that starts late.
    const std::size_t late = chance_.choose(count);
    if (chance_.chance(400'000)) strike_for_a_while(FaultKind::crash, late + 1);
    restore({.kind = FaultKind::crash_all, .targets = {}});
  }

  Turn turn() const override { return Turn::last; }

  void on_applied(GroupId group, const raft::Entry& entry) override {
    applied_[group] = std::max(applied_[group], {entry.index, entry.term});
  }

 private:
  bool has_every_applied_entry(std::size_t node) const {
    return std::ranges::all_of(applied_, [&](const auto& last) {
      return storm_.oracles().raft().has_stored(cluster_.id_of(node + 1), last.first, last.second);
    });
  }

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

// Peers that have lost their marks, or have none, cannot tell a copy from its original.
bool keeps_marks(const StormDraft& draft) {
  return !draft.has("mixed_versions") && !draft.has("wiped_machine") &&
         !draft.has("member_changes");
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
      return Cluster::address(cluster_.number_of(id), kRaftPort);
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
  draft.add_episode<RestoredImage>();
}

void add_cluster_images(StormDraft& draft) {
  draft.allow_calm();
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

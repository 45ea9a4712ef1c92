// An operator rehearses a restore: a copy of one machine starts beside the cluster, and is
// recovered. The original then restarts. The cluster's oracles see whatever harm the copy does.
#include <fmt/format.h>

#include <algorithm>

#include "admin/run_node.h"
#include "core/recovery/advice.h"
#include "core/recovery/recovery.h"
#include "core/runtime/address.h"
#include "scenarios/node/storms/parts/images.h"

namespace keelson::scenarios {

namespace {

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

class CopiedMachine : public ImageEpisode {
 public:
  explicit CopiedMachine(StormDraft& draft)
      : ImageEpisode(draft, "rehearser"),
        // Peers that have lost their marks, or have none, cannot tell a copy from its original.
        names_originals_(chance_.chance(400'000) && !draft.has("mixed_versions") &&
                         !draft.has("wiped_machine") && !draft.has("member_changes")) {
    for (std::size_t core = 0; core < originals_.size(); ++core) {
      copies_.push_back(&context_.world.add_machine(fmt::format("copy{}", core + 1)));
    }
  }

  void play() override {
    sleep_up_to(2 * timeout_);
    if (!await_running(originals_)) return;
    std::vector<Age> ages;
    for (std::size_t core = 0; core < copies_.size(); ++core) {
      ages.push_back(age_of(originals_[core]));
      start_copy(core);
    }
    const auto is_ready = [&] {
      return recovered_cores_ == copies_.size() &&
             (!names_originals_ || have_peers_seen_more(originals_, ages));
    };
    if (holds_soon(is_ready)) meet_cluster();
    for (sim::Machine* const copy : copies_) copy->kill();
  }

 private:
  void meet_cluster() {
    reached("copy: a copy of a machine was recovered");
    reaches_originals_ = true;
    // A copy that starts again does not know that it has served.
    if (chance_.chance(500'000)) {
      for (sim::Machine* const copy : copies_) copy->kill();
      for (sim::Machine* const copy : copies_) copy->restart();
    }
    sleep_up_to(timeout_);
    strike(FaultKind::kill, {originals_[0] + 1}, timeout_);
    sleep(2 * timeout_);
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
      const recovery::Advice advice = advise(node.recovery().survey(deadline));
      is_done = node.recovery().recover(advice.groups, advice.silent, deadline).has_value();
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
  std::vector<sim::Machine*> copies_;  // By core.
  std::size_t recovered_cores_ = 0;
  bool reaches_originals_ = false;
};

}  // namespace

void add_copied_machine(StormDraft& draft) {
  draft.add_episode<CopiedMachine>();
}

}  // namespace keelson::scenarios

// The parts in which an operator does the daily work.
#include "scenarios/node/storms/parts/drawn_episode.h"

namespace keelson::scenarios {

namespace {

using std::chrono::milliseconds;

// All nodes of a machine lose their disks, and start with the same flags.
class WipedMachine : public DrawnEpisode {
 public:
  WipedMachine(Storm& storm, StormDraft& draft) : DrawnEpisode(storm, draft, "wiper") {}

  void play() override {
    if (!wait_up_to(milliseconds(800)) || storm_.nemesis().budget().harmed_count() > 0) return;
    if (storm_.oracles().has_rolled_back()) return;
    for (const std::size_t node : with_siblings(chance_.choose(storm_.config().peers.size()))) {
      storm_.nemesis().lose_disk(node);
    }
    context_.report.reached("all protocols: a wiped machine started with the same flags");
  }
};

// One more machine learns the address of one member, and asks to be admitted.
class JoiningMachine : public DrawnEpisode {
 public:
  JoiningMachine(Storm& storm, StormDraft& draft) : DrawnEpisode(storm, draft, "installer") {
    storm.keep_all_nodes();
    draft.flags.emplace_back([this](NodeConfig& config) {
      if (config.node_id != joiner_) return;
      config.peers = {{joiner_, config.peers.at(joiner_)}};
      config.join = {Cluster::address(1, knows_member_ ? kRaftPort : kClosedPort)};
      config.asks_for_admission = true;
      config.bootstrap = false;
    });
  }

  void play() override {
    if (!chance_.chance(300'000) && wait_up_to(milliseconds(800))) join();
  }

  void after_healing() override {
    if (!knows_member_) join();
    const auto is_member = [joiner = joiner_](Node& node, Deadline) {
      return node.raft().core(GroupId(0)).committed_configuration().find(joiner) != nullptr;
    };
    if (achieve_in_node(context_, cluster_, 0, "a machine did not join", is_member)) {
      context_.report.reached("all protocols: a machine joined");
    }
  }

 private:
  static constexpr int kClosedPort = kRaftPort + 1;

  void join() {
    knows_member_ = true;
    restart(joiner_.value - 1);
  }

  const NodeId joiner_{cluster_.first_nodes()};
  bool knows_member_ = false;
};

// The operator asks a node to stop, which it refuses if a group needs its machine.
class Drain : public DrawnEpisode {
 public:
  Drain(Storm& storm, StormDraft& draft) : DrawnEpisode(storm, draft, "drainer") {}

  void play() override {
    if (!wait_up_to(milliseconds(1500))) return;
    const HttpResponse answer = ask_as_operator(1 + chance_.choose(cluster_.size()),
                                                {"POST", "/admin/api/v1/cluster/drain", {}, "{}"});
    if (answer.status / 100 == 2) context_.report.reached("operator: a node was drained");
    if (answer.status == 409) context_.report.reached("operator: a drain was refused");
  }
};

}  // namespace

void add_member_changes(StormDraft& draft) {
  draft.options.operations = {.interval = milliseconds(120), .transfers_per_thousand = 0};
  draft.options.joiners = 1 + draft.stream("joiners").choose(2);
}

void add_few_voters(StormDraft& draft) {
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
  draft.add_episode<WipedMachine>();
}

void add_joining_machine(StormDraft& draft) {
  draft.options.joiners = 1;
  draft.allow_restarts();
  draft.add_episode<JoiningMachine>();
}

void add_drain(StormDraft& draft) {
  draft.add_episode<Drain>();
}

}  // namespace keelson::scenarios

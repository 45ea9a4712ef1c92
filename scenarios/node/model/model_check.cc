#include "scenarios/node/model/model_check.h"

#include <map>
#include <set>
#include <utility>

#include "core/storage/data_directory.h"
#include "scenarios/base/scenario.h"
#include "scenarios/node/cluster/cluster.h"
#include "scenarios/node/model/replica_steps.h"
#include "sim/disk/sim_disk.h"

namespace keelson::scenarios {

namespace {

// By directory that was rolled back: the directories that have seen a later state of it.
using Witnesses = std::map<Incarnation, std::set<Incarnation>>;

// In the model this replica is wiped. So it must hear nothing from a witness, and from other peers
// nothing that it could count, or whose answer they could count.
class RolledBackReplica final : public raft::ReplicaObserver {
 public:
  RolledBackReplica(model::GroupModel& group, const raft::Options& options,
                    const std::set<Incarnation>& witnesses)
      : group_(group),
        self_(group.replica_of(options.id, options.incarnation)),
        witnesses_(witnesses) {}

  void on_received(NodeId from, Incarnation incarnation, const raft::Message& message) override {
    // A sibling was restored with it, and cannot tell. Two siblings never vote in one group.
    if (share_machine(from, group_.directory(self_).node)) return;
    // Every peer tells the epochs that it knows, as refused votes, as soon as it connects.
    const auto* const vote = std::get_if<raft::RequestVoteReply>(&message);
    if (vote != nullptr && !vote->vote_granted && !witnesses_.contains(incarnation)) {
      group_.shared().context.report.reached("model: an image heard an epoch from another image");
      return;
    }
    // A replica that ends its term for a repair asks for votes, but does not count them. A real
    // candidate also sends a pre-vote, or entries once it has won.
    const auto* const request = std::get_if<raft::RequestVote>(&message);
    if (request != nullptr && !request->pre_vote && !request->leadership_transfer &&
        !witnesses_.contains(incarnation)) {
      group_.shared().context.report.reached("model: an image heard another image end its term");
      return;
    }
    group_.fail(
        self_, "greet.has_forgotten_nothing",
        "its disk was rolled back, and it listens to " + to_string(from) + " as the same member");
  }
  void on_sent(NodeId, const raft::Message&) override {}
  void on_write(const raft::Ready&) override {}
  void on_synced(raft::WriteId) override {}
  std::uint64_t on_read_asked() override { return 0; }
  void on_read_confirmed(std::uint64_t, raft::LogIndex) override {}
  void on_read_under_lease(raft::LogIndex) override {}

 private:
  model::GroupModel& group_;
  const model::Replica self_;
  const std::set<Incarnation>& witnesses_;
};

}  // namespace

// The same machines may hold one cluster after another, for instance after a restore.
class ModelCheck::Groups {
 public:
  explicit Groups(RunContext& context)
      : shared{.context = context,
               .listener = dynamic_cast<model::StepListener*>(context.watcher)} {}

  model::GroupModel& group_of(sim::Machine& machine, const raft::StartedReplica& replica) {
    const auto [cluster, is_new] = clusters_.try_emplace(replica.options.incarnation, newest_);
    if (is_new) {
      // The file may have been damaged since the node read it.
      const auto text = machine.disk().read_visible("IDENTITY");
      if (const auto identity = storage::decode_identity(text ? *text : Bytes())) {
        cluster->second = newest_ = storage::identity_of_cluster(identity->founders);
      }
    }
    return groups_.try_emplace({cluster->second, replica.group}, shared, replica.group)
        .first->second;
  }
  model::GroupModel& default_group() { return groups_.at({newest_, GroupId(0)}); }

  // An image has lost what its directory had seen, and a later directory never saw it.
  void roll_back(Incarnation directory) {
    std::set<Incarnation>& own = rolled_back[directory];
    for (const auto& [peer, cluster] : clusters_) {
      if (!rolled_back.contains(peer)) own.insert(peer);
    }
    for (auto& [other, witnesses] : rolled_back) witnesses.erase(directory);
  }

  model::Shared shared;
  Witnesses rolled_back;

 private:
  std::map<Incarnation, ClusterIdentity> clusters_;
  ClusterIdentity newest_;
  std::map<std::pair<ClusterIdentity, GroupId>, model::GroupModel> groups_;
};

ModelCheck::ModelCheck(RunContext& context, Cluster& cluster)
    : groups_(std::make_unique<Groups>(context)) {
  cluster.observe_replicas(
      [this](sim::Machine& machine,
             const raft::StartedReplica& replica) -> std::unique_ptr<raft::ReplicaObserver> {
        model::GroupModel& group = groups_->group_of(machine, replica);
        const auto image = groups_->rolled_back.find(replica.options.incarnation);
        if (image != groups_->rolled_back.end()) {
          return std::make_unique<RolledBackReplica>(group, replica.options, image->second);
        }
        return std::make_unique<model::ReplicaSteps>(group, replica);
      });
}

ModelCheck::~ModelCheck() {
  for (std::size_t kind = 0; kind < model::kKinds; ++kind) {
    groups_->shared.context.report.reached(model::kStepPaths[kind], groups_->shared.taken[kind]);
  }
}

std::uint64_t ModelCheck::begin_probe() {
  return ++groups_->shared.probes;
}

void ModelCheck::on_rolled_back(Incarnation directory) {
  groups_->roll_back(directory);
}

// Any sibling may have confirmed the probe, and its disk may have been wiped since.
void ModelCheck::on_probe_passed(NodeId machine, std::uint64_t probe) {
  model::GroupModel& group = groups_->default_group();
  model::Step answer{.kind = model::Kind::answer, .probe = probe};
  for (model::Replica n = 1; n <= group.last_replica(); ++n) {
    const model::Directory& directory = group.directory(n);
    if (machine_of(directory.node) != machine) continue;
    if (answer.replica != 0 && directory.last_confirmed.value < answer.term) continue;
    answer.replica = n;
    answer.term = directory.last_confirmed.value;
  }
  if (answer.replica == 0) answer.replica = group.replica_of(machine, Incarnation());
  group.take(answer);
}

}  // namespace keelson::scenarios

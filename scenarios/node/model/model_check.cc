#include "scenarios/node/model/model_check.h"

#include <map>
#include <utility>

#include "core/storage/data_directory.h"
#include "scenarios/node/cluster/cluster.h"
#include "scenarios/node/model/replica_steps.h"
#include "scenarios/stage/scenario.h"
#include "sim/disk/sim_disk.h"

namespace keelson::scenarios {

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

  model::Shared shared;

 private:
  std::map<Incarnation, ClusterIdentity> clusters_;
  ClusterIdentity newest_;
  std::map<std::pair<ClusterIdentity, GroupId>, model::GroupModel> groups_;
};

ModelCheck::ModelCheck(RunContext& context, Cluster& cluster)
    : groups_(std::make_unique<Groups>(context)) {
  cluster.observe_replicas([this](sim::Machine& machine, const raft::StartedReplica& replica) {
    return std::make_unique<model::ReplicaSteps>(groups_->group_of(machine, replica), replica);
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

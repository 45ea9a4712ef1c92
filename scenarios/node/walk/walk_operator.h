// The operator of a walk. It changes members, spreads the news of removals, and forces recoveries.
// Each step of a recovery may come early, late or twice, so the core must refuse what is unsafe.
#pragma once

#include <map>
#include <vector>

#include "scenarios/node/walk/walked_cluster.h"

namespace keelson::scenarios {

class WalkOperator {
 public:
  // The arguments outlive this object.
  WalkOperator(WalkedCluster& cluster, sim::ChoiceStream& draws)
      : cluster_(cluster), draws_(draws) {}

  // A learner may be promoted before it has caught up, as by `promote --force`.
  void change_members(NodeId leader);
  void remove(NodeId leader, NodeId member);
  // Tells the node of the last removal that a leader has reported, which may be out of date.
  void tell_removal(NodeId id);

  // Chooses a new epoch, which this node is to begin.
  void plan_recovery(NodeId founder);
  std::size_t recoveries() const { return recoveries_.size(); }
  // Asks the node for its part of the nth recovery.
  void recover(NodeId id, std::size_t nth);
  raft::Epoch newest_epoch() const;

 private:
  struct Recovery {
    DiskSet founder = 0;
    raft::Entry first;
  };

  void propose(NodeId leader, const raft::Configuration& next);

  WalkedCluster& cluster_;
  sim::ChoiceStream& draws_;
  std::map<NodeId, raft::LogIndex> removals_;
  std::vector<Recovery> recoveries_;
};

}  // namespace keelson::scenarios

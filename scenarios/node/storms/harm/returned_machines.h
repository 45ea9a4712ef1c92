// ReturnedMachines: the oracle and the operator for lost machines that return with their disks.
//
// A disk that has applied a client's write which a recovery's founder lacked must not be
// overwritten. The oracle knows that from the entries that each machine has applied. The operator
// chooses the recovered side, and empties the superseded machines as the runbook says.
#pragma once

#include <map>
#include <set>
#include <utility>

#include "core/recovery/fork.h"
#include "scenarios/node/storms/built_in_script.h"
#include "scenarios/node/storms/harm/epoch_checks.h"

namespace keelson::scenarios {

class ReturnedMachines : public PartialObserver {
 public:
  // REQUIRES: no node has started, and this object outlives their processes.
  explicit ReturnedMachines(BuiltInScript& script) : s_(script) {}

  // These machines take no part in the recovery that follows.
  void give_up(std::set<NodeId> machines) { lost_ = std::move(machines); }

  // These two run the world. The first waits until each node of those machines has entered the
  // latest epoch or is superseded, and returns false if that takes longer.
  bool await_news(Duration bound);
  // REQUIRES: no fault strikes.
  void choose_recovered_side();

 private:
  struct Write {
    recovery::TermEnd entry;
    Incarnation directory;
  };

  void on_applied(const sim::Machine& machine, GroupId group, const raft::Entry& entry) override;
  void on_appointed(const sim::Machine& machine, GroupId group,
                    const raft::Configuration& members) override;
  void on_installed(const sim::Machine& machine, GroupId group,
                    const raft::StateLabel& label) override;
  void on_removed(const sim::Machine& machine, GroupId group) override;
  void check_has_nothing_more(NodeId id, GroupId group);
  void check_has_cause(NodeId id);
  bool can_spare(NodeId machine) const;
  NodeId id_of(const sim::Machine& machine) const;
  const raft::Raft* replica(NodeId id, GroupId group) const;

  BuiltInScript& s_;
  std::set<NodeId> lost_;
  raft::Epoch epoch_;  // The latest that a node has begun.
  std::map<std::pair<NodeId, GroupId>, Write> last_writes_;
  std::map<GroupId, recovery::TermEnd> founders_logs_;
};

}  // namespace keelson::scenarios

// EpochChecks: each voter that survives into a new epoch must keep its vote there.
//
// A voter has survived if its disk is sealed for that epoch, unless that disk was replaced and has
// nothing of the group. QuorumChecks counts the durable copies of each write against the same first
// members. So no write of a new epoch is acknowledged on fewer copies than a majority of the
// survivors.
#pragma once

#include <map>
#include <utility>

#include "scenarios/node/storms/storm.h"

namespace keelson::scenarios {

// An observer that overrides only what it needs.
class PartialObserver : public ApplyObserver {
 protected:
  void on_applied(const sim::Machine&, GroupId, const raft::Entry&) override {}
  void on_installed(const sim::Machine&, GroupId, const raft::StateLabel&) override {}
  void on_state(const sim::Machine&, GroupId, raft::LogIndex, std::uint64_t) override {}
};

class EpochChecks : public PartialObserver {
 public:
  // REQUIRES: no node has started, and this object outlives their processes.
  explicit EpochChecks(Storm& storm);

  // Returns the latest that a node has applied. REQUIRES: one has applied an entry of the group.
  const raft::Configuration& last_members(GroupId group) const {
    return members_.at(group).rbegin()->second;
  }

 private:
  void on_starting(const sim::Machine& machine, const NodeConfig& config) override;
  void on_founded(const sim::Machine& machine, GroupId group,
                  const raft::Configuration& founders) override;
  void on_applied(const sim::Machine& machine, GroupId group, const raft::Entry& entry) override;
  void on_appointed(const sim::Machine& machine, GroupId group,
                    const raft::Configuration& members) override;
  raft::Configuration members_in_log(std::size_t number, GroupId group);

  Storm& storm_;
  std::string cluster_id_;
  std::map<GroupId, raft::Configuration> founders_;
  // Each holds from an entry on.
  std::map<GroupId, std::map<std::pair<raft::Term, raft::LogIndex>, raft::Configuration>> members_;
};

}  // namespace keelson::scenarios

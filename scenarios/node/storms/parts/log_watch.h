// LogWatch: follows the voters of each group and the shard map through the entries that nodes
// apply, and fails the run if two replicas differ at one index.
#pragma once

#include <map>
#include <set>

#include "core/kv/shard_map.h"
#include "scenarios/node/cluster/cluster.h"
#include "scenarios/stage/scenario.h"

namespace keelson::scenarios {

class LogWatch : public ApplyObserver {
 public:
  // Each group begins with the voters `config.peers`.
  LogWatch(RunContext& context, const NodeConfig& config);

  // These two are current until a recovery or a restore.
  const std::map<GroupId, raft::Configuration>& groups() const { return groups_; }
  const kv::ShardMap& shards() const { return shards_; }
  // Returns the last index that any node has applied, for each group.
  const std::map<GroupId, raft::LogIndex>& applied() const { return seen_; }
  kv::Timestamp latest_stamp() const { return latest_stamp_; }

  // Each replica of the group may now apply its own log, committed or not, until the next epoch.
  void note_sealed(GroupId group) { sealed_.insert(group); }
  // A restored cluster uses the indexes after its backup again.
  void note_restore() {
    seen_.clear();
    digests_.clear();
  }

 private:
  void on_applied(const sim::Machine& machine, GroupId group, const raft::Entry& entry) override;
  void on_installed(const sim::Machine&, GroupId, const raft::StateLabel&) override {}
  void on_state(const sim::Machine& machine, GroupId group, raft::LogIndex index,
                std::uint64_t digest) override;

  RunContext& context_;
  std::map<GroupId, raft::Configuration> groups_;
  kv::ShardMap shards_;
  kv::Timestamp latest_stamp_;
  std::map<GroupId, raft::LogIndex> seen_;
  std::set<GroupId> sealed_;
  std::map<std::pair<GroupId, raft::LogIndex>, std::uint64_t> digests_;
};

}  // namespace keelson::scenarios

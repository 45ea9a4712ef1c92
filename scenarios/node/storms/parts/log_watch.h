// LogWatch: follows the voters of each group and the shard map through the entries that nodes
// apply.
#pragma once

#include <map>

#include "core/kv/shard_map.h"
#include "scenarios/node/cluster/cluster.h"

namespace keelson::scenarios {

class LogWatch : public ApplyObserver {
 public:
  // Each group begins with the voters `config.peers`.
  explicit LogWatch(const NodeConfig& config);

  // These two are current until a recovery or a restore.
  const std::map<GroupId, raft::Configuration>& groups() const { return groups_; }
  const kv::ShardMap& shards() const { return shards_; }
  // Returns the last index that any node has applied, for each group.
  const std::map<GroupId, raft::LogIndex>& applied() const { return seen_; }
  kv::Timestamp latest_stamp() const { return latest_stamp_; }

 private:
  void on_applied(const sim::Machine& machine, GroupId group, const raft::Entry& entry) override;
  void on_installed(const sim::Machine&, GroupId, const raft::StateLabel&) override {}
  void on_state(const sim::Machine&, GroupId, raft::LogIndex, std::uint64_t) override {}

  std::map<GroupId, raft::Configuration> groups_;
  kv::ShardMap shards_;
  kv::Timestamp latest_stamp_;
  std::map<GroupId, raft::LogIndex> seen_;
};

}  // namespace keelson::scenarios

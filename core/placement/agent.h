// Agent: each node's part in placement. It answers roll calls, measures the groups that the node
// leads, and takes the steps that the planner asks for.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "core/base/cluster_identity.h"
#include "core/coordinator/coordinator.h"
#include "core/placement/cuts.h"
#include "core/placement/messages.h"

namespace keelson::placement {

struct Options {
  NodeId self;
  Incarnation incarnation;
  ClusterIdentity cluster;
  std::size_t cores = 1;                        // This many nodes share the machine and its disk.
  std::map<NodeId, Address> peers = {};         // Has the addresses that no configuration has.
  Duration interval = std::chrono::seconds(1);  // The time between roll calls.
  std::uint64_t disk_reserve_bytes = 0;         // This much of the disk does not count as free.
  // Adds a group that the planner has created to this node.
  std::function<Result<void>(const NewGroup&, Deadline)> adopt_group = {};
};

std::vector<Shard> shards_of(const kv::ShardMap& map);

class Agent {
 public:
  // The references outlive this object.
  Agent(Env& env, const Options& options, raft::RaftNode& raft, kv::StateStore& state,
        kv::Coordinator& coordinator);

  Survey answer(const RollCall& call);
  // Errors: those of RaftNode::change_configuration() and RaftNode::transfer_leadership().
  Result<void> take(const Step& step, Deadline deadline);
  // Measures the groups whose size is out of date, if roll calls come. Suspends, often for long.
  void measure_groups();

  // Returns the group as a recent roll call described it, or null.
  const GroupReport* heard_of(GroupId group) const;

 private:
  struct Measures {
    raft::Term term;
    std::optional<std::uint64_t> bytes = {};
    std::optional<Part> half = {};
    raft::LogIndex measured_index = {};
    Instant measure_after = {};
    std::uint64_t work = 0;  // The processor time up to the last report, in microseconds.
    std::optional<Instant> reported_at = {};
  };

  GroupReport report_on(GroupId group);
  std::uint64_t load_since_last_report(GroupId group);
  Measures& measures_of(GroupId group);
  Result<void> move_shard(const Step& step, Deadline deadline);
  raft::ConfigurationChange change_of(const Step& step) const;
  Address address_of(NodeId machine) const;
  Sizes sizes_of(GroupId group);

  Env& env_;
  const Options& options_;
  raft::RaftNode& raft_;
  kv::StateStore& state_;
  kv::Coordinator& coordinator_;
  std::map<GroupId, Measures> measures_;
  std::vector<GroupReport> heard_;
  Instant heard_until_;  // The last roll call counts as recent until then.
};

}  // namespace keelson::placement

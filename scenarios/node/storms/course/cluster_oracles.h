// ClusterOracles: the oracles that watch the nodes of a storm from outside.
//
// They learn of restarts, empty disks and pauses from the machines, and of cuts from the network,
// so it does not matter who has caused those. They go on through every recovery, and begin anew
// with a restored cluster.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "scenarios/base/scenario.h"
#include "scenarios/node/cluster/cluster.h"
#include "scenarios/node/model/model_check.h"
#include "scenarios/node/oracles/lease_checks.h"
#include "scenarios/node/oracles/log_tap.h"
#include "scenarios/node/oracles/shard_checks.h"
#include "scenarios/node/oracles/turn_check.h"
#include "scenarios/node/oracles/wire_tap.h"
#include "scenarios/node/storms/course/node_watch.h"
#include "scenarios/node/storms/course/storm_options.h"
#include "scenarios/node/workloads/probe_workload.h"

namespace keelson::scenarios {

class EntryChecks;

// Nodes are named by their positions, from 0.
class ClusterOracles : public ApplyObserver {
 public:
  // The arguments outlive this object. REQUIRES: the cluster has not started, and tells it all.
  ClusterOracles(RunContext& context, Cluster& cluster, const NodeConfig& config,
                 const StormOptions& options);
  ~ClusterOracles() override;

  // Returns the options with which probes report to these oracles.
  ProbeWorkloadOptions probe_options(const sim::LinkConditions& links);
  // Begins to compare the leases, unless it has begun.
  void start();
  // Checks what has waited for the end of the run.
  void check();

  // The logs end here. The next node that starts with another cluster id begins new ones.
  void end_logs();
  // A script changes members, so the logs say from now on who belongs to a group.
  void follow_members() { follows_members_ = true; }
  // The storm's operator gives this order to a leader whose members are `seen`. Returns a function
  // that withdraws the order.
  std::function<void()> note_order(GroupId group, const raft::Configuration& seen,
                                   const raft::ConfigurationChange& order);
  // False if nothing but a planner changes members.
  bool may_have_orders() const {
    return !options_.knows_all_orders || options_.changes_members() || follows_members_;
  }
  // See Storm::take_image().
  std::function<void()> take_image(std::size_t node, Incarnation directory);

  ProbeClaim& claim() { return claim_; }
  StaleProbes& stale_probes() { return stale_probes_; }
  const RaftChecks& raft() const { return logs_->raft; }
  const LogTap& log_of(std::size_t node) const { return *logs_->taps[node]; }
  const NodeWatch& watch() const { return watch_; }
  NodeWatch& watch() { return watch_; }
  bool follows_logs() const { return !logs_->have_ended; }
  // The number grows with each restore. What was known of the earlier logs is void then.
  std::uint64_t logs_begun() const { return logs_begun_; }
  // Returns the latest members that any node has applied.
  raft::Configuration members_of(GroupId group) const;
  const std::vector<kv::ShardMap>& shard_maps() const { return logs_->shards.maps(); }
  sim::TrueTime last_heard(std::size_t reader, std::size_t writer) const {
    return logs_->wire->last_read(cluster_.machine(reader + 1), cluster_.machine(writer + 1));
  }
  std::size_t group_count() const { return group_count_; }
  std::optional<std::size_t> latest_leader() const;
  bool belongs_to(GroupId group, std::size_t node) const;
  // False if a script has left some node without a vote in the group.
  bool do_all_vote(GroupId group) const;
  // True if the node has all again that it had ever promised.
  bool is_whole(std::size_t node) const;
  // True if some node has lost its disk, and is not whole again.
  bool lacks_a_disk() const;
  bool has_wiped() const { return !logs_->wiped.empty(); }
  // The node cannot tell a peer that knows its copy from one that knows its own lost past.
  void note_call_of_copy(std::size_t node) { called_by_copy_.insert(node); }
  bool has_rolled_back() const { return !rolled_back_.empty(); }

 private:
  // These follow the logs of one cluster.
  struct Logs {
    std::string cluster_id;
    RaftChecks raft;
    StampCheck stamps;
    ShardChecks shards;
    std::unique_ptr<WireTap> wire = {};
    std::vector<std::unique_ptr<LogTap>> taps = {};
    std::map<GroupId, raft::Configuration> members = {};  // The latest that were applied.
    std::set<std::size_t> wiped = {};
    bool have_ended = false;
  };

  void on_starting(const sim::Machine& machine, const NodeConfig& config) override;
  void on_started(const sim::Machine& machine) override;
  void on_applied(const sim::Machine& machine, GroupId group, const raft::Entry& entry) override;
  void on_result(GroupId group, const raft::Entry& entry, BytesView result) override;
  void on_installed(const sim::Machine& machine, GroupId group,
                    const raft::StateLabel& label) override;
  void on_appointed(const sim::Machine& machine, GroupId group,
                    const raft::Configuration& members) override;
  void on_founded(const sim::Machine& machine, GroupId group,
                  const raft::Configuration& founders) override;
  void on_removed(const sim::Machine& machine, GroupId group) override;
  void on_row(const sim::Machine& machine) override {
    turn_check_.on_row(cluster_.number_of(machine), context_.world.now());
  }
  void on_state(const sim::Machine& machine, GroupId group, raft::LogIndex index,
                std::uint64_t digest) override;

  void begin_logs(const std::string& cluster_id);
  void read_restored_logs();
  void note_members(GroupId group, const raft::Configuration& members);
  void watch_nodes();
  void watch_way_of_probes(std::size_t node);
  bool has_state(std::size_t node) const;
  bool is_admitted(std::size_t node) const;
  void check_no_false_rollback();
  NodeId id_of(const sim::Machine& machine) const {
    return cluster_.id_of(cluster_.number_of(machine));
  }

  RunContext& context_;
  Cluster& cluster_;
  const NodeConfig& config_;
  const StormOptions& options_;
  std::size_t group_count_ = config_.group_count;
  ProbeClaim claim_;
  StaleProbes stale_probes_{cluster_, claim_, context_.report};
  TurnCheck turn_check_{context_.report, config_.state_slice_rows};
  NodeWatch watch_{context_, cluster_, *this};
  std::unique_ptr<ModelCheck> model_;
  std::unique_ptr<LeaseChecks> leases_;  // It is null without leases, or with broken clocks.
  std::unique_ptr<EntryChecks> entries_;
  std::unique_ptr<Logs> logs_;
  std::uint64_t logs_begun_ = 0;
  bool compares_leases_ = false;
  bool follows_members_ = false;
  std::map<GroupId, std::multiset<NodeId>> seats_ordered_away_;
  std::set<std::size_t> rolled_back_;
  std::set<std::size_t> called_by_copy_;
  std::map<std::size_t, sim::TrueTime> last_stalled_;
  Duration allowance_of_probes_{};  // It covers the conditions that the plan gives to all links.
};

}  // namespace keelson::scenarios

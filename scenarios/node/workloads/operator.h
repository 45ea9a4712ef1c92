// The operators who work at drawn times while a storm rages: one of members, and one of shards.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "core/base/bytes.h"
#include "core/raft/raft_node.h"
#include "scenarios/base/report.h"
#include "scenarios/base/scenario.h"
#include "scenarios/node/cluster/cluster.h"
#include "scenarios/node/cluster/member_role.h"
#include "scenarios/node/oracles/probe_claim.h"
#include "scenarios/node/oracles/raft_checks.h"
#include "scenarios/node/workloads/victims.h"
#include "sim/choices.h"
#include "sim/world.h"

namespace keelson::scenarios {

// This fiber tells the claim when a handover of the default group has ended.
inline constexpr const char* kFiberOfHandover = "handover by the operator";

// Returns the next change that brings the node to this role, or nothing if it has the role. Without
// an `address`, a new member has that of its simulated machine.
std::optional<raft::ConfigurationChange> step_to_role(const raft::Configuration& present, NodeId id,
                                                      MemberRole role, const Address& address = {});

struct OperatorOptions {
  std::size_t groups = 1;
  // Between two things that it does, from half of it to one and a half.
  Duration interval = std::chrono::milliseconds(200);
  // What share of them are transfers of leadership; the others change the membership.
  std::uint32_t transfers_per_thousand = 300;
  bool changes_membership = true;
  // Voters of a group: it removes none below and adds none above.
  std::size_t voters_least = 3;
  std::size_t voters_most = 5;
};

// Operator: changes who belongs to a cluster, and hands leadership over, while a storm goes on.
//
// It knows what an operator's console shows, and asks the node that leads. What it asks for may be
// refused, be lost, or happen although nobody says so: it looks again and goes on. When the storm
// is over it makes the membership of every group that of the default group, so that a majority of
// the cluster means something again; a healed cluster must carry that out.
class Operator {
 public:
  // The arguments outlive the operator, which must outlive the cluster's processes.
  Operator(sim::World& world, Cluster& cluster, const OperatorOptions& options, ProbeClaim& claim,
           Report& report);

  void start();
  // Begins nothing more, except to settle.
  void stop() { is_stopped_ = true; }

  void aim_at(Victims& victims) { victims_ = &victims; }
  // Each answer is compared with the logs that `logs` returns, unless that is null.
  void check_answers_by(std::function<const RaftChecks*()> logs) { logs_ = std::move(logs); }
  // The listener hears of each change of members before a leader does. The function that it returns
  // is called if the leader refuses the order for certain.
  using OrderListener = std::function<std::function<void()>(GroupId, const raft::Configuration&,
                                                            const raft::ConfigurationChange&)>;
  void tell_orders_to(OrderListener listener) { on_order_ = std::move(listener); }
  // It gives no orders of its own while it rests.
  void set_resting(bool is_resting) { is_resting_ = is_resting; }
  // The same, for the storm's own reason. Its end must not end an episode's rest.
  void set_awaiting_snapshot(bool awaits) { awaits_snapshot_ = awaits; }

  // Gives the leader of the default group one more order, now.
  void order_transfer();
  void order_change();

  // From now on makes every group's membership that of the default group, without learners.
  void settle();
  // True when every leader reports the membership that settle() asked for, after a quorum has
  // confirmed it as the leader, and nothing that was asked for earlier can change it any more.
  bool is_settled() const;
  // The voters of the default group, as its leader knows them, with those that have lost their disk
  // and get their vote back; empty until settle() has found a leader that a quorum confirms. A
  // machine's first node stands for a sibling that has its vote.
  std::vector<NodeId> voters() const;

 private:
  using Change = raft::ConfigurationChange;
  using Reign = std::pair<NodeId, raft::Term>;

  void act();
  GroupId draw_group();
  NodeId draw_node(const std::vector<NodeId>& from);
  void settle_more();
  // The node that leads the group by its own word, if any does.
  Node* leader_of(GroupId group) const;
  // The same, if a quorum has confirmed it in its present term since settle() was called.
  Node* confirmed_leader_of(GroupId group) const;
  static Reign reign_of(Node& leader, GroupId group);
  void confirm(Node& leader, GroupId group);
  void transfer(Node& leader, GroupId group);
  std::optional<Change> draw_change(GroupId group, const raft::Configuration& present);
  // One step from `present` towards these voters and no learners.
  static std::optional<Change> step_towards(const std::vector<NodeId>& wanted,
                                            const raft::Configuration& present);
  void carry_out(Node& leader, GroupId group, const Change& change);
  // `wanted` has the index of the members from which the change was ordered.
  void check_granted(GroupId group, const raft::Configuration& wanted, raft::LogIndex index);
  void check_refused(GroupId group, const raft::Configuration& wanted, const Error& error,
                     const raft::Configuration& present);

  sim::World& world_;
  Cluster& cluster_;
  const OperatorOptions options_;
  ProbeClaim& claim_;
  bool is_resting_ = false;
  bool awaits_snapshot_ = false;
  Report& report_;
  sim::ChoiceStream& chance_;
  Victims* victims_ = nullptr;
  bool is_stopped_ = false;
  bool is_settling_ = false;
  std::function<const RaftChecks*()> logs_;
  OrderListener on_order_;
  std::uint64_t changes_ordered_ = 0;
  std::map<GroupId, Reign> confirmed_;
  // Every fiber that carries out an order holds a copy, until it ends or dies with its process.
  const std::shared_ptr<const bool> orders_ = std::make_shared<const bool>(true);
};

// ShardOperator: splits shards and moves them between groups while a storm goes on, as an operator
// with a console would: it asks any node, by the map that the node shows it, and what it asks for
// may be refused, be lost, or happen although nobody says so.
struct ShardOperatorOptions {
  // Between two things that it does, from half of it to one and a half.
  Duration interval = std::chrono::milliseconds(200);
  // What share of them are splits; the others are moves.
  std::uint32_t splits_per_thousand = 300;
  std::size_t shards_most = 12;  // Above that it splits no more.
  // Where it may split, beside anywhere: keys that clients use.
  std::vector<Bytes> keys = {};
  std::size_t groups = 1;
};

class ShardOperator {
 public:
  // The arguments outlive the operator, which must outlive the cluster's processes.
  ShardOperator(sim::World& world, Cluster& cluster, ShardOperatorOptions options, Report& report);

  void start();
  void stop() { is_stopped_ = true; }
  void set_paused(bool is_paused) { is_paused_ = is_paused; }
  void aim_at(Victims& victims) { victims_ = &victims; }

  // Each answer is compared with the log's shard maps, unless `maps` returns none.
  using ShardMaps = std::function<const std::vector<kv::ShardMap>&()>;
  void check_answers_by(ShardMaps maps) { maps_ = std::move(maps); }

  // Whether no shard is moving, by what every one of these nodes (from 1) knows.
  bool is_settled(const std::vector<std::size_t>& nodes) const;

 private:
  void act();
  void check_granted(const kv::ShardChange& change, std::uint64_t version);
  kv::ShardChange draw_split();
  kv::ShardChange draw_move(const kv::ShardMap& known);

  sim::World& world_;
  Cluster& cluster_;
  const ShardOperatorOptions options_;
  Report& report_;
  sim::ChoiceStream& chance_;
  Victims* victims_ = nullptr;
  bool is_stopped_ = false;
  bool is_paused_ = false;
  ShardMaps maps_;
};

// What an operator does inside the nodes' processes. These functions run the world, and return
// false if the run has failed. Scripts use them through BuiltInScript.

// These two stand for the number of a node.
inline constexpr std::size_t kAnyNode = 0;        // Each attempt goes to the next one.
inline constexpr std::size_t kLeader = SIZE_MAX;  // Whichever leads the group at the moment.

using NodeWork = std::function<bool(Node&, Deadline)>;

// Repeats the work in the process of node `number` until it returns true. After 20 s the run fails
// with the message `what`. REQUIRES: the node is not paused meanwhile.
bool achieve_in_node(RunContext& context, Cluster& cluster, std::size_t number, const char* what,
                     const NodeWork& work, GroupId group = GroupId(0));

// Turns placement on. The planner creates no groups, and a machine is lost after a second of
// silence.
bool turn_placement_on(RunContext& context, Cluster& cluster);

// Does the same, and waits until g0 has no keys, each other group has three voters, and one of them
// is a sibling if machines have several cores. REQUIRES: a healthy cluster of at least three
// groups.
bool spread_groups(RunContext& context, Cluster& cluster);

}  // namespace keelson::scenarios

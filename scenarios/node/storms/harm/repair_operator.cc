#include "scenarios/node/storms/harm/repair_operator.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/recovery/plan.h"
#include "core/recovery/recovery.h"
#include "core/repair/state_replacement.h"
#include "core/state/state_damage.h"
#include "scenarios/node/cluster/catch_up_wait.h"
#include "sim/disk/sim_disk.h"

namespace keelson::scenarios {

namespace {

std::optional<ClusterTrouble> trouble_of_member(Cluster& cluster, GroupId group, NodeId id,
                                                const raft::Member& member) {
  Node* const node = cluster.node(cluster.number_of(id));
  if (node == nullptr) {
    return ClusterTrouble{"a node does not start",
                          to_string(id) + " does not run after its damage"};
  }
  if (const std::string problem = node->state_replacement().problem(); !problem.empty()) {
    return ClusterTrouble{
        "a state is not repaired",
        fmt::format("the state of {} is not repaired: {}", to_string(id), problem)};
  }
  const bool may_stand = node->raft().has_group(group) && node->raft().core(group).may_stand();
  if (member.is_voter ? may_stand : !member.regains_vote) return std::nullopt;
  return ClusterTrouble{"a group is not whole",
                        fmt::format("{} lacks its voter {}", to_string(group), to_string(id))};
}

// A node keeps a damaged state for as long as a healthy group has no other voter. The new one comes
// from the members of its other groups. A promotion is refused until that node has caught up.
void add_second_voters(Node& node, Deadline deadline) {
  raft::RaftNode& raft = node.raft();
  std::map<NodeId, raft::Member> others;
  for (const auto& [group, error] : node.state().damage().groups()) {
    others.merge(std::map(raft.core(group).configuration().members));
  }
  others.erase(node.config().node_id);
  if (others.empty()) return;
  const auto& [id, member] = *others.begin();
  for (const GroupId group : raft.groups()) {
    const raft::Configuration present = raft.core(group).configuration();
    if (present.voters_count() > 1 || node.state().damage().is_corrupt(group)) continue;
    if (const auto step = step_to_role(present, id, MemberRole::voter, member.address))
      (void)raft.change_configuration(group, *step, present.index, deadline);
  }
}

}  // namespace

std::optional<ClusterTrouble> find_trouble(Cluster& cluster, std::size_t groups) {
  for (std::size_t number = 1; number <= cluster.size(); ++number) {
    if (cluster.start_failure(number).empty()) continue;
    return ClusterTrouble{"a node does not start",
                          fmt::format("n{} does not run after its damage: {}", number,
                                      cluster.start_failure(number))};
  }
  for (GroupId group(0); group.value < groups; group = group.next()) {
    const auto leader = cluster.leader_of(group);
    if (!leader)
      return ClusterTrouble{"a group has no leader", to_string(group) + " has no leader"};
    const raft::Raft& core = cluster.node(*leader)->raft().core(group);
    for (const auto& [id, member] : core.committed_configuration().members) {
      if (auto trouble = trouble_of_member(cluster, group, id, member)) return trouble;
    }
  }
  return std::nullopt;
}

std::optional<ClusterTrouble> find_missing_voter(Storm& storm) {
  Cluster& cluster = storm.cluster();
  if (auto trouble = find_trouble(cluster, storm.group_count())) return trouble;
  for (GroupId group(0); group.value < storm.group_count(); group = group.next()) {
    const raft::Raft& leader =
        cluster.node(cluster.leader_of(group).value_or(1))->raft().core(group);
    for (const auto& [id, member] : leader.committed_configuration().members) {
      if (!member.is_voter) continue;
      const raft::Raft& voter = cluster.node(cluster.number_of(id))->raft().core(group);
      if (voter.incarnation() == member.incarnation) continue;
      return ClusterTrouble{"a group is not whole", fmt::format("{} names an earlier disk of {}",
                                                                to_string(group), to_string(id))};
    }
  }
  return std::nullopt;
}

bool begin_checkpoint(RunContext& context, Cluster& cluster, std::size_t number) {
  sim::SimDisk& disk = cluster.machine(number).disk();
  disk.set_conditions({.at_power_loss = {.lose_write_per_million = 500'000}});
  bool has_begun = false;
  disk.lose_writes([&has_begun](const std::string& path, std::uint64_t) {
    has_begun = has_begun || path == "state/state.db";
    return false;  // It only watches.
  });
  cluster.spawn_client(number, [](Env&, Node& node) { (void)node.raft().compact_now(); });
  (void)context.run_until([&] { return has_begun; },
                          context.world.now() + std::chrono::milliseconds(100));
  disk.lose_writes({});
  return has_begun;
}

void RepairOperator::compact(std::size_t node) {
  cluster_.spawn_client(node + 1, [](Env&, Node& asked) { (void)asked.raft().compact_now(); });
}

void RepairOperator::accept_losses() {
  cluster_.spawn_client(storm_.core().front() + 1, [](Env& env, Node& node) {
    (void)node.recovery().accept_losses(Deadline::in(env.clock, std::chrono::seconds(1)));
  });
}

// The second compaction begins the -wal file anew.
void RepairOperator::compact_all() {
  for (int round = 0; round < 2; ++round) {
    for (std::size_t node = 0; node < cluster_.size(); ++node) compact(node);
    storm_.context().run_for(std::chrono::milliseconds(100));
  }
}

// The node may end meanwhile. Then the operator tries again later.
void RepairOperator::work_at(std::size_t number, std::function<void(Env&, Node&)> work) {
  const auto is_done = std::make_shared<bool>(false);
  cluster_.spawn_client(number, [work = std::move(work), is_done](Env& env, Node& node) {
    work(env, node);
    *is_done = true;
  });
  (void)storm_.context().run_until([&] { return *is_done || cluster_.node(number) == nullptr; },
                                   storm_.context().world.now() + std::chrono::seconds(6));
}

bool RepairOperator::read_plan_for_later() {
  work_at(1 + chance_.choose(cluster_.size()), [this](Env& env, Node& node) {
    const auto plan = read_plan_at(env, node, Deadline::in(env.clock, std::chrono::seconds(5)));
    if (plan && !plan->groups.empty()) announced_.note(*plan);
  });
  return announced_.has_noted();
}

void RepairOperator::follow_advice() {
  const bool compacts = chance_.chance(500'000);  // That frees the values to which no row refers.
  work_at(1 + chance_.choose(cluster_.size()), [this, compacts](Env& env, Node& node) {
    if (compacts) (void)node.raft().compact_now();
    recover_at(env, node, Deadline::in(env.clock, std::chrono::seconds(5)));
    if (storm_.options().changes_members())
      add_second_voters(node, Deadline::in(env.clock, std::chrono::seconds(1)));
  });
}

std::optional<recovery::Plan> RepairOperator::read_plan_at(Env& env, Node& node,
                                                           Deadline deadline) {
  if (auto plan = announced_.read_plan(node.recovery(), deadline)) return plan;
  env.scheduler.sleep_for(std::chrono::milliseconds(50));
  return announced_.read_plan(node.recovery(), deadline);
}

void RepairOperator::recover_at(Env& env, Node& node, Deadline deadline) {
  const std::optional<recovery::Plan> plan = read_plan_at(env, node, deadline);
  // No machine is lost, so a silent one is about to start.
  if (!plan || plan->groups.empty() || !plan->silent.empty()) return;
  const auto recovered = announced_.order(node.recovery(), *plan, {}, deadline);
  if (!recovered) return;
  for (const recovery::Recovered& group : *recovered) {
    listed_.insert(listed_.end(), group.lost.begin(), group.lost.end());
    if (group.last_index == raft::LogIndex()) listed_.emplace_back();  // It began empty.
  }
}

bool RepairOperator::has_warned_of_old_values() const {
  return std::ranges::count(listed_, kv::KeyRange()) > 0;
}

bool RepairOperator::has_listed(const kv::KeyRange& keys) const {
  return std::ranges::any_of(listed_,
                             [&](const kv::KeyRange& lost) { return lost.intersects(keys); });
}

}  // namespace keelson::scenarios

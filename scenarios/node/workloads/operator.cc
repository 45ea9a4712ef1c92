// Tested by the scenarios membership_change, replace_node and transfer.
#include "scenarios/node/workloads/operator.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <string_view>
#include <variant>

#include "core/base/check.h"
#include "core/kv/spread.h"
#include "core/placement/placement.h"
#include "scenarios/base/client_trace.h"
#include "scenarios/node/cluster/catch_up_wait.h"
#include "scenarios/node/oracles/member_checks.h"

namespace keelson::scenarios {

namespace {

// Shorter than the grace of a node that is told to stop, which does not wait for these fibers.
constexpr Duration kGrantWait = std::chrono::milliseconds(150);
constexpr Duration kSettleInterval = std::chrono::milliseconds(50);

std::vector<NodeId> members_where(const raft::Configuration& configuration, bool is_voter) {
  std::vector<NodeId> found;
  for (const auto& [id, member] : configuration.members) {
    if (member.is_voter == is_voter) found.push_back(id);
  }
  return found;
}

// The planner admits siblings to the default group, where they stay learners.
bool is_left_to_planner(GroupId group, NodeId id) {
  return group == GroupId(0) && core_of(id) > 0;
}

// Returns the members that the operator may change.
raft::Configuration own_members(Node& leader, GroupId group) {
  raft::Configuration present = leader.raft().core(group).configuration();
  // A recovery that goes on from a sibling's replica gives it a vote in the default group, too.
  std::erase_if(present.members, [=](const auto& each) {
    const auto& [id, member] = each;
    return is_left_to_planner(group, id) && !member.is_voter && !member.regains_vote;
  });
  return present;
}

// What the change is called in reports and marks.
std::string_view mark_of(const raft::ConfigurationChange& change) {
  constexpr std::string_view kNames[] = {"operator: learner added", "operator: learner promoted",
                                         "operator: voter demoted", "operator: member removed",
                                         "operator: voter replaced"};
  static_assert(std::size(kNames) == std::variant_size_v<raft::ConfigurationChange>);
  return kNames[change.index()];
}

constexpr Duration kOrderPatience = std::chrono::milliseconds(500);

Duration limit_of_operator(Cluster& cluster) {
  constexpr Duration kUsual = std::chrono::seconds(20);
  for (std::size_t number = 1; number <= cluster.size(); ++number) {
    if (Node* const node = cluster.node(number))
      return stretched(kUsual, node->config().election_timeout);
  }
  return kUsual;
}

const raft::Configuration* members_at_leader(Cluster& cluster, GroupId group) {
  for (std::size_t number = 1; number <= cluster.size(); ++number) {
    Node* const node = cluster.node(number);
    if (node == nullptr || !node->coordinator().client().leads(group)) continue;
    return &node->raft().core(group).committed_configuration();
  }
  return nullptr;
}

bool are_groups_spread(Cluster& cluster, Node& node) {
  const kv::ShardMap& map = node.coordinator().shards();
  if (map.move() || std::ranges::count(map.shards(), GroupId(0), &kv::Shard::group) > 0) {
    return false;
  }
  bool lacks_sibling = node.config().cores > 1;
  for (GroupId group(1); group.value < node.config().group_count; group = group.next()) {
    const raft::Configuration* const members = members_at_leader(cluster, group);
    if (members == nullptr || members->voters_count() != 3) return false;
    for (const NodeId id : members->nodes()) {
      if (core_of(id) > 0 && members->is_voter(id)) lacks_sibling = false;
    }
  }
  return !lacks_sibling;
}

}  // namespace

std::optional<raft::ConfigurationChange> step_to_role(const raft::Configuration& present, NodeId id,
                                                      MemberRole role, const Address& address) {
  const auto member = present.members.find(id);
  if (member == present.members.end()) {
    if (role == MemberRole::none) return std::nullopt;
    return raft::AddLearner{
        id, address.empty() ? Cluster::address(machine_of(id).value, kRaftPort) : address, {}};
  }
  if (role == MemberRole::none) return raft::Remove{id};
  if (member->second.is_voter == (role == MemberRole::voter)) return std::nullopt;
  if (role == MemberRole::voter) return raft::Promote{.id = id};
  return raft::Demote{id};
}

Operator::Operator(sim::World& world, Cluster& cluster, const OperatorOptions& options,
                   ProbeClaim& claim, Report& report)
    : world_(world), cluster_(cluster), options_(options), claim_(claim), report_(report),
      chance_(world.choices().stream("operator")) {}

void Operator::start() {
  chance_.begin_item();
  const auto spread = static_cast<std::uint64_t>(options_.interval.count()) + 1;
  const Duration delay =
      options_.interval * 3 / 2 - Duration(static_cast<std::int64_t>(chance_.choose(spread)));
  world_.at(world_.now() + delay, [this] {
    if (is_stopped_) return;
    act();
    start();
  });
}

GroupId Operator::draw_group() {
  const GroupId drawn(chance_.choose(options_.groups));
  const std::optional<Bytes> row = victims_ != nullptr ? victims_->row() : std::nullopt;
  Node* const node = leader_of(drawn);
  const GroupId aimed = row && node != nullptr ? node->coordinator().group_of(*row) : drawn;
  return aimed.value < options_.groups ? aimed : drawn;
}

NodeId Operator::draw_node(const std::vector<NodeId>& from) {
  const NodeId drawn = from[chance_.choose(from.size())];
  if (victims_ == nullptr) return drawn;
  const NodeId aimed =
      cluster_.id_of(1 + victims_->node(cluster_.number_of(drawn) - 1, cluster_.size()));
  return std::ranges::count(from, aimed) > 0 ? aimed : drawn;
}

void Operator::act() {
  const GroupId group = draw_group();
  Node* const leader = leader_of(group);
  if (leader == nullptr || is_resting_ || awaits_snapshot_) return;
  if (chance_.chance(options_.transfers_per_thousand * 1000)) return transfer(*leader, group);
  if (!options_.changes_membership) return;
  const auto change = draw_change(group, own_members(*leader, group));
  if (change) carry_out(*leader, group, *change);
}

void Operator::order_transfer() {
  chance_.begin_item();
  if (Node* const leader = leader_of(GroupId(0))) transfer(*leader, GroupId(0));
}

void Operator::order_change() {
  Node* const leader = leader_of(GroupId(0));
  // Most kinds of change do not fit the present members.
  for (int attempt = 0; attempt < 8 && leader != nullptr; ++attempt) {
    chance_.begin_item();
    const auto change = draw_change(GroupId(0), own_members(*leader, GroupId(0)));
    if (change) return carry_out(*leader, GroupId(0), *change);
  }
}

Node* Operator::leader_of(GroupId group) const {
  Node* leader = nullptr;
  for (std::size_t number = 1; number <= cluster_.size(); ++number) {
    Node* const node = cluster_.node(number);
    if (node == nullptr || !cluster_.machine(number).is_running()) continue;
    if (!node->raft().has_group(group)) continue;
    const raft::Raft& core = node->raft().core(group);
    if (core.role() != raft::Role::leader || node->coordinator().is_draining()) continue;
    const bool is_newer =
        leader == nullptr || core.current_term() > leader->raft().core(group).current_term();
    if (is_newer) leader = node;
  }
  return leader;
}

// --- verbs ---

void Operator::transfer(Node& leader, GroupId group) {
  std::optional<NodeId> target;
  const auto voters = members_where(leader.raft().core(group).configuration(), true);
  const bool is_targeted = chance_.chance(500'000);
  if (is_targeted) target = draw_node(voters);
  const std::string what = fmt::format("hands {} to {}", to_string(group),
                                       target ? to_string(*target) : "the most up-to-date voter");
  const std::size_t number = cluster_.number_of(leader.config().node_id);
  sim::Machine& machine = cluster_.machine(number);
  world_.trace().remark(fmt::format("operator: {} {}", machine.name(), what));
  const std::uint64_t traced = trace_call(machine, "operator: " + what, machine.name());
  cluster_.spawn_client(number, [this, &leader, &machine, group, target, traced,
                                 order = orders_](Env& env, Node&) {
    const NodeId node = leader.config().node_id;
    const raft::Term term = leader.raft().core(group).current_term();
    // Probes speak of the default group. While one transfer is under way another is refused.
    const bool turns_probes_red =
        group == GroupId(0) && !leader.raft().is_transferring(group);
    if (turns_probes_red) claim_.handing_over(node, world_.now());
    const auto done = leader.raft().transfer_leadership(group, target,
                                                        Deadline::in(env.clock, kGrantWait));
    if (turns_probes_red) claim_.handed_over(node);
    trace_return(machine, traced, done ? nullptr : &done.error());
    if (!done) return;
    report_.reached("operator: leadership handed over");
    const RaftChecks* const logs = logs_ ? logs_() : nullptr;
    const raft::Term now = leader.raft().core(group).current_term();
    if (logs == nullptr || (now > term && logs->leader_of(group, now).value_or(node) == *done))
      return;
    report_.fail("self report", "transfer",
                 fmt::format("{} answered that {} has taken over {}, which is not so",
                             to_string(node), to_string(*done), to_string(group)),
                 world_.now());
  }, group == GroupId(0) ? kFiberOfHandover : "handover of another group");
}

std::optional<Operator::Change> Operator::draw_change(GroupId group,
                                                      const raft::Configuration& present) {
  const auto voters = members_where(present, true);
  const auto learners = members_where(present, false);
  std::vector<NodeId> others;
  for (std::size_t number = 1; number <= cluster_.size(); ++number) {
    const NodeId id = cluster_.id_of(number);
    if (!present.members.contains(id) && !is_left_to_planner(group, id)) others.push_back(id);
  }
  const bool may_lose_voter = voters.size() > options_.voters_least;
  switch (chance_.choose(5)) {
    case 0:
      if (others.empty()) return std::nullopt;
      return step_to_role(present, draw_node(others), MemberRole::learner);
    case 1: {
      if (learners.empty() || voters.size() >= options_.voters_most) return std::nullopt;
      const NodeId learner = draw_node(learners);
      return raft::Promote{.id = learner, .forced = chance_.chance(100'000)};
    }
    case 2:
      if (!may_lose_voter) return std::nullopt;
      return raft::Demote{draw_node(voters)};
    case 3:
      if (!learners.empty() && chance_.chance(300'000)) {
        return raft::Remove{draw_node(learners)};
      }
      if (!may_lose_voter) return std::nullopt;
      return raft::Remove{draw_node(voters)};
    default: {
      if (learners.empty()) return std::nullopt;
      const NodeId voter = draw_node(voters);
      return raft::Replace{.voter = voter, .learner = draw_node(learners)};
    }
  }
}

void Operator::carry_out(Node& leader, GroupId group, const Change& change) {
  const raft::Configuration seen = leader.raft().core(group).configuration();
  const raft::Term term = leader.raft().core(group).current_term();
  const std::uint64_t alone_at = orders_.use_count() == 1 ? changes_ordered_ + 1 : 0;
  ++changes_ordered_;
  const std::function<void()> withdraw = on_order_ ? on_order_(group, seen, change) : [] {};
  const std::size_t number = cluster_.number_of(leader.config().node_id);
  sim::Machine& machine = cluster_.machine(number);
  const std::string what = fmt::format("{} of {}", mark_of(change), to_string(group));
  world_.trace().remark(fmt::format("{} is asked for, at {}", what, machine.name()));
  const std::uint64_t traced = trace_call(machine, what, machine.name());
  cluster_.spawn_client(number, [this, &leader, &machine, group, change, seen, what, traced, term,
                                 alone_at, withdraw, order = orders_](Env& env, Node&) {
    const auto done = leader.raft().change_configuration(group, change, seen.index,
                                                         Deadline::in(env.clock, kGrantWait));
    trace_return(machine, traced, done ? nullptr : &done.error());
    if (!done && done.error().code != ErrorCode::timed_out) withdraw();
    const raft::Configuration wanted = members_after(seen, change);
    const raft::Raft& core = leader.raft().core(group);
    const bool is_only_removal = alone_at == changes_ordered_ && core.current_term() == term &&
                                 wanted.members.size() < seen.members.size();
    if (done) check_granted(group, wanted, *done);
    if (!done && is_only_removal) check_refused(group, wanted, done.error(), core.configuration());
    if (cluster_.is_granted(done)) return report_.reached(mark_of(change));
    world_.trace().remark(fmt::format("{} fails: {}", what, done.error().message));
  });
}

void Operator::check_granted(GroupId group, const raft::Configuration& wanted,
                             raft::LogIndex index) {
  const RaftChecks* const logs = logs_ ? logs_() : nullptr;
  if (logs == nullptr) return;
  const auto is_outcome = [&](const raft::Configuration& members) {
    return members.index == index && have_same_roles(members, wanted);
  };
  if (index > wanted.index &&
      std::ranges::any_of(logs->configurations_since(group, wanted.index), is_outcome))
    return;
  report_.fail("self report", "granted order",
               fmt::format("the order to give {} the members '{}' was granted, but no log has "
                           "them at index {}",
                           to_string(group), raft::describe(wanted), index.value),
               world_.now());
}

// Only an order removes a member. A conflict means that another change came first.
void Operator::check_refused(GroupId group, const raft::Configuration& wanted, const Error& error,
                             const raft::Configuration& present) {
  if (error.code == ErrorCode::timed_out || error.code == ErrorCode::conflict) return;
  if (present.index == wanted.index || !have_same_roles(present, wanted)) return;
  report_.fail("self report", "refused order",
               fmt::format("the order to give {} the members '{}' was refused, but they are in "
                           "force: {}",
                           to_string(group), raft::describe(wanted), error.message),
               world_.now());
}

// --- after the storm ---

void Operator::settle() {
  CHECK(is_stopped_);
  if (!is_settling_) world_.trace().remark("operator: brings all groups to one membership");
  is_settling_ = true;
  if (is_settled()) return;
  // Earlier orders may still be under way and change the membership: wait for them first.
  if (orders_.use_count() == 1) settle_more();
  world_.at(world_.now() + kSettleInterval, [this] { settle(); });
}

// A node that was paused, or cut off, may take itself for the leader when others have long elected
// another and changed the membership. So each leader is asked for a quorum first.
Node* Operator::confirmed_leader_of(GroupId group) const {
  Node* const leader = leader_of(group);
  const auto reign = confirmed_.find(group);
  if (leader == nullptr || reign == confirmed_.end()) return nullptr;
  return reign->second == reign_of(*leader, group) ? leader : nullptr;
}

Operator::Reign Operator::reign_of(Node& leader, GroupId group) {
  return {leader.config().node_id, leader.raft().core(group).current_term()};
}

void Operator::confirm(Node& leader, GroupId group) {
  const Reign reign = reign_of(leader, group);
  const std::size_t number = cluster_.number_of(reign.first);
  cluster_.spawn_client(number, [this, group, reign, order = orders_](Env& env, Node& node) {
    if (cluster_.is_granted(
            node.raft().confirm_leadership(group, Deadline::in(env.clock, kGrantWait)))) {
      confirmed_[group] = reign;
    }
  });
}

std::vector<NodeId> Operator::voters() const {
  Node* const leader = confirmed_leader_of(GroupId(0));
  if (leader == nullptr) return {};
  std::vector<NodeId> voters;
  for (const auto& [id, member] : leader->raft().core(GroupId(0)).configuration().members) {
    if (member.is_voter || member.regains_vote) voters.push_back(machine_of(id));
  }
  std::ranges::sort(voters);
  return voters;
}

bool Operator::is_settled() const {
  const auto wanted = voters();
  if (wanted.empty() || orders_.use_count() > 1) return false;
  for (std::size_t number = 0; number < options_.groups; ++number) {
    Node* const leader = confirmed_leader_of(GroupId(number));
    if (leader == nullptr) return false;
    const raft::Raft& core = leader->raft().core(GroupId(number));
    const raft::Configuration present = own_members(*leader, GroupId(number));
    if (present.is_joint() || present.index > core.commit_index()) return false;
    if (members_where(present, true) != wanted || !members_where(present, false).empty()) {
      return false;
    }
  }
  return true;
}

void Operator::settle_more() {
  const auto wanted = voters();
  for (std::size_t number = 0; number < options_.groups; ++number) {
    const GroupId group(number);
    Node* const leader = leader_of(group);
    if (leader == nullptr) continue;
    if (confirmed_leader_of(group) == nullptr) {
      confirm(*leader, group);
      continue;
    }
    if (wanted.empty()) continue;
    const auto step = step_towards(wanted, own_members(*leader, group));
    if (step) carry_out(*leader, group, *step);
  }
}

std::optional<Operator::Change> Operator::step_towards(const std::vector<NodeId>& wanted,
                                                       const raft::Configuration& present) {
  for (const NodeId id : wanted) {
    const auto member = present.members.find(id);
    // A member that has lost its disk gets its vote without being asked.
    if (member != present.members.end() && member->second.regains_vote) continue;
    // A machine has one vote, so a learner takes it over from its sibling.
    for (const NodeId voter : members_where(present, true)) {
      if (member != present.members.end() && voter != id && machine_of(voter) == id)
        return raft::Replace{.voter = voter, .learner = id};
    }
    if (auto step = step_to_role(present, id, MemberRole::voter)) return step;
  }
  for (const auto& [id, member] : present.members) {
    if (std::ranges::count(wanted, id) == 0) return raft::Remove{id};
  }
  return std::nullopt;
}

ShardOperator::ShardOperator(sim::World& world, Cluster& cluster, ShardOperatorOptions options,
                             Report& report)
    : world_(world),
      cluster_(cluster),
      options_(std::move(options)),
      report_(report),
      chance_(world.choices().stream("shards")) {}

void ShardOperator::start() {
  const auto spread = static_cast<std::uint64_t>(options_.interval.count()) + 1;
  const Duration delay = options_.interval / 2 + Duration(chance_.choose(spread));
  world_.at(world_.now() + delay, [this] {
    if (is_stopped_) return;
    if (!is_paused_) act();
    start();
  });
}

void ShardOperator::act() {
  const std::size_t number = 1 + chance_.choose(cluster_.size());
  Node* const node = cluster_.node(number);
  if (node == nullptr) return;
  const kv::ShardMap known = node->coordinator().shards();
  const bool splits = chance_.chance(options_.splits_per_thousand * 1000) &&
                      known.shards().size() < options_.shards_most;
  kv::ShardChange change = splits ? draw_split() : draw_move(known);
  if (const std::optional<Bytes> row = victims_ != nullptr ? victims_->row() : std::nullopt) {
    const GroupId next((known.group_of(*row).value + 1) % options_.groups);
    change = splits ? kv::ShardChange(kv::SplitShard{*row})
                    : kv::MoveShard{known.range_of(*row).from, next};
  }
  cluster_.spawn_client(
      number, [this, number, change, splits, version = known.version()](Env& env, Node& its_node) {
        sim::Machine& machine = cluster_.machine(number);
        const std::uint64_t traced = trace_call(
            machine, splits ? "operator: split a shard" : "operator: move a shard", machine.name());
        const auto done = its_node.coordinator().shard_directory().change(
            change, version, Deadline::in(env.clock, kOrderPatience));
        trace_return(machine, traced, done ? nullptr : &done.error());
        if (done) report_.reached(splits ? "shards: split" : "shards: began to move");
        if (done) check_granted(change, version);
        world_.trace().remark(fmt::format(
            "shards: {} asked of {}: {}", splits ? "a split" : "a move",
            to_string(its_node.config().node_id), done ? "done" : done.error().message));
      });
}

void ShardOperator::check_granted(const kv::ShardChange& change, std::uint64_t version) {
  if (!maps_ || maps_().empty()) return;
  const std::vector<kv::ShardMap>& maps = maps_();
  if (version + 1 < maps.size()) {
    kv::ShardMap wanted = maps[version];
    if (wanted.apply(change) && wanted == maps[version + 1]) return;
  }
  report_.fail("self report", "granted order",
               fmt::format("a change of version {} of the shard map was granted, but the log "
                           "lacks it",
                           version),
               world_.now());
}

kv::ShardChange ShardOperator::draw_split() {
  if (!options_.keys.empty() && chance_.chance(700'000)) {
    return kv::SplitShard{options_.keys[chance_.choose(options_.keys.size())]};
  }
  return kv::SplitShard{kv::nth_spread(chance_.choose(kv::kSpreads))};
}

// Mostly of a shard that somebody uses.
kv::ShardChange ShardOperator::draw_move(const kv::ShardMap& known) {
  const GroupId to(chance_.choose(options_.groups));
  if (!options_.keys.empty() && chance_.chance(800'000)) {
    const Bytes& key = options_.keys[chance_.choose(options_.keys.size())];
    return kv::MoveShard{known.range_of(key).from, to};
  }
  return kv::MoveShard{known.shards()[chance_.choose(known.shards().size())].from, to};
}

bool ShardOperator::is_settled(const std::vector<std::size_t>& nodes) const {
  return std::all_of(nodes.begin(), nodes.end(), [this](std::size_t number) {
    Node* const node = cluster_.node(number);
    return node != nullptr && !node->coordinator().shards().move();
  });
}

bool achieve_in_node(RunContext& context, Cluster& cluster, std::size_t number, const char* what,
                     const NodeWork& work, GroupId group) {
  CatchUpWait wait(context, limit_of_operator(cluster));
  for (std::size_t turn = 0; !wait.is_over(); ++turn) {
    const auto outcome = std::make_shared<std::optional<bool>>();
    const auto client = [outcome, work](Env& env, Node& node) {
      *outcome = work(node, Deadline::in(env.clock, std::chrono::seconds(1)));
    };
    const std::size_t asked = number == kAnyNode  ? 1 + turn % cluster.size()
                              : number == kLeader ? cluster.leader_of(group).value_or(0)
                                                  : number;
    if (asked != 0 && cluster.spawn_client(asked, client)) {
      const auto is_over = [&] { return outcome->has_value() || cluster.node(asked) == nullptr; };
      (void)wait.run_until(is_over);
    }
    if (*outcome == true) return true;
    context.run_for(std::chrono::milliseconds(5));
  }
  context.fail("liveness", what);
  return false;
}

bool turn_placement_on(RunContext& context, Cluster& cluster) {
  const placement::Configure on{.is_on = true, .lost_after_ms = 1000, .groups_per_machine = 0};
  const auto order = [on, &cluster](Node& node, Deadline deadline) {
    return cluster.is_granted(node.placement().change(on, deadline));
  };
  return achieve_in_node(context, cluster, 1, "a healthy cluster did not turn placement on", order);
}

bool spread_groups(RunContext& context, Cluster& cluster) {
  if (!turn_placement_on(context, cluster)) return false;
  const auto are_spread = [&cluster](Node& node, Deadline) {
    return are_groups_spread(cluster, node);
  };
  context.report.reached(cluster.first_nodes() < cluster.size() ? "shape: two cores"
                                                                : "shape: placement");
  return achieve_in_node(context, cluster, 1, "a healthy cluster did not spread its groups",
                         are_spread);
}

}  // namespace keelson::scenarios

// Tested by tests/core/recovery/plan_test.cc.
#include "core/recovery/plan.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/kv/rows.h"
#include "core/recovery/consent.h"
#include "core/recovery/replica_state.h"
#include "core/recovery/salvage.h"
#include "core/recovery/unasked.h"

namespace keelson::recovery {

namespace {

Loss loss_of(const Survey& survey, GroupId group) {
  const Replica* const best = survey.best_replica(group);
  const bool has_keys =
      std::ranges::count(survey.newest_map().shards(), group, &kv::Shard::group) > 0;
  if (best == nullptr) return has_keys || group == GroupId(0) ? Loss::whole_group : Loss::nothing;
  if (!survey.has_whole_log(group) || survey.may_lack_founder(group)) return Loss::latest_writes;
  return state_of(*best) == ReplicaState::whole ? Loss::nothing : Loss::damaged_rows;
}

// The logs may end with different entries that write nothing. A damaged entry may be a write.
bool has_same_writes(const Replica& one, const Replica& best) {
  if (one.last_term != best.last_term) return false;
  return one.last_index == best.last_index ||
         (one.last_command.at.index > best.log_start.index &&
          one.last_command.at == best.last_command.at && one.last_index >= best.last_unreadable);
}

// A donor with a shorter log often helps too, but only the merge shows how much.
std::vector<kv::KeyRange> greatest_loss_of(const Survey& survey, const Replica& best) {
  std::vector<kv::KeyRange> forecast(1);
  Doubts lost(best.merge_loss);
  for (const Replica* const one : survey.replicas_of(best.group)) {
    const bool is_as_far = has_same_writes(*one, best);
    const bool is_ahead =
        std::pair(one->last_term, one->last_index) > std::pair(best.last_term, best.last_index);
    if (!one->has_data || (!is_as_far && !is_ahead)) continue;
    // A node that has left the group deletes its replica as soon as it hears of that.
    const bool stays = one == &best || best.configuration.members.empty() ||
                       best.configuration.find(one->node) != nullptr;
    if (stays && is_as_far && (one->is_forecast || state_of(*one) == ReplicaState::whole))
      forecast = common_ranges(forecast, one->forecast);
    // After its merge, any of them may be the best, unless that merge has saved no user's row yet.
    for (const kv::KeyRange& range : one->merge_loss) {
      if (range.from > kv::first_user_key({}) || !range.to.empty()) lost.add(range);
    }
  }
  for (const kv::KeyRange& range : forecast) lost.add(range);
  lost.remove({{}, kv::first_user_key({})});
  return lost.ranges();
}

// An empty group begins on a voter that holds few groups.
const Replica& founder_of(const Survey& survey, GroupId group) {
  if (const Replica* const best = survey.best_replica(group)) return *best;
  CHECK(!survey.replicas_of(group).empty());
  return *std::ranges::min(survey.replicas_of(group), {}, [&survey](const Replica* one) {
    const auto& held = survey.reports().at(one->node).replicas;
    return std::pair(!one->configuration.is_voter(one->node),
                     std::ranges::count_if(held, &Replica::has_data));
  });
}

// A group may be younger than a node's image. That node adds it once its replica of g0 names it.
// A whole replica of g0 beside one of the group shows that g0 still does.
bool will_all_add(const Survey& survey, GroupId group) {
  return std::ranges::any_of(survey.replicas_of(GroupId(0)), [&](const Replica* first) {
    const auto& held = survey.reports().at(first->node).replicas;
    return state_of(*first) == ReplicaState::whole &&
           std::ranges::count(held, group, &Replica::group) > 0;
  });
}

// A directory that is new to the group, and has nothing of it, has survived nothing. As a voter it
// would hold the group up until its snapshot had arrived. A voter that has only lost its state, or
// whose image is older than the group, is not new.
bool is_empty_newcomer(const NodeReport& report, const Replica& founder) {
  const raft::Member* const member = founder.configuration.find(report.id);
  if (!founder.has_data || member == nullptr || report.is_of_image) return false;
  if (founder.configuration.is_voter(report.id) && member->incarnation == report.incarnation)
    return false;
  return std::ranges::none_of(report.replicas, [&](const Replica& one) {
    return one.group == founder.group && (one.has_data || one.last_index != raft::LogIndex());
  });
}

std::map<NodeId, Incarnation> survivors_of(const Survey& survey, const Replica& founder) {
  const NodeReport& its_node = survey.reports().at(founder.node);
  std::map<NodeId, Incarnation> survivors{{founder.node, its_node.incarnation}};
  const bool counts_all = will_all_add(survey, founder.group);
  for (const auto& [id, report] : survey.reports()) {
    if (is_empty_newcomer(report, founder)) continue;
    if (counts_all || std::ranges::count(report.replicas, founder.group, &Replica::group) > 0)
      survivors[id] = report.incarnation;
  }
  return survivors;
}

Result<void> check_order(const Survey& survey, const Order& order, const Plan& planned) {
  for (const GroupId group : order.groups.value_or(std::set<GroupId>())) {
    if (survey.replicas_of(group).empty())
      return Error{ErrorCode::invalid_argument, "there is no " + to_string(group)};
    if (!survey.is_lost(group) && survey.epoch_of(group) == raft::Epoch())
      return Error{ErrorCode::conflict, to_string(group) + " has a majority: it needs no recovery"};
  }
  if (planned.groups.empty()) return {};
  if (survey.is_lost(GroupId(0)) && !planned.ids().contains(GroupId(0)))
    return Error{ErrorCode::conflict, "g0 has lost its majority, too: name it with the others"};
  const std::set<NodeId> named = order.lost_machines.value_or(planned.silent);
  for (const NodeId node : planned.silent) {
    if (!named.contains(node) && !named.contains(machine_of(node)))
      return obstacle_at(node, "does not answer: start it, or name it as lost");
  }
  return {};
}

// A seal ends the node's hold. Only an operator may do that, and only for this replica's own side.
Result<void> check_none_is_kept(const Survey& survey, const Order& order, GroupId group) {
  const Replica* const best = survey.best_replica(group);
  for (const Replica* const one : survey.replicas_of(group)) {
    // A replica that has entered the epoch is on its side, even if it still lacks its state.
    const bool is_overruled =
        best != nullptr && raft::epoch_of(best->last_term) > raft::epoch_of(one->term);
    if (!one->is_frozen || (!is_overruled && !order.is_unasked)) continue;
    return obstacle_at(one->node, "keeps " + to_string(group) +
                                      " as it was before an earlier recovery: first stop the side "
                                      "that you do not want");
  }
  return {};
}

Result<void> find_obstacle(const Survey& survey, const Order& order, Plan& planned) {
  TRY(check_is_complete(survey));
  TRY(check_order(survey, order, planned));
  if (planned.groups.empty()) return {};
  for (const GroupPlan& one : planned.groups) TRY(check_none_is_kept(survey, order, one.group));
  for (const auto& [node, report] : survey.reports()) {
    if (report.has_successor)
      return obstacle_at(node,
                         "reaches a member that was recovered without it, and that may serve: "
                         "first stop the side that you do not want");
    // The new epoch would overwrite the cluster of the original as soon as the copy gets a session.
    if (!report.has_namesake) continue;
    return obstacle_at(node, "is refused by its peers, because another " + to_string(node) +
                                 " is running. If this is a copy, give it only new addresses in "
                                 "--peers");
  }
  for (const auto& [node, room] : planned.rooms) {
    if (room.needed_bytes <= room.free_bytes) continue;
    return obstacle_at(
        node, fmt::format("has no room to save its rows: it needs {} MiB of free disk space",
                          (room.needed_bytes >> 20) + 1));
  }
  if (order.consents) TRY(check_consent(planned, *order.consents));
  return order.is_unasked ? plan_unasked(survey, planned) : Result<void>();
}

// A founder whose merge has saved nothing gives way to a replica that may have a shorter log.
bool has_fewer_writes(const GroupPlan& planned, const Survey& sealed) {
  const Replica* const best = sealed.best_replica(planned.group);
  if (best == nullptr || sealed.has_whole_log(planned.group)) return false;
  const auto is_as_far = [&](const Replica* one) {
    return std::pair(one->last_term, one->last_index) >=
               std::pair(planned.last_term, planned.last_index) &&
           has_same_writes(*best, *one);
  };
  return std::ranges::none_of(sealed.replicas_of(planned.group), is_as_far);
}

}  // namespace

Loss Plan::loss() const {
  return groups.empty() ? Loss::nothing : std::ranges::max(groups, {}, &GroupPlan::loss).loss;
}

std::set<GroupId> Plan::ids() const {
  std::set<GroupId> all;
  for (const GroupPlan& one : groups) all.insert(one.group);
  return all;
}

// The other members stay as learners, so that a machine which returns, or takes the name of a lost
// one, gets its data and its vote by itself. The default group also has their addresses.
raft::Configuration first_members(const Replica& founder,
                                  const std::map<NodeId, Incarnation>& survivors) {
  const raft::Configuration& old = founder.configuration;
  raft::Configuration first;
  std::set<NodeId> voting_machines{machine_of(founder.node)};
  for (const NodeId id : old.nodes()) {
    raft::Member member = *old.find(id);
    const bool had_vote = old.is_voter(id) || member.regains_vote;
    const bool may_vote = had_vote && voting_machines.insert(machine_of(id)).second;
    member.is_voter = may_vote && survivors.contains(id);
    member.regains_vote = may_vote && !member.is_voter;
    if (member.is_voter) member.incarnation = survivors.at(id);
    // A replica without data may not know who has left.
    const bool stays = old.members.contains(id) && (founder.has_data || founder.group.value == 0);
    if (member.is_voter || stays) first.members[id] = member;
  }
  first.members[founder.node].incarnation = survivors.at(founder.node);
  first.members[founder.node].is_voter = true;
  return first;
}

GroupPlan plan_group(const Survey& survey, GroupId group) {
  const Replica& founder = founder_of(survey, group);
  GroupPlan planned{.group = group,
                    .founder = founder.node,
                    .members = first_members(founder, survivors_of(survey, founder)),
                    .loss = loss_of(survey, group)};
  CHECK(planned.members.is_voter(planned.founder) && !planned.members.is_joint());
  if (planned.loss == Loss::whole_group) planned.greatest_loss.emplace_back();
  if (!founder.has_data) return planned;
  planned.last_index = founder.last_index;
  planned.last_term = founder.last_term;
  planned.greatest_loss = greatest_loss_of(survey, founder);
  planned.is_being_measured = std::ranges::any_of(survey.replicas_of(group), [](const auto* one) {
    return one->has_data && state_of(*one) != ReplicaState::whole && !one->is_forecast;
  });
  const auto may_be_equal = [](const Replica& one) {
    return one.digest != 0 && may_take(one, Step::catch_up);
  };
  for (const Replica* const one : survey.replicas_of(group)) {
    if (one == &founder || planned.members.find(one->node) == nullptr) continue;
    if (may_be_equal(founder) && may_be_equal(*one) && !survey.is_outdated(*one))
      planned.in_place.insert(one->node);
  }
  return planned;
}

Plan plan(const Survey& survey, const Order& order) {
  Plan planned;
  for (const GroupId group : survey.groups()) {
    if (survey.is_lost(group) && (!order.groups || order.groups->contains(group)))
      planned.groups.push_back(plan_group(survey, group));
  }
  planned.silent = survey.silent_for(planned.ids());
  for (const GroupPlan& one : planned.groups) {
    // Without a replica, even a machine that no node knows may have the group.
    const auto is_member = [&](NodeId node) { return one.members.find(node) != nullptr; };
    planned.may_return = planned.may_return || !survey.knows_members(one.group) ||
                         std::ranges::any_of(planned.silent, is_member);
    for (const Replica* const replica : survey.replicas_of(one.group)) {
      if (!replica->is_damaged) continue;
      const NodeReport& node = survey.reports().at(replica->node);
      if (may_take(*replica, Step::restart)) planned.restarts.insert(node.id);
      // Below its reserve a node takes no writes. Only an operator may choose that while it serves.
      const bool keeps_reserve = order.is_unasked && planned.restarts.contains(node.id);
      Room& room = planned.rooms[node.id];
      room.free_bytes = node.free_bytes;
      if (replica->is_set_aside && is_void(survey, *replica)) continue;
      room.needed_bytes = node.bytes_to_salvage + (keeps_reserve ? node.reserve_bytes : 0);
    }
  }
  if (const auto found = find_obstacle(survey, order, planned); !found)
    planned.obstacle = found.error();
  return planned;
}

Result<void> check_loss_is_planned(const Plan& planned, const Order& order, const Survey& sealed) {
  for (const GroupPlan& one : planned.groups) {
    if (one.last_index == raft::LogIndex()) continue;
    const Replica* const best = sealed.best_replica(one.group);
    const std::vector<kv::KeyRange> all(1);
    if (order.is_unasked && !has_lost_nothing(planned, sealed, one.group))
      return Error{ErrorCode::corrupt,
                   "some data of " + to_string(one.group) + " has no good copy"};
    if (order.is_unasked) TRY(check_keeps_two_copies(sealed, plan_group(sealed, one.group)));
    if (has_rows_beyond(best != nullptr ? best->missing : all, one.greatest_loss)) {
      Error stop = beyond_plan(one.group, "rows");
      if (!order.consents) stop.code = ErrorCode::unavailable;  // Its repetition plans anew.
      return stop;
    }
    if (order.consents && has_rows_beyond(all, one.greatest_loss) && has_fewer_writes(one, sealed))
      return beyond_plan(one.group, "writes");
  }
  return {};
}

bool has_rows_beyond(const std::vector<kv::KeyRange>& lost,
                     const std::vector<kv::KeyRange>& permitted) {
  Doubts beyond(lost);
  for (const kv::KeyRange& range : permitted) beyond.remove(range);
  return beyond.intersects({kv::first_user_key({}), {}});
}

Error beyond_plan(GroupId group, const char* what) {
  return {ErrorCode::conflict,
          fmt::format("{} may lose {} that its plan did not name: look at the plan again",
                      to_string(group), what)};
}

}  // namespace keelson::recovery

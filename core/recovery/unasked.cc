// Tested by tests/core/recovery/plan_test.cc and images_test.cc.
#include "core/recovery/unasked.h"

#include <algorithm>

#include "core/raft/quorum.h"

namespace keelson::recovery {

namespace {

// The voter with the newest image may have lost its state.
bool has_longest_log(const Survey& survey, const Replica& best) {
  return std::ranges::none_of(survey.replicas_of(best.group), [&](const Replica* one) {
    return (one->has_data || best.configuration.is_voter(one->node)) &&
           std::pair(one->last_term, one->last_index) > std::pair(best.last_term, best.last_index);
  });
}

// Returns the voters whose rollbacks have cost the group its majority, if that is so.
Result<std::set<NodeId>> rolled_back_voters(const Survey& survey,
                                            const raft::Configuration& members) {
  std::set<NodeId> counting;
  std::set<NodeId> rolled_back;
  for (const NodeId id : members.nodes()) {
    if (!members.is_voter(id) && !members.find(id)->regains_vote) continue;
    if (!survey.reports().contains(id)) return obstacle_at(id, "does not answer");
    if (members.find(id)->incarnation == survey.reports().at(id).incarnation) counting.insert(id);
  }
  if (members.members.empty() || raft::is_quorum(members, counting)) return rolled_back;
  for (const auto& [id, report] : survey.reports()) {
    if (!members.is_voter(id)) continue;
    if (!counting.contains(id)) rolled_back.insert(id);
    if (!counting.contains(id) && !report.is_of_image)
      return obstacle_at(id, "has lost its disk, or the end of its log");
    // A node may still lose its votes when it meets a peer for the first time.
    for (const NodeId other : members.nodes()) {
      if (other == id || !survey.reports().contains(other)) continue;
      if (std::ranges::count(report.connected, other) == 0)
        return obstacle_at(id, "does not reach " + to_string(other));
    }
  }
  return rolled_back;
}

// A recovery from images also seals a group that is younger than those. If it breaks off just
// before that group, no rollback explains what is left. Returns the nodes that have run from
// images.
std::set<NodeId> images_behind_empty_groups(const Survey& survey, const Plan& planned) {
  const auto& move = survey.newest_map().move();
  const auto is_left_over = [&](const GroupPlan& one) {
    const bool is_in_move = move && (move->source == one.group || move->target == one.group);
    return survey.best_replica(one.group) == nullptr && one.loss == Loss::nothing && !is_in_move &&
           survey.epoch_of(one.group) != raft::Epoch();
  };
  if (!planned.rooms.empty() || !std::ranges::all_of(planned.groups, is_left_over)) return {};
  std::set<NodeId> images;
  for (const auto& [id, report] : survey.reports()) {
    if (report.is_of_image) images.insert(id);
  }
  return images;
}

Result<void> plan_merge(const Survey& survey, Plan& planned) {
  CHECK(!planned.rooms.empty());
  if (!planned.silent.empty()) return obstacle_at(*planned.silent.begin(), "does not answer");
  // The only node goes on serving what it can read: nothing may be there to start it again.
  if (survey.reports().size() == 1 && !planned.restarts.empty())
    return obstacle_at(*planned.restarts.begin(), "is the only node, and would have to restart");
  planned.runner = planned.rooms.begin()->first;
  // A node sets the state of all its groups aside, so the rows of all groups count.
  for (const GroupId group : survey.groups()) {
    if (survey.best_replica(group) == nullptr || survey.unreadable(group).empty()) continue;
    return Error{ErrorCode::corrupt, "some rows of " + to_string(group) + " may have no good copy"};
  }
  return {};
}

}  // namespace

// The previous release must choose the same runner, so that a mixed cluster has exactly one.
Result<void> plan_unasked(const Survey& survey, Plan& planned) {
  std::set<NodeId> rolled_back;
  for (const GroupPlan& one : planned.groups) {
    const Replica& founder = survey.reports().at(one.founder).replicas.at(one.group.value);
    // A group may be younger than the images of its voters. Only a silent node may know them.
    if (!founder.has_data && !planned.silent.empty())
      return obstacle_at(*planned.silent.begin(), "does not answer");
    auto voters = rolled_back_voters(survey, founder.configuration);
    if (!voters && founder.has_data) return voters.error();
    const bool is_of_images = founder.has_data && !voters->empty();
    if (is_of_images ? !has_longest_log(survey, founder) : one.loss > Loss::damaged_rows)
      return Error{ErrorCode::conflict, "no node has all the data of " + to_string(one.group)};
    if (voters) rolled_back.merge(*voters);
  }
  if (rolled_back.empty()) rolled_back = images_behind_empty_groups(survey, planned);
  planned.is_of_images = !rolled_back.empty();
  const auto begins_empty = [](const GroupPlan& one) { return one.last_index.value == 0; };
  if (!planned.is_of_images &&
      (planned.rooms.empty() || std::ranges::any_of(planned.groups, begins_empty))) {
    return Error{ErrorCode::conflict, "neither damage nor a rollback explains the lost groups"};
  }
  if (planned.rooms.empty()) {
    planned.runner = *rolled_back.begin();
  } else {
    TRY(plan_merge(survey, planned));
  }
  for (const GroupPlan& one : planned.groups) TRY(check_keeps_two_copies(survey, one));
  return {};
}

// The merge may yet make the other voter the founder.
Result<void> check_keeps_two_copies(const Survey& survey, const GroupPlan& planned) {
  if (planned.members.voters_count() != 2 || !planned.in_place.empty()) return {};
  for (const Replica* const one : survey.replicas_of(planned.group)) {
    const bool may_receive = one->node != planned.founder || one->is_damaged;
    if (may_receive && one->has_data && planned.members.is_voter(one->node) &&
        survey.reports().at(one->node).lacks_room_for_snapshot)
      return obstacle_at(one->node, "has no room for a snapshot, and has one of only two copies");
  }
  return {};
}

bool has_lost_nothing(const Plan& planned, const Survey& sealed, GroupId group) {
  const Replica* const best = sealed.best_replica(group);
  if (best == nullptr || !best->missing.empty() || best->applied < best->last_index) return false;
  return sealed.has_whole_log(group) || (planned.is_of_images && has_longest_log(sealed, *best));
}

}  // namespace keelson::recovery

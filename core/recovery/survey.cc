// Tested by tests/core/recovery/survey_test.cc.
#include "core/recovery/survey.h"

#include <algorithm>
#include <utility>

#include "core/raft/quorum.h"
#include "core/recovery/salvage.h"

namespace keelson::recovery {

namespace {

// Raft's order of logs (§5.4.1).
std::pair<raft::Term, raft::LogIndex> end_of_log(const Replica& replica) {
  return {replica.last_term, replica.last_index};
}

// A damaged replica that may lack any row comes last.
auto rank_of(const Replica& replica) {
  const bool follows_log = replica.missing != std::vector{kv::KeyRange()};
  const auto reach = replica.lacks_entries ? replica.applied : replica.last_index;
  return std::tuple(follows_log, end_of_log(replica), reach, !replica.is_damaged,
                    replica.missing.empty());
}

// Nodes add a new group one by one, as they read of it in g0. Until all have, its voters may only
// seem to be missing.
bool is_being_created(const Survey& survey, GroupId group) {
  const GroupId first(0);
  if (group == first || survey.best_replica(group) != nullptr) return false;
  const Replica* const source = survey.best_replica(first);
  if (source == nullptr || survey.is_lost(first)) return false;
  return std::ranges::any_of(survey.reports(), [&](const auto& entry) {
    const NodeReport& report = entry.second;
    const raft::Member* const member = source->configuration.find(report.id);
    return report.replicas.size() <= group.value && member != nullptr &&
           member->incarnation == report.incarnation;
  });
}

// The ends of the logs do not show every such replica: it may have a damaged entry that the leader
// has cut, or entries that differ from the leader's.
bool is_owed_snapshot(const Survey& survey, const Replica& replica) {
  const Replica* const leader = survey.leader(replica.group);
  return leader != nullptr && leader->term == replica.term &&
         std::ranges::count(leader->snapshots_owed, replica.node) > 0;
}

bool needs_snapshot(const Survey& survey, const Replica& replica) {
  return survey.is_outdated(replica) || is_owed_snapshot(survey, replica);
}

// A voter with a new incarnation votes again only after the others have committed its admission.
// A replica that has no state, or waits for a snapshot, cannot store that entry.
bool keeps_its_vote(const Survey& survey, const raft::Configuration& members, const Replica& one) {
  const auto is_admitted = [&](const Replica& replica) {
    return members.is_voter(replica.node) &&
           members.find(replica.node)->incarnation == survey.reports().at(replica.node).incarnation;
  };
  if (!members.is_voter(one.node)) return false;
  // Only the log of a leader shows who needs a snapshot.
  if (is_admitted(one) || survey.leader(one.group) == nullptr) return true;
  std::set<NodeId> storing;
  for (const Replica* const other : survey.replicas_of(one.group)) {
    const bool can_store =
        other->has_data && !other->is_set_aside && !needs_snapshot(survey, *other);
    if (can_store && is_admitted(*other)) storing.insert(other->node);
  }
  return raft::is_quorum(members, storing);
}

// Only the founder has the new epoch, and one of its two peers is gone. The other may be the one
// that keeps its old replica instead of making room (raft::RaftNode::must_keep_replica()).
bool has_lost_first_voter(const Survey& survey, const Replica& best) {
  const raft::Epoch epoch = raft::epoch_of(best.last_term);
  const raft::Configuration& members = best.configuration;
  if (members.index != raft::first_index_of(epoch) || members.voters_count() != 3) return false;
  std::vector<const Replica*> peers = survey.replicas_of(best.group);
  std::erase_if(peers, [&](const Replica* one) {
    return one == &best || !members.is_voter(one->node) ||
           members.find(one->node)->incarnation != survey.reports().at(one->node).incarnation;
  });
  const bool has_committed =
      best.log_start.term != raft::first_term_of(epoch) || best.applied > best.log_start.index;
  return !has_committed && peers.size() == 1 && peers[0]->has_data &&
         raft::epoch_of(peers[0]->last_term) < epoch;
}

}  // namespace

void Survey::add(NodeReport report) {
  for (Replica& replica : report.replicas) replica.node = report.id;
  const NodeId id = report.id;
  reports_.insert_or_assign(id, std::move(report));
}

std::set<GroupId> Survey::groups() const {
  std::set<GroupId> ids;
  for (const auto& [node, report] : reports_) {
    for (const Replica& replica : report.replicas) ids.insert(replica.group);
  }
  return ids;
}

// A node has the groups g0, g1, ... without a gap.
std::vector<const Replica*> Survey::replicas_of(GroupId group) const {
  std::vector<const Replica*> replicas;
  for (const auto& [node, report] : reports_) {
    if (group.value < report.replicas.size()) replicas.push_back(&report.replicas[group.value]);
  }
  return replicas;
}

bool Survey::is_lost(GroupId group) const {
  if (is_being_created(*this, group)) return false;
  const std::vector<const Replica*> replicas = replicas_of(group);
  const raft::Epoch epoch = epoch_of(group);
  const Replica* const best = best_replica(group);
  // Only a leader replaces a damaged state, and a learner cannot become one. A removed node stands
  // for as long as it has not heard of the commit, but nobody extends its log any more, and no
  // leader hands over to it.
  const Replica* const leading = leader(group);
  const auto is_whole = [&](const Replica* one) {
    const bool has_turn = one->may_stand && (leading == nullptr || leading == one);
    const bool may_lead =
        keeps_its_vote(*this, best->configuration, *one) || (has_turn && could_win(*one, replicas));
    return may_lead && one->has_data && !one->is_damaged && !needs_snapshot(*this, *one);
  };
  if (best != nullptr && std::ranges::none_of(replicas, is_whole)) return true;
  if (best != nullptr && has_lost_first_voter(*this, *best)) return true;
  return std::none_of(replicas.begin(), replicas.end(), [&](const Replica* replica) {
    return raft::epoch_of(replica->last_term) == epoch && could_win(*replica, replicas);
  });
}

bool Survey::is_outdated(const Replica& replica) const {
  const Replica* source = leader(replica.group);
  if (source == nullptr) source = best_replica(replica.group);
  return source != nullptr && (replica.last_index < source->log_start.index ||
                               replica.last_term < source->log_start.term);
}

std::vector<kv::KeyRange> Survey::unreadable(GroupId group) const {
  std::vector<kv::KeyRange> unread(1);
  for (const Replica* const replica : replicas_of(group)) {
    if (!replica->has_data || !replica->is_examined || is_outdated(*replica)) continue;
    unread = common_ranges(unread, replica->missing);
  }
  return unread;
}

bool Survey::could_win(const Replica& candidate,
                       const std::vector<const Replica*>& replicas) const {
  if (!candidate.may_stand && !candidate.is_leader) return false;
  std::set<NodeId> votes;
  for (const Replica* const voter : replicas) {
    const raft::Member* const member = candidate.configuration.find(voter->node);
    if (member == nullptr || member->incarnation != reports_.at(voter->node).incarnation) continue;
    // The reports are not of one moment, so a follower may seem to be ahead of its leader.
    if (candidate.is_leader || end_of_log(*voter) <= end_of_log(candidate)) {
      votes.insert(voter->node);
    }
  }
  return raft::is_quorum(candidate.configuration, votes);
}

const Replica* Survey::best_replica(GroupId group) const {
  const Replica* best = nullptr;
  for (const Replica* const replica : replicas_of(group)) {
    if (!replica->has_data) continue;
    if (best == nullptr || rank_of(*replica) > rank_of(*best)) best = replica;
  }
  return best;
}

bool Survey::has_whole_log(GroupId group) const {
  const Replica* const best = best_replica(group);
  if (best == nullptr) return false;
  // A later epoch has its own voters, so a majority of the earlier voters proves nothing.
  for (const Replica* const replica : replicas_of(group)) {
    if (raft::epoch_of(replica->last_term) > raft::epoch_of(best->last_term)) return false;
  }
  Replica candidate = *best;
  candidate.may_stand = true;
  return could_win(candidate, replicas_of(group));
}

bool Survey::may_lack_founder(GroupId group) const {
  const Replica* const best = best_replica(group);
  if (best == nullptr || raft::epoch_of(best->last_term) == epoch_of(group)) return false;
  return std::ranges::any_of(best->configuration.members, [this](const auto& member) {
    const auto report = reports_.find(member.first);
    return report == reports_.end() || report->second.incarnation != member.second.incarnation;
  });
}

const Replica* Survey::leader(GroupId group) const {
  const Replica* found = nullptr;
  for (const Replica* const replica : replicas_of(group)) {
    if (replica->is_leader && (found == nullptr || replica->term > found->term)) found = replica;
  }
  return found;
}

raft::Epoch Survey::epoch_of(GroupId group) const {
  raft::Term term;
  for (const Replica* const replica : replicas_of(group)) term = std::max(term, replica->term);
  return raft::epoch_of(term);
}

std::set<NodeId> Survey::silent() const {
  std::set<NodeId> nodes;
  for (const GroupId group : groups()) {
    const Replica* const best = best_replica(group);
    if (best == nullptr) continue;
    for (const NodeId member : best->configuration.nodes()) {
      if (!has_answered(member)) nodes.insert(member);
    }
  }
  return nodes;
}

bool Survey::knows_members(GroupId group) const {
  const Replica* const best = best_replica(group);
  return best != nullptr && !best->configuration.members.empty();
}

std::set<NodeId> Survey::silent_peers() const {
  std::set<NodeId> nodes = unreachable_;
  for (const auto& [node, report] : reports_) {
    nodes.insert(report.connected.begin(), report.connected.end());
    for (const Replica& replica : report.replicas) {
      for (const NodeId member : replica.configuration.nodes()) nodes.insert(member);
    }
  }
  std::erase_if(nodes, [this](NodeId node) { return has_answered(node); });
  return nodes;
}

std::set<NodeId> Survey::silent_for(const std::set<GroupId>& lost) const {
  std::set<NodeId> nodes = silent();
  for (const GroupId group : lost) {
    if (!knows_members(group)) return silent_peers();
    // A node that has left keeps no data, but it knows who has replaced it.
    for (const Replica* const replica : replicas_of(group)) {
      if (replica->configuration.index <= best_replica(group)->configuration.index) continue;
      for (const NodeId member : replica->configuration.nodes()) {
        if (!has_answered(member)) nodes.insert(member);
      }
    }
  }
  return nodes;
}

const kv::ShardMap& Survey::newest_map() const {
  CHECK(!reports_.empty());
  const kv::ShardMap* newest = &reports_.begin()->second.shards;
  for (const auto& [node, report] : reports_) {
    if (report.shards.version() > newest->version()) newest = &report.shards;
  }
  return *newest;
}

kv::Timestamp Survey::latest_time() const {
  kv::Timestamp latest;
  for (const auto& [node, report] : reports_) latest = std::max(latest, report.now);
  return latest;
}

Result<void> check_is_complete(const Survey& survey) {
  if (survey.unable().empty()) return {};
  return Error{ErrorCode::conflict, survey.unable().begin()->second};
}

}  // namespace keelson::recovery

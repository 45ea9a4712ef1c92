// What an operator asks of a group: changes of membership, a transfer of leadership.
// Tested by tests/core/node/membership_test.cc.
#include <fmt/format.h>

#include <functional>
#include <set>

#include "core/raft/quorum.h"
#include "core/raft/raft_node_state.h"
#include "core/runtime/knob.h"

namespace keelson::raft {

namespace {

// A learner that lacks no more entries than this has caught up: what is missing is on its way.
constexpr Knob<std::uint64_t> kLagMax{"raft.operations.lag_max", 16, 1};
constexpr int kPausesForVoter = 8;  // They add up to two heartbeats.

Error senseless(NodeId id, std::string_view what) {
  return {ErrorCode::invalid_argument, fmt::format("{} {}", to_string(id), what)};
}

Error not_now(GroupId group, std::string_view what) {
  return {ErrorCode::unavailable, fmt::format("{}: {}", to_string(group), what)};
}

// The members after a change, by who asks for what; or why it makes no sense.
class Changed {
 public:
  explicit Changed(const std::map<NodeId, Member>& members) : members_(members) {}

  // A learner that was added without an address, or has moved, can be given one later.
  Result<void> operator()(const AddLearner& change) {
    const Member learner{.incarnation = change.incarnation,
                         .address = change.address,
                         .is_voter = false,
                         .regains_vote = false};
    if (change.id.value == 0) return senseless(change.id, "is no node");
    const auto [member, is_new] = members_.emplace(change.id, learner);
    if (is_new) return {};
    const bool may_move = !member->second.is_voter || member->second.address.empty();
    if (change.address.empty() || change.incarnation.value != 0 || !may_move) {
      return senseless(change.id, "is a member already");
    }
    member->second.address = change.address;
    return {};
  }
  Result<void> operator()(const Promote& change) {
    TRY(Member* const member, find(change.id, false));
    member->is_voter = true;
    member->regains_vote = false;
    return {};
  }
  Result<void> operator()(const Demote& change) {
    TRY(Member* const member, find(change.id, true));
    member->is_voter = false;
    return {};
  }
  Result<void> operator()(const Remove& change) {
    if (members_.erase(change.id) == 0) return senseless(change.id, "is no member");
    return {};
  }
  Result<void> operator()(const Replace& change) {
    TRY((*this)(Demote{.id = change.voter}));
    members_.erase(change.voter);
    return (*this)(Promote{.id = change.learner});
  }

  std::map<NodeId, Member> take() { return std::move(members_); }

 private:
  Result<Member*> find(NodeId id, bool is_voter) {
    const auto found = members_.find(id);
    if (found == members_.end()) return senseless(id, "is no member");
    if (found->second.is_voter != is_voter) {
      return senseless(id, is_voter ? "is no voter" : "is a voter already");
    }
    return &found->second;
  }

  std::map<NodeId, Member> members_;
};

// Siblings fail together, so two votes on one machine would be lost together.
Result<void> check_one_vote_a_machine(const std::map<NodeId, Member>& members) {
  std::map<NodeId, NodeId> voters;  // By machine.
  for (const auto& [id, member] : members) {
    if (!member.is_voter && !member.regains_vote) continue;
    const auto [other, is_new] = voters.emplace(machine_of(id), id);
    if (is_new) continue;
    return senseless(id, "shares a machine with the voter " + to_string(other->second));
  }
  return {};
}

// Who gets a vote by it, and must have caught up.
std::optional<NodeId> promoted_by(const ConfigurationChange& change) {
  if (const auto* promote = std::get_if<Promote>(&change)) {
    return promote->forced ? std::nullopt : std::optional(promote->id);
  }
  if (const auto* replace = std::get_if<Replace>(&change)) return replace->learner;
  return std::nullopt;
}

// A new leader knows no silence yet, so the member must also have answered in this term.
bool is_heard(const Progress* progress) {
  return progress != nullptr && !progress->is_silent() &&
         (progress->match_index() != LogIndex() ||
          progress->state() == Progress::State::snapshotting);
}

// A configuration is in force before it is committed. If its majority needs a silent voter, the
// group therefore stops, and no leader can take the change back. Returns such a voter.
std::optional<NodeId> needed_silent_voter(const Raft& core, const std::map<NodeId, Member>& members,
                                          const std::function<bool(NodeId)>& answers) {
  Configuration next;
  next.members = members;
  std::set<NodeId> answering;
  std::optional<NodeId> silent;
  bool changes_voters = next.voters_count() != core.configuration().voters_count();
  for (const auto& [id, member] : members) {
    if (!member.is_voter) continue;
    changes_voters = changes_voters || !core.configuration().is_voter(id);
    if (answers(id)) {
      answering.insert(id);
    } else {
      silent = id;
    }
  }
  return changes_voters && !is_quorum(next, answering) ? silent : std::nullopt;
}

Result<void> check_leads(const Raft& core, GroupId id, LogIndex expected_configuration_index) {
  if (core.role() != Role::leader) {
    return Error{ErrorCode::not_leader, fmt::format("not leader of {}", to_string(id))};
  }
  if (core.configuration().index == expected_configuration_index) return {};
  return Error{ErrorCode::conflict,
               fmt::format("{}: configuration {} is in force, not {}", to_string(id),
                           core.configuration().index.value, expected_configuration_index.value)};
}

}  // namespace

bool RaftNode::has_caught_up(const Group& group, NodeId id) const {
  const Progress* const progress = group.core.progress_of(id);
  // A snapshot may take long, however few entries the member lacks.
  if (progress == nullptr || progress->state() == Progress::State::snapshotting) return false;
  const LogIndex copied = progress->copied_index();
  if (copied == LogIndex()) return false;
  if (copied.value + kLagMax() >= group.core.last_log_index().value) return true;
  const auto pace = group.learner_paces.find(id);
  if (pace == group.learner_paces.end()) return false;
  const auto& reached = pace->second.reached;
  return reached && copied >= reached->index &&
         env_.clock.now() - reached->at < group.options.election_timeout / 2;
}

Result<std::map<NodeId, Member>> RaftNode::members_after(
    const Group& group, const ConfigurationChange& change) const {
  Changed changed(group.core.configuration().members);
  TRY(std::visit(changed, change));
  auto members = changed.take();
  TRY(check_one_vote_a_machine(members));
  bool has_voter = false;
  for (const auto& [id, member] : members) {
    has_voter = has_voter || member.is_voter;
    if (member.is_voter && member.incarnation.value == 0) {
      return not_now(group.id, to_string(id) + " has not been heard of");
    }
  }
  if (!has_voter) {
    return Error{ErrorCode::invalid_argument,
                 fmt::format("{} would have no voter", to_string(group.id))};
  }
  const auto id = promoted_by(change);
  if (!id) return members;
  if (!has_caught_up(group, *id)) return not_now(group.id, to_string(*id) + " has not caught up");
  // A learner that has fallen silent may be dead or have lost its disk, however little it lacks.
  const Progress& progress = *group.core.progress_of(*id);
  if (!sender_.version_of(*id) || progress.is_silent() ||
      progress.state() != Progress::State::replicating) {
    return not_now(group.id, to_string(*id) + " has not caught up: it does not answer");
  }
  return members;
}

bool RaftNode::reaches_all_members(GroupId id) const {
  const Group& group = find(id);
  return std::ranges::all_of(group.core.configuration().nodes(), [&](NodeId member) {
    return member == group.options.id || sender_.version_of(member).has_value();
  });
}

void RaftNode::note_removal(GroupId id, LogIndex committed) {
  Group& group = find(id);
  group.core.note_removal(committed, env_.clock.now());
  wake(group);
}

std::optional<GroupId> RaftNode::group_that_needs_this_node() const {
  for (const auto& [id, group] : groups_) {
    const Configuration& present = group->core.configuration();
    if (!present.is_voter(group->options.id) || present.voters_count() == 1) continue;
    std::set<NodeId> others;
    for (const NodeId member : present.nodes()) {
      if (member != group->options.id && sender_.version_of(member)) others.insert(member);
    }
    if (!is_quorum(present, others)) return id;
  }
  return std::nullopt;
}

Result<LogIndex> RaftNode::change_configuration(GroupId id, const ConfigurationChange& change,
                                                LogIndex expected_configuration_index,
                                                Deadline deadline) {
  Group& group = find(id);
  Raft& core = group.core;
  const auto answers = [&](NodeId node) {
    return node == group.options.id || (is_heard(core.progress_of(node)) &&
                                        sender_.version_of(node) && !group.strangers.count(node));
  };
  // The wait is short, because an order must not take effect long after its operator gave it up.
  const Duration pause = group.options.heartbeat_interval / 4;
  std::map<NodeId, Member> members;
  for (int pauses = 0;; ++pauses, env_.scheduler.sleep_for(pause)) {
    TRY(check_leads(core, id, expected_configuration_index));
    TRY(members, members_after(group, change));
    if (!core.may_change_configuration()) {
      return not_now(id, "a change or a transfer is under way, or the leader is new");
    }
    const auto silent = needed_silent_voter(core, members, answers);
    if (!silent) break;
    SOMETIMES(env_.marks, "raft: a change waited for a voter that its majority needs");
    if (pauses < kPausesForVoter && env_.clock.now() + 2 * pause < deadline.at) continue;
    return not_now(id, to_string(*silent) + " does not answer, and the new majority needs it");
  }
  const auto index = core.propose_configuration(members, env_.clock.now());
  CHECK(index.has_value());
  wake(group);
  const Term term = core.current_term();
  while (true) {
    // The one that was proposed, or what it leads to when it is joint.
    const Configuration& committed = core.committed_configuration();
    if (committed.index >= *index && !committed.is_joint() && committed.members == members) {
      SOMETIMES(env_.marks, "raft: configuration changed by an operator");
      return committed.index;
    }
    const bool may_be_lost = core.current_term() != term && committed.index < *index;
    if (may_be_lost || !group.configuration_changed.wait(deadline)) break;
  }
  return Error{ErrorCode::timed_out,
               fmt::format("{}: the change is not known to be committed", to_string(id))};
}

bool RaftNode::is_fit_to_lead(GroupId id, NodeId peer) const {
  const Group& group = find(id);
  if (group.core.is_reluctant(peer)) return false;
  const auto failed = group.failed_handovers.find(peer);
  if (failed == group.failed_handovers.end()) return true;
  // A follower of a quiet group may be stuck only a few entries behind, so time alone is no cure.
  return env_.clock.now() >= failed->second.retry_at &&
         group.core.match_indexes()[peer] >= failed->second.last_index;
}

bool RaftNode::would_keep_lead(GroupId id, NodeId peer) const {
  const auto& until = find(id).gives_back_until;
  return is_fit_to_lead(id, peer) && (!until.contains(peer) || env_.clock.now() >= until.at(peer));
}

Result<NodeId> RaftNode::transfer_leadership(GroupId id, std::optional<NodeId> target,
                                             Deadline deadline) {
  Group& group = find(id);
  Raft& core = group.core;
  if (core.role() != Role::leader) {
    return Error{ErrorCode::not_leader, fmt::format("not leader of {}", to_string(id))};
  }
  if (target && (*target == group.options.id || !core.configuration().is_voter(*target))) {
    return senseless(*target, "is no other voter");
  }
  if (core.is_transferring()) return not_now(id, "a transfer is under way");
  const Term term = core.current_term();
  const auto chosen = core.transfer_leadership(target, env_.clock.now());
  if (!chosen) return not_now(id, "no other voter can lead");
  group.handover_target = chosen;
  env_.log.event("raft",
                 fmt::format("{}: hands over to {}", to_string(id), to_string(*chosen)));
  wake(group);
  while (core.current_term() == term || !core.leader()) {
    if (core.current_term() == term && !core.is_transferring()) {
      return not_now(id, to_string(*chosen) + " did not take over");
    }
    if (!group.leader_changed.wait(deadline)) {
      return Error{ErrorCode::timed_out,
                   fmt::format("{}: handed over, and no leader is known yet", to_string(id))};
    }
  }
  return *core.leader();
}

}  // namespace keelson::raft

// An election before the timeout, when the leader's port refuses connections.
//
// A refusal is only a hint, because a proxy or a firewall can refuse too. Two rules make a false
// one harmless:
//   * It counts only if the leader has said that it uses no leases. So no lease is cut short. The
//     leases of earlier terms had ended when this leader was elected.
//   * It ends only the wait of the node that was refused. The pre-vote is an ordinary one, which
//     every voter that still hears the leader refuses.
//
// The election timer runs on meanwhile, so a hint that leads nowhere delays nothing.
// Tested by tests/core/raft/early_election_test.cc, the walk, and the storm's part false_refusals.
#include <algorithm>

#include "core/base/check.h"
#include "core/raft/raft.h"

namespace keelson::raft {

namespace {

constexpr int kTurnsPerHeartbeat = 8;

}  // namespace

bool Raft::peer_refused(NodeId peer, bool may_use_leases, Instant now) {
  CHECK(peer != options_.id);
  if (leader_ != peer || !wait_.end_at_refusal(may_use_leases)) return false;
  SOMETIMES(marks_, "raft: the leader's port refused a connection");
  if (is_reluctant_) return true;
  // All followers are refused at about the same time, so they take turns in the order of their ids.
  const Duration turn = options_.heartbeat_interval / kTurnsPerHeartbeat;
  const std::vector<NodeId> others = other_voters();
  const auto is_before = [&](NodeId id) { return id != peer && id < options_.id; };
  early_pre_vote_ = {.at = now + turn * (std::ranges::count_if(others, is_before) + 1),
                     .pause = turn * (std::ssize(others) + 1)};
  return true;
}

Instant Raft::pre_vote_deadline() const {
  return early_pre_vote_ ? std::min(early_pre_vote_->at, election_deadline_) : election_deadline_;
}

// The pre-vote is repeated, because the other voters may get their refusals a little later.
void Raft::send_early_pre_votes(Instant now) {
  CHECK(early_pre_vote_ && role_ != Role::candidate && may_stand());
  early_pre_vote_ = {.at = now + early_pre_vote_->pause, .pause = 2 * early_pre_vote_->pause};
  ask_for_pre_votes(now);
}

// Two nodes whose pre-votes cross would both stand, and split the vote. The lower id goes first.
void Raft::give_way_to(NodeId rival, Instant now) {
  if (!early_pre_vote_ || options_.id < rival) return;
  early_pre_vote_->at = now + early_pre_vote_->pause;
  if (role_ == Role::pre_candidate) become_follower(persistent_.current_term, now);
}

}  // namespace keelson::raft

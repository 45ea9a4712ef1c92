// Leader election: §5.2, and the rule of §5.4.1 on whose log may win; pre-vote, check-quorum and
// leader stickiness (dissertation §6.2, §6.4, §9.6).
// Tested by tests/core/raft/election_test.cc and tests/golden/raft/election_*.txt.
#include <algorithm>

#include "core/base/check.h"
#include "core/raft/quorum.h"
#include "core/raft/raft.h"

namespace keelson::raft {

void Raft::on_request_vote(NodeId from, const RequestVote& request, Instant now) {
  RequestVoteReply answer{.term = persistent_.current_term,
                          .vote_granted = false,
                          .pre_vote = request.pre_vote,
                          .removed_by = {}};
  if (persistent_.voted_for == from) answer.voted_in = persistent_.current_term;
  if (!committed_configuration().find(from)) answer.removed_by = committed_configuration().index;
  // Figure 2, RequestVote 1: "Reply false if term < currentTerm".
  if (request.term < persistent_.current_term) {
    SOMETIMES(marks_, "raft: older term message answered");
    return reply(from, answer);
  }
  if (leader_ == from && request.term > persistent_.current_term) on_leader_gave_up(now);
  // Dissertation §4.2.3: "if a server receives a RequestVote request within the minimum election
  // timeout of hearing from a current leader, it does not update its term or grant its vote".
  // Unless that leader itself asked for the election (dissertation §4.2.3).
  if (leader_is_alive(now) && !request.leadership_transfer) {
    if (request.pre_vote) SOMETIMES(marks_, "raft: pre-vote refused, leader alive");
    reply(from, answer);
    if (!request.pre_vote || !is_restarting(now)) return;
    wait_.note_pre_vote(from, request);
    return stand_if_nobody_leads(now);
  }
  // A pre-vote changes nothing here: its term is one that the candidate has not entered yet.
  if (!request.pre_vote && request.term > persistent_.current_term) {
    become_follower(request.term, now);
    answer.term = persistent_.current_term;
  }

  // In a term that this node has not reached, no vote has been given. Figure 2, RequestVote 2: "If
  // votedFor is null or candidateId".
  const bool vote_is_free = request.term > persistent_.current_term || !persistent_.voted_for ||
                            *persistent_.voted_for == from;
  const bool log_may_win = log_is_up_to_date(request);
  if (!log_may_win) SOMETIMES(marks_, "raft: vote refused, log behind");
  answer.vote_granted = vote_is_free && log_may_win;

  if (answer.vote_granted && request.pre_vote) {
    answer.term = request.term;
    answer.voted_in = {};  // Which would be a promise.
    give_way_to(from, now);
    return send(from, answer);  // Not this node's term, and no promise: it need not be durable.
  }
  if (answer.vote_granted) {
    CHECK(role_ == Role::follower || role_ == Role::pre_candidate);
    CHECK(request.term == persistent_.current_term);
    // A pre-candidate that helps another goes back to waiting.
    if (role_ == Role::pre_candidate) become_follower(request.term, now);
    persistent_.voted_for = from;
    // Only a granted vote puts off our own candidacy. If a refusal did too, a node whose log can
    // never win could keep the one that can from ever standing.
    reset_election_timer(now);
  }
  reply(from, answer);
}

// §5.4.1: "If the logs have last entries with different terms, then the log with the later term is
// more up-to-date. If the logs end with the same term, then whichever log is longer is more
// up-to-date."
bool Raft::log_is_up_to_date(const RequestVote& request) const {
  if (request.last_log_term != log_.last_term()) return request.last_log_term > log_.last_term();
  return request.last_log_index >= log_.last_index();
}

bool Raft::leader_is_alive(Instant now) const {
  if (role_ == Role::leader) return true;  // Or it would have stepped down for want of a quorum.
  return wait_.is_waiting(now);
}

// The leader of this term asks for votes, so it leads no more and holds no lease. This message may
// come long after it was sent, right behind heartbeats that waited on the same broken way: they
// must not make anybody wait for a leader that there is not. What is left of this node's own
// patience is its random part.
void Raft::on_leader_gave_up(Instant now) {
  CHECK(role_ == Role::follower);
  SOMETIMES(marks_, "raft: heard that the leader gave up");
  leader_.reset();
  wait_.release();
  if (is_reluctant_) return;
  const Instant soon = now + (election_timeout_drawn_ - options_.election_timeout);
  election_deadline_ = std::min(election_deadline_, soon);
}

void Raft::on_request_vote_reply(NodeId from, const RequestVoteReply& vote, Instant now) {
  // A granted pre-vote carries the term asked for, which nobody need have entered.
  const bool tells_a_term = !(vote.pre_vote && vote.vote_granted);
  if (tells_a_term && vote.term > persistent_.current_term) {
    become_follower(vote.term, now);
    if (!is_restarting(now)) return;
    for (const NodeId voter : other_voters()) send_pre_vote(voter);
    return stand_if_nobody_leads(now);
  }
  // A node that was removed while it could not be reached knows of nothing, and stands
  // (dissertation §4.2.3). Now it knows: either its log lacks that committed configuration, so that
  // it cannot win, or it goes by it, and is not needed any more.
  const bool is_removed = configuration().index <= vote.removed_by && vote.removed_by.value > 0;
  if (is_removed && (role_ == Role::pre_candidate || role_ == Role::candidate)) {
    SOMETIMES(marks_, "raft: told that it was removed");
    is_removed_ = true;
    return become_follower(persistent_.current_term, now);
  }
  if (wait_.leads_first() && vote.voted_in == persistent_.current_term && vote.voted_in.value > 0) {
    wait_.note_last_vote(from);
    if (role_ == Role::pre_candidate && wait_.has_won_last_term(configuration())) {
      SOMETIMES(marks_, "raft: the last leader leads again at once");
      return stand(now, true);
    }
  }
  if (!vote.vote_granted) return;
  // A node that has just restarted may have acknowledged a lease. It owes that leader the same
  // wait before it votes for itself as before it votes for another.
  if (vote.pre_vote && leader_is_alive(now)) return;

  const bool pre_vote_counts = vote.pre_vote && role_ == Role::pre_candidate &&
                               vote.term == persistent_.current_term.next();
  const bool vote_counts = !vote.pre_vote && role_ == Role::candidate &&
                           vote.term == persistent_.current_term;
  if (!pre_vote_counts && !vote_counts) return;  // It comes too late.
  votes_.insert(from);
  if (!is_quorum(configuration(), votes_)) return;
  pre_vote_counts ? become_candidate(now) : become_leader(now);
}

// Dissertation §9.6: "a candidate only increments its term if it first learns from a majority of
// the cluster that they would be willing to grant the candidate their votes".
void Raft::become_pre_candidate(Instant now) {
  CHECK(role_ != Role::leader && now >= election_deadline_ && may_stand());
  draw_election_timeout();
  reset_election_timer(now);
  ask_for_pre_votes(now);
}

void Raft::ask_for_pre_votes(Instant now) {
  role_ = Role::pre_candidate;
  leader_.reset();
  votes_ = {options_.id};
  if (is_quorum(configuration(), votes_)) return become_candidate(now);
  for (const NodeId voter : other_voters()) send_pre_vote(voter);
}

// A pre-vote is also a promise: the sender never again leads in its current term or an earlier one.
// So that term must be durable first.
void Raft::send_pre_vote(NodeId to) {
  reply(to, pre_vote());
}

RequestVote Raft::pre_vote() const {
  return {.term = persistent_.current_term.next(),
          .last_log_index = log_.last_index(),
          .last_log_term = log_.last_term(),
          .pre_vote = true};
}

// Figure 2, Candidates: "Increment currentTerm. Vote for self. Reset election timer. Send
// RequestVote RPCs to all other servers."
void Raft::become_candidate(Instant now) {
  CHECK(role_ == Role::pre_candidate && is_quorum(configuration(), votes_));
  stand(now, false);
}

void Raft::stand(Instant now, bool leadership_transfer) {
  CHECK(!is_replaced());  // This is the rule of epoch.h.
  wait_.end_restart();
  persistent_ = {.current_term = persistent_.current_term.next(), .voted_for = options_.id};
  role_ = Role::candidate;
  leader_.reset();
  heard_round_ = Round(0);
  votes_ = {options_.id};
  reset_election_timer(now);
  if (is_quorum(configuration(), votes_)) return become_leader(now);
  request_votes(leadership_transfer);
}

void Raft::request_votes(bool leadership_transfer) {
  for (const NodeId voter : other_voters()) {
    // With the request goes this node's own vote, which must be durable first: the reply() rule.
    reply(voter, RequestVote{.term = persistent_.current_term,
                             .last_log_index = log_.last_index(),
                             .last_log_term = log_.last_term(),
                             .pre_vote = false,
                             .leadership_transfer = leadership_transfer});
  }
}

// One of several nodes that start together asks for votes as soon as it is connected. That one is:
//
//   * The founder of the lowest id, in a group that never had a term.
//   * A node that has voted for itself in the current term. It may have led until all were stopped.
//     The others refuse their votes, but say whom they voted for (LeaderWait::has_won_last_term).
//
// The quorum must be one of the configuration that the votes were given in. A configuration that
// came in the current term may be another leader's work, so the node waits then.
bool Raft::may_lead_first() const {
  if (!may_stand()) return false;
  const LogIndex configured = configuration().index;
  if (persistent_.current_term.value == 0) {
    const std::vector<NodeId> others = other_voters();
    return configured == LogIndex() && std::all_of(others.begin(), others.end(), [this](NodeId id) {
      return options_.id < id;
    });
  }
  const Term since = log_.term_at(std::max(configured, log_.start().index));
  return persistent_.voted_for == options_.id &&
         (configured == LogIndex() || since < persistent_.current_term);
}

void Raft::peer_connected(NodeId peer, Instant now) {
  if (is_reluctant_ || !may_stand() || !configuration().is_voter(peer)) return;
  if (wait_.leads_first() && role_ == Role::follower) {
    wait_.begin_to_count_last_votes();
    election_deadline_ = now;
    become_pre_candidate(now);
  } else if (wait_.leads_first() || is_restarting(now)) {
    send_pre_vote(peer);
  }
  after_input(now);
}

// True while this node refuses votes only because of a lease that it may have acknowledged before
// its restart.
bool Raft::is_restarting(Instant now) const {
  return wait_.has_restarted() && leader_is_alive(now) && may_stand() && !is_reluctant_;
}

// When all voters restart together, the last term may have had no winner. Each voter then sends a
// pre-vote to the others. A node that has one from every voter for its own term knows that no lease
// is left. The node with the best log stands, and among equals the one with the lowest id.
//
// A leader that this node does not know as a voter cannot lose a lease to it: a lease needs a
// committed entry of the leader's term, and a log without that entry wins no election.
void Raft::stand_if_nobody_leads(Instant now) {
  // If the term had a winner, that node stands (may_lead_first), and leads stay where they were.
  if (log_.last_term() == persistent_.current_term) return;
  if (configuration().index > commit_index_) return;  // A voter that is leaving may still lead.
  if (!wait_.is_first_of_all(other_voters(), pre_vote())) return;
  SOMETIMES(marks_, "raft: all voters restarted, one stands at once");
  stand(now, true);
}

std::vector<NodeId> Raft::other_voters() const {
  std::vector<NodeId> voters = configuration().nodes();
  std::erase_if(voters, [this](NodeId id) {
    return id == options_.id || !configuration().is_voter(id);
  });
  return voters;
}

// Dissertation §6.2: "a leader steps down if an election timeout elapses without a successful round
// of heartbeats to a majority of its cluster". It elapses from the sending of the oldest round that
// is not confirmed: a leader that was paused asks once more before it gives up.
//
// It then asks for votes at once. Whoever can be reached learns that there is no leader
// (on_leader_gave_up), and this node leads again as soon as a majority answers.
Instant Raft::quorum_deadline() const {
  CHECK(role_ == Role::leader);
  const std::optional<Instant> since = rounds_.unconfirmed_since();
  return since ? *since + options_.election_timeout : Deadline::never().at;
}

void Raft::step_down_without_quorum(Instant now) {
  CHECK(role_ == Role::leader && rounds_.unconfirmed_since());
  SOMETIMES(marks_, "raft: leader stepped down without quorum");
  become_follower(persistent_.current_term, now);
  if (!may_stand() || is_reluctant_) return;
  election_deadline_ = now;
  become_pre_candidate(now);
}

}  // namespace keelson::raft

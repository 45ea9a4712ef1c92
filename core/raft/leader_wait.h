// LeaderWait: when a voter may stop waiting for its leader. Leases rest on this class.
//
// A voter gives no vote for an election timeout after it has heard a leader. It waits after a
// restart too, because it cannot know whom it had acknowledged. The wait ends sooner only with
// evidence that no lease is left:
//
//   evidence                                     here                 in tests/proof/model.py
//   the leader itself asks for votes             release()            close_by_votes
//   a leader without leases refuses connections  end_at_refusal()     suspect
//   the last leader is this restarted node       has_won_last_term()  close_by_votes
//   all voters have restarted                    is_first_of_all()    close_by_all
//
// With the last two, and in a transfer, the candidate tells the other voters not to wait.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "core/raft/messages.h"
#include "core/runtime/clock.h"

namespace keelson::raft {

class LeaderWait {
 public:
  // `stored` is the term on the disk. A node that never had a term has acknowledged no leader.
  LeaderWait(NodeId self, Duration election_timeout, Term stored, Instant now);

  bool is_waiting(Instant now) const { return heard_at_ && now < *heard_at_ + timeout_; }
  // True after a start with a term, until this node hears a leader or stands for election.
  bool has_restarted() const { return has_restarted_; }
  // True while this node asks for votes as soon as it is connected (Raft::may_lead_first).
  bool leads_first() const { return leads_first_; }
  void expect_to_lead_first() { leads_first_ = true; }

  void hear_leader(Instant now) {
    heard_at_ = now;
    end_restart();
  }
  // The shortcuts after a restart apply no more.
  void end_restart() { leads_first_ = has_restarted_ = false; }
  void enter_later_term() { leads_first_ = false; }

  // The leader has given up, or a recovery has replaced its group.
  void release() { heard_at_.reset(); }
  // The leader's port has refused a connection. Returns true if that ends a wait.
  bool end_at_refusal(bool may_use_leases);

  // These three count the voters which say that this node has their vote of the current term.
  void begin_to_count_last_votes() { last_votes_ = {self_}; }
  void note_last_vote(NodeId voter) { last_votes_.insert(voter); }
  bool has_won_last_term(const Configuration& configuration) const;

  void note_pre_vote(NodeId from, const RequestVote& request) { pre_votes_[from] = request; }
  // True if each other voter has sent a pre-vote for the same term as `own`, and none has a better
  // log, or an equal log and a lower id.
  bool is_first_of_all(const std::vector<NodeId>& other_voters, const RequestVote& own) const;

  // See Raft::append_state(). The pre-votes matter only while Raft::is_restarting().
  void append_state(Bytes& out, bool is_restarting, Instant now) const;

 private:
  const NodeId self_;
  const Duration timeout_;
  bool has_restarted_;
  bool leads_first_ = false;
  std::optional<Instant> heard_at_;
  std::set<NodeId> last_votes_;
  std::map<NodeId, RequestVote> pre_votes_;  // Has the last from each peer.
};

}  // namespace keelson::raft

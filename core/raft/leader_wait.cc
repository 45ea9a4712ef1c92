// Tested by tests/core/raft/leader_wait_test.cc.
#include "core/raft/leader_wait.h"

#include <tuple>

#include "core/base/check.h"
#include "core/raft/quorum.h"

namespace keelson::raft {

LeaderWait::LeaderWait(NodeId self, Duration election_timeout, Term stored, Instant now)
    : self_(self), timeout_(election_timeout), has_restarted_(stored != Term()) {
  if (has_restarted_) heard_at_ = now;
}

// A firewall can refuse too, so the leader may be running.
bool LeaderWait::end_at_refusal(bool may_use_leases) {
  if (!heard_at_ || may_use_leases) return false;
  release();
  return true;
}

// No other node can have won that term, and no lease of an earlier one has outlived those votes.
// This node leads no more, so there is no lease at all.
bool LeaderWait::has_won_last_term(const Configuration& configuration) const {
  CHECK(leads_first_);
  return is_quorum(configuration, last_votes_);
}

// With a pre-vote, a node promises never to lead again in a term before the one that it asks for.
bool LeaderWait::is_first_of_all(const std::vector<NodeId>& other_voters,
                                 const RequestVote& own) const {
  CHECK(has_restarted_ && own.pre_vote);
  for (const NodeId voter : other_voters) {
    const auto heard = pre_votes_.find(voter);
    if (heard == pre_votes_.end()) return false;
    const RequestVote& other = heard->second;
    const bool is_better = std::tuple(other.last_log_term, other.last_log_index, self_) >
                           std::tuple(own.last_log_term, own.last_log_index, voter);
    if (other.term != own.term || is_better) return false;
  }
  return true;
}

}  // namespace keelson::raft

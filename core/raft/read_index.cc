// Linearizable reads without a log entry: ReadIndex (§8, dissertation §6.4), and the lease.
//
// A read whose round is confirmed (quorum_rounds.h) may trust the commit index at which that round
// began, provided an entry of this term was committed by then. Before that, a new leader does not
// know all that is committed.
// Tested by tests/core/raft/read_index_test.cc and tests/golden/raft/read_*.txt.
#include "core/base/check.h"
#include "core/raft/quorum.h"
#include "core/raft/raft.h"

namespace keelson::raft {

std::optional<ReadToken> Raft::read_index(Instant now) {
  if (role_ != Role::leader || transfer_) return std::nullopt;
  if (const auto shared = rounds_.join(commit_index_)) {
    SOMETIMES(marks_, "raft: read round shared");
    return shared;
  }
  if (!has_committed_in_term()) SOMETIMES(marks_, "raft: read waited for an entry of this term");
  const ReadToken token = rounds_.gather();
  begin_read_round_if_due(now);
  after_input(now);
  return token;
}

// A round began when it was sent, not when it was answered: the voters' patience with this leader
// ran from no earlier. A leader that has asked another to take over has told it not to be patient:
// the message may arrive late, so this term sees no lease again.
std::optional<LogIndex> Raft::lease_read_index(Instant now) const {
  if (transfer_ || sent_timeout_now_) return std::nullopt;
  if (role_ != Role::leader || options_.lease == Duration::zero()) return std::nullopt;
  const std::optional<Instant> since = rounds_.confirmed_at();
  if (!since || !has_committed_in_term()) return std::nullopt;
  if (now >= *since + options_.lease) return std::nullopt;
  return commit_index_;
}

// Begins a round, for which every follower is owed a message, and gives it the reads that wait.
// With each heartbeat begins one, so that reads are not stranded by a lost message.
void Raft::begin_round(Instant now) {
  CHECK(role_ == Role::leader);
  rounds_.begin(has_committed_in_term() ? std::optional(commit_index_) : std::nullopt, now);
  for (auto& [peer, progress] : progress_) progress.owe_heartbeat();
  confirm_rounds(now);  // A single voter is a majority.
}

void Raft::begin_read_round_if_due(Instant now) {
  if (rounds_.is_round_wanted() && has_committed_in_term()) begin_round(now);
}

Round Raft::round_of_majority() {
  const auto echoed_by = [this](NodeId id) {
    return id == options_.id ? rounds_.newest() : progress_.at(id).echoed_round();
  };
  return reached_by_quorum(configuration(), echoed_by, round_scratch_);
}

void Raft::confirm_rounds(Instant now) {
  if (!rounds_.unconfirmed_since()) return;
  if (rounds_.confirm(round_of_majority(), reads_)) begin_read_round_if_due(now);
}

void Raft::fail_reads() {
  if (rounds_.has_reads()) SOMETIMES(marks_, "raft: read lost with leadership");
  rounds_.fail_reads(reads_);
}

}  // namespace keelson::raft

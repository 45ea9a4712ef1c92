// QuorumRounds: how a leader finds out that it still leads. The claim rests on this class.
//
// A round is one broadcast. Once a quorum has echoed it, no later term had been won when it was
// first sent: the electors would share a voter with this quorum, and that voter had not left this
// term yet. So a read may rely on a round only if that round is first sent after the read arrived.
//
// These are the steps of tests/proof/model.py: join() and gather() are `probe`, note_sent() is
// `send_round`, and confirm() is `confirm`.
#pragma once

#include <deque>
#include <optional>
#include <vector>

#include "core/raft/messages.h"
#include "core/runtime/clock.h"

namespace keelson::raft {

// Names a set of linearizable reads that share one quorum round. Tokens grow across terms.
using ReadToken = StrongInt<struct ReadTokenTag>;

struct ReadResult {
  ReadToken token;
  // Reads with this token are linearizable once this index is applied; nothing when leadership was
  // lost before a quorum confirmed it.
  std::optional<LogIndex> read_index;
  bool operator==(const ReadResult&) const = default;
};

class QuorumRounds {
 public:
  // Lets a read share the round of earlier reads, if no message carries that round yet.
  std::optional<ReadToken> join(LogIndex commit_index);
  // Lets a read wait for the next round. REQUIRES: join() has returned nothing.
  ReadToken gather();
  // Reads begin only one round at a time, so the load does not grow with the readers.
  bool is_round_wanted() const { return gathering_ && reads_.empty(); }
  bool has_reads() const { return gathering_ || !reads_.empty(); }

  // Begins a round. It takes the reads that wait, if the leader knows an index for them.
  void begin(std::optional<LogIndex> read_index, Instant now);
  // Messages carry newest() from now on.
  void note_sent() { is_newest_unsent_ = false; }
  // A quorum has echoed this round. Appends the reads that it confirms, and returns true if the
  // round was not confirmed before. REQUIRES: the round has begun.
  bool confirm(Round echoed, std::vector<ReadResult>& results);
  // Appends every read that waits, without an index.
  void fail_reads(std::vector<ReadResult>& results);
  // The next term counts its rounds from 1 again. REQUIRES: !has_reads().
  void end_term();

  Round newest() const { return newest_; }
  // Reads may still join a round that is unsent, so no follower may echo that one yet.
  Round newest_sent() const { return is_newest_unsent_ ? newest_.previous() : newest_; }
  // Returns when the newest confirmed round began. A lease runs from then.
  std::optional<Instant> confirmed_at() const { return confirmed_at_; }
  // Returns when the oldest round began that is not confirmed.
  std::optional<Instant> unconfirmed_since() const {
    return unconfirmed_.empty() ? std::nullopt : std::optional(unconfirmed_.front().at);
  }

  void check_invariants() const;
  // See Raft::append_state().
  void append_state(Bytes& out, bool has_leases, Instant now) const;

 private:
  struct Begun {
    Round round;
    Instant at;
  };
  struct Reads {
    Round round;
    ReadToken token;
    LogIndex read_index;
  };

  Round newest_;
  bool is_newest_unsent_ = false;
  Round confirmed_;
  std::optional<Instant> confirmed_at_;
  std::deque<Begun> unconfirmed_;       // Has every round after confirmed_.
  std::deque<Reads> reads_;             // These wait for the echoes of their rounds.
  std::optional<ReadToken> gathering_;  // These reads wait for a round to begin.
  ReadToken last_token_;
};

}  // namespace keelson::raft

// What the protocol adapters and the leader probe need of the cluster, and no more: Store holds the
// data, Leadership answers who leads the default group. The coordinator
// (core/coordinator/coordinator.h) is both; a test may put a std::map in its place.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/result.h"
#include "core/kv/hlc.h"
#include "core/base/source_line.h"
#include "core/raft/types.h"
#include "core/runtime/clock.h"

namespace keelson::kv {

// What must hold of a key, where the batch has its place in the order of the log, for it to be
// applied.
struct Condition {
  enum class Kind {
    exists,
    absent,
    version_is,
    range_is,  // The keys from `key` to before `end` and their versions have `version` as digest.
  };
  Bytes key;
  Kind kind = Kind::exists;
  std::uint64_t version = 0;  // For version_is; for range_is, the RangeDigest of what was there.
  Bytes end = {};             // For range_is; empty: no end.
  SourceLine site = {};       // Where it was made, for a BatchHook. It is never sent or stored.
};

// Tells the content of one range of keys from any other, for Condition::Kind::range_is.
class RangeDigest {
 public:
  // In the order of keys.
  void add(BytesView key, std::uint64_t version) { value_ = hash64(key, value_ ^ version); }
  std::uint64_t value() const { return value_; }

 private:
  std::uint64_t value_ = 1;
};

// That there are no keys from `from` to before `to` (empty: no end).
inline Condition nothing_between(Bytes from, Bytes to, SourceLine site = SourceLine::here()) {
  return {.key = std::move(from),
          .kind = Condition::Kind::range_is,
          .version = RangeDigest().value(),
          .end = std::move(to),
          .site = site};
}

// A new value for a key, or its removal.
struct Mutation {
  Bytes key;
  std::optional<Bytes> value;
};

// All tokens of releases before 0.11.0 are longer. A string of this size also needs no allocation.
inline constexpr std::size_t kOwnTokenBytes = 15;

// Makes the token of a batch that no client repeats, from a RandomSource::identifier().
inline Bytes own_token(BytesView identifier) {
  return Bytes(identifier.substr(0, kOwnTokenBytes));
}

// Applied at one moment: all mutations if every condition holds, otherwise none. As one entry of
// one group's log if one group has all its keys, otherwise as a transaction over several.
// REQUIRES: a range_is is a nothing_between(); what was read of a range is for transactions
// (core/coordinator/transaction.h), which know what part of it each group has.
struct Batch {
  // Idempotency: a batch whose token was applied before is not applied again and gives the first
  // outcome. It is an own_token(), or names a client's call. Empty asks for no protection, and
  // then the batch is not tried again when its outcome is unknown.
  Bytes token = {};
  std::vector<Condition> conditions = {};
  std::vector<Mutation> mutations = {};
  // Set if the token names a call that a client may retry. One batch with that token is applied,
  // even if the keys move or are in several groups, and a refused batch leaves the call open.
  // REQUIRES: each such batch begins with a condition on the same key.
  bool may_be_repeated = false;
  bool is_first_attempt = false;  // The client says so.
};

struct BatchOutcome {
  bool applied = false;
  std::size_t failed_condition = 0;  // Position of the first that did not hold, unless applied.
  // Given to every key written; grows within a group. It is the Timestamp of the batch.
  std::uint64_t version = 0;
  // Those of a batch that was not applied, back from Store::execute(): whoever tries again with
  // other conditions need not have kept a copy.
  std::vector<Mutation> mutations = {};
  // A batch that may be repeated can get the outcome of an earlier one with its token. If that is a
  // refusal, a release before 0.11.0 has used the token up.
  enum class Source { this_batch, first_attempt, other_attempt };
  Source source = Source::this_batch;
};

struct VersionedValue {
  Bytes value;
  std::uint64_t version = 0;
};

// Keys of a scan that are one row in its reply: those that are alike up to and with the first
// `delimiter` behind their first `after` octets.
struct Folding {
  std::size_t after = 0;
  Bytes delimiter;  // Not empty.
};

// Which rows a reader wants, in the order of keys.
struct ScanRequest {
  Bytes from;
  Bytes to;                    // Empty: no end.
  std::size_t rows_limit = 1;  // At least 1.
  // So much of each value from its beginning. All rows together should be less than some MiB.
  std::size_t value_octets = SIZE_MAX;
  std::optional<Folding> folding = {};
  // Asks for the last rows of the range, the last one first. REQUIRES: no folding.
  bool is_backward = false;
};

struct ScannedRow {
  Bytes key;  // If it is folded, what its keys have in common.
  VersionedValue value;
  bool is_folded = false;  // Then there is no value.
};

struct ScanReply {
  std::vector<ScannedRow> rows;  // All there are of the range up to `covered_to`.
  Bytes covered_to;  // Where to go on from; the end of the range if there is nothing more.
  // If it is set, the rows descend from the end of the range down to `covered_to`, inclusive. If a
  // backward request gets a reply without it, the store cannot scan backwards: ignore that reply.
  bool is_backward = false;
};

// Hears of what the replicas of this node apply, in the order of each group's log. Neither call may
// suspend.
class WriteListener {
 public:
  virtual ~WriteListener() = default;
  // What a row is now; nullptr: it was removed.
  virtual void on_write(BytesView key, const VersionedValue* value) = 0;
  // The rows of a group were replaced by a snapshot: any may be another.
  virtual void on_replaced() = 0;
};

class Store {
 public:
  virtual ~Store() = default;

  // Errors: timed_out (may have happened), unavailable (surely did not), invalid_argument (too
  // large).
  virtual Result<BatchOutcome> execute(Batch batch, Deadline deadline) = 0;

  // Linearizable: one consistent moment between call and return. A value for each key, in order, or
  // nothing where the key is absent. Errors: timed_out, unavailable.
  virtual Result<std::vector<std::optional<VersionedValue>>> get(std::vector<Bytes> keys,
                                                                 Deadline deadline) = 0;

  // Linearizable, as get(): all rows are of one moment. Errors: timed_out, unavailable.
  virtual Result<ScanReply> scan(ScanRequest request, Deadline deadline) = 0;

  // Where the time of versions has come to, as far as this node knows; local. What is executed from
  // now on is given this version or a later one, whichever group and leader it meets, and when it
  // has been, this is not before its version.
  virtual Timestamp now() = 0;

  // From now on `listener` hears of writes, instead of whoever did before; nullptr: nobody does.
  virtual void set_write_listener(WriteListener* listener) = 0;
  // Whether it would hear now of what is written to this key: not while this node has no replica of
  // its group that follows a leader. Local.
  virtual bool hears_of(BytesView key) const = 0;
};

// Who leads the default group: what leader probes and admin writes key off.
class Leadership {
 public:
  virtual ~Leadership() = default;

  // Local and free; may be out of date by the time it returns.
  virtual bool is_leader() const = 0;

  // A quorum round begun after this call: on success this node was the rightful leader at a moment
  // between call and return, and had committed an entry of its term. Concurrent calls share rounds.
  // Errors: not_leader, timed_out; any error means "not leader" to a probe.
  virtual Result<void> verify_leader(Deadline deadline) = 0;

  // For people debugging.
  virtual std::optional<NodeId> leader_hint() const = 0;
  virtual raft::Term term() const = 0;

  // True once this node drains or hands leadership over: probes turn red first.
  virtual bool is_draining() const = 0;

  // Has a leader it can reach and is caught up; local.
  virtual bool is_ready() const = 0;
};

}  // namespace keelson::kv

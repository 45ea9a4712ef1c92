// Doubts: the keys whose rows a damaged replica cannot vouch for, as it applies its log.
//
// They begin as the rows that it could not read. A command may have gone either way if anything
// that decides it is in doubt: the key of a condition, a lock, a transaction's record, or its own
// first attempt. Its keys are in doubt afterwards. A write that surely took effect ends the doubt
// about its keys. All other rows are exactly those of a healthy replica.
//
// A transaction of which not even the name is left locks nothing here. So a write that it has
// refused may appear, as any failed write may in a recovery.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "core/kv/command.h"
#include "core/kv/key_range.h"
#include "core/kv/locks.h"

namespace keelson::recovery {

// A sealed replica keeps its doubts in this row, once it has passed over a damaged entry (merge.h).
inline constexpr BytesView kDoubtsRow{"\0sd", 3};

inline kv::KeyRange range_of_key(const Bytes& key) {
  return {key, key + '\0'};
}

// These return the transaction that the command may end, or is sure to end. Otherwise null.
const Bytes* ended_by(const kv::Command& command);
const Bytes* surely_ended_by(const kv::Command& command);

class Doubts {
 public:
  Doubts() = default;
  // Leaves out the rows that a recovery makes anew: the clock, and old versions.
  explicit Doubts(const std::vector<kv::KeyRange>& missing);

  bool is_empty() const { return ranges_.empty(); }
  bool intersects(const kv::KeyRange& range) const;
  std::vector<kv::KeyRange> ranges() const;
  // Returns the keys that are known one by one. A longer range may have any keys.
  const std::set<Bytes>& keys() const { return keys_; }
  // True once a transaction has ended whose writes are not known.
  bool has_unknown_writes() const { return has_unknown_writes_; }
  // True if a command with these may read a doubtful row, or meet a doubtful lock.
  bool depends_on_doubt(const std::vector<kv::Condition>& conditions,
                        const std::vector<kv::Mutation>& mutations) const;

  void add(const kv::KeyRange& range);
  void remove(const kv::KeyRange& range);

  // Takes the rows of all transactions that are open now. The end of any other one writes no data,
  // unless its row is in doubt.
  void note_all_prepared(const std::vector<kv::Row>& rows);
  // Takes a transaction that the replica has prepared, from its row.
  void note_prepared(const kv::Prepare& prepare, kv::Timestamp at);
  // Takes a command that the state includes. The row of an open transaction may be lost, and
  // nothing else says which keys it locks.
  void note_applied(const kv::Command& command);
  // Takes the next command of the log, with the result that this replica got. A forecast has no
  // result, and ends with all the doubts that any results could leave.
  void follow(const kv::StampedCommand& stamped, BytesView result);
  // Puts every key in doubt that the command may write.
  void add_writes_of(const kv::Command& command);

 private:
  struct Transaction {
    std::vector<Bytes> keys;
    kv::Timestamp prepared_at;  // It is 0 unless the transaction is known to be prepared.
  };

  bool is_doubtful(const Bytes& transaction) const;
  void follow_end(const kv::StampedCommand& stamped, const Bytes& id, BytesView result);

  std::map<Bytes, Bytes> ranges_;  // These are disjoint. An empty end is no end.
  std::set<Bytes> keys_;
  std::map<Bytes, Transaction> transactions_;
  std::map<Bytes, kv::LockTable> locks_;  // Each transaction holds these if it is open.
  std::set<Bytes> tokens_;                // These batches may have gone either way.
  bool knows_all_prepared_ = false;
  bool has_unknown_writes_ = false;
};

}  // namespace keelson::recovery

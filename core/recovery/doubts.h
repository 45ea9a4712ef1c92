// Doubts: the keys whose rows a damaged replica cannot vouch for, as it applies its log.
//
// They begin as the rows that it could not read. A write with a condition on such a key may have
// gone either way, so its keys are in doubt afterwards. A write that surely took effect ends the
// doubt about its keys. All other rows are exactly those of a healthy replica.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "core/kv/command.h"
#include "core/kv/key_range.h"

namespace keelson::recovery {

inline kv::KeyRange range_of_key(const Bytes& key) {
  return {key, key + '\0'};
}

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

  void add(const kv::KeyRange& range);
  void remove(const kv::KeyRange& range);

  // Takes the rows of all transactions that are open now. The end of any other one writes no data,
  // unless its row is in doubt.
  void note_all_prepared(const std::vector<kv::Row>& rows);
  // Takes a transaction that the replica has prepared, from its row.
  void note_prepared(const kv::Prepare& prepare, kv::Timestamp at);
  // Takes the next command of the log, with the result that this replica got.
  void follow(const kv::StampedCommand& stamped, BytesView result);
  // Puts every key in doubt that the command may write.
  void add_writes_of(const kv::Command& command);

 private:
  struct Transaction {
    std::vector<Bytes> keys;
    kv::Timestamp prepared_at;  // It is 0 unless the transaction is known to be prepared.
  };

  bool depends_on_doubt(const std::vector<kv::Condition>& conditions) const;
  void follow_end(const kv::StampedCommand& stamped, const Bytes& id, BytesView result);

  std::map<Bytes, Bytes> ranges_;  // These are disjoint. An empty end is no end.
  std::set<Bytes> keys_;
  std::map<Bytes, Transaction> transactions_;
  bool knows_all_prepared_ = false;
  bool has_unknown_writes_ = false;
};

}  // namespace keelson::recovery

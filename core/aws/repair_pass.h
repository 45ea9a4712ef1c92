// RepairPass: what the services need to make their rows agree again after a recovery.
//
// A recovered group may lack its latest writes, or all of them, while other groups have their parts
// of the same transactions. core/recovery/README.md lists the facts that can disagree then.
// Each service repairs its own, by these rules:
//   * Clients keep writing, so every change is on condition that what it rests on is unchanged.
//   * A loss is reported before its traces are removed, so an interrupted pass hides none.
//   * Where the rows allow two explanations, the one that keeps data wins.
//   * A pass over rows that agree changes nothing that a client can see.
#pragma once

#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "core/aws/keys.h"
#include "core/aws/service_store.h"

namespace keelson::api {

// One way in which a recovery can have damaged a bucket, table, queue, topic or user.
struct Damage {
  std::string_view kind;  // For example "bucket".
  std::string_view code;  // For programs, for example "object_lost".
  bool is_loss = false;   // False if the repair has restored everything.
  std::string_view text;  // For people.
};

struct RepairedShard {
  kv::KeyRange range;
  bool is_in_doubt = false;  // Its group may have lost writes.
};

struct RepairGround {
  kv::Store& store;
  RandomSource& random;
  std::vector<RepairedShard> shards;  // They cover all keys of users.
  // Returns the deadline of the next call of the store, or the error that ends the pass.
  std::function<Result<Deadline>()> next_step;
  // Records a finding durably. `item` names a part, such as an object or an index, or is empty.
  std::function<Result<void>(const Damage&, std::string_view name, std::string_view item)> report;
  // True if a recovery could not save some rows of the range. It is empty if there are none.
  std::function<bool(const kv::KeyRange&)> has_gaps = {};
  std::string discarded = {};  // An operator gives up the table or queue with this id.
  // A move copies a shard bit by bit. If a recovery takes either end of it back to an earlier step,
  // the rows of that one shard are of two moments.
  bool may_have_torn_shard = false;
};

// All functions that return a Result suspend, and fail with the errors of the store.
class RepairPass {
 public:
  using Value = std::optional<kv::VersionedValue>;
  using Rows = std::vector<kv::ScannedRow>;
  using PrefixSize = std::function<std::size_t(BytesView key)>;

  explicit RepairPass(RepairGround ground) : ground_(std::move(ground)) {}

  // True if some key of the range is in a group that may have lost writes.
  bool is_in_doubt(const kv::KeyRange& range) const;
  // True if the range is in doubt, and lies in several shards or a torn one. Then its own rows may
  // disagree.
  bool is_torn(const kv::KeyRange& range) const;
  bool has_gaps(const kv::KeyRange& range) const {
    return ground_.has_gaps && ground_.has_gaps(range) && is_in_doubt(range);
  }
  bool may_disagree(const kv::KeyRange& range) const { return is_torn(range) || has_gaps(range); }
  bool is_discarded(std::string_view id) const { return id == ground_.discarded; }

  Result<void> report(const Damage& damage, std::string_view name, std::string_view item = {}) {
    return ground_.report(damage, name, item);
  }
  // Calls `work` again while it fails with conflict. If it fails because a row is corrupt, that is
  // reported and the pass goes on: one row must not keep all collectors waiting for good.
  Result<void> attempt(std::string_view kind, std::string_view name,
                       const std::function<Result<void>()>& work);

  // --- reading ---

  // The values are of one moment.
  Result<std::vector<Value>> get(std::vector<Bytes> keys);
  Result<Value> get_one(Bytes key);
  // See lost_rows.h.
  Result<std::vector<Value>> get_around_lost(const std::vector<Bytes>& keys);
  Result<std::optional<Bytes>> first_key(kv::KeyRange range);
  // Visits all rows with their whole values. The range has an end. A row whose value is lost is
  // left out, or comes with an empty value if `with_lost`.
  Result<void> for_each_page(kv::KeyRange range, const std::function<Result<void>(Rows&)>& visit,
                             bool with_lost = false);
  Result<void> for_each_row(kv::KeyRange range,
                            const std::function<Result<void>(const kv::ScannedRow&)>& visit);
  // Returns the distinct beginnings of the range's keys, at one read for each.
  Result<std::vector<Bytes>> prefixes(kv::KeyRange range, const PrefixSize& size_of);
  // Does the same in all spreads, for the keys in which `service`, such as "s3/", follows the
  // spread. So it also finds the rows that no catalogue knows of.
  Result<std::vector<Bytes>> prefixes_of(std::string_view service, const PrefixSize& size_of);

  // --- writing ---

  // While this is on, a full disk takes the writes, too (core/kv/frees_space.h).
  void use_reserve(bool is_on) { uses_reserve_ = is_on; }
  Result<kv::BatchOutcome> execute(kv::Batch batch);
  // Errors: conflict, if a condition does not hold.
  Result<void> commit(kv::Batch batch);
  // Commits each batch of removals with these conditions.
  Result<void> remove_all(kv::KeyRange range, const std::vector<kv::Condition>& conditions = {});

  kv::Store& store() { return ground_.store; }
  RandomSource& random() { return ground_.random; }

 private:
  Result<kv::ScanReply> scan(const kv::KeyRange& range, std::size_t rows, std::size_t value_bytes);

  RepairGround ground_;
  bool uses_reserve_ = false;
  std::optional<std::vector<Bytes>> services_;  // Each is a spread, and a service that uses it.
};

// This error makes attempt() call its work again.
inline Error changed_during_repair() {
  return {ErrorCode::conflict, "a client changed a row during its repair"};
}

// Returns the range that has only this key.
inline kv::KeyRange only(const Bytes& key) {
  return {key, key + '\0'};
}

// The rows of a table or a queue to which no record in the catalogue refers.
struct Stray {
  enum class Fate {
    remove,   // It was deleted or purged.
    restore,  // The catalogue has lost its record, and a copy replaces that.
    keep,     // The catalogue may have lost its record, and there is no copy.
  };

  bool has_mark = false;
  bool has_copy = false;    // A copy of the record has the version of a mark.
  bool is_deleted = false;  // The catalogue lists it among what the janitor is to remove.
  bool is_catalogue_in_doubt = false;
  bool are_marks_in_doubt = true;  // True if all of them are.

  Fate fate() const;
};

}  // namespace keelson::api

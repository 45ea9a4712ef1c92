// An object and its blob can disagree if a shard ends inside their bucket, if a recovery has left a
// gap in the blob, or if an earlier release let a copy share the blob of another bucket.
// Tested by tests/core/s3/repair_test.cc.
#include <algorithm>
#include <map>
#include <string>
#include <tuple>
#include <utility>

#include "core/aws/repair_pass.h"
#include "core/runtime/knob.h"
#include "core/s3/jobs/bucket_repair.h"
#include "core/s3/store/records.h"
#include "core/s3/store/versions.h"

namespace keelson::api::s3 {

namespace {

// The repair of one object's rows (versions.h), which a shard's end may have put in several groups.

constexpr Damage kObjectLost{"bucket", "object_lost", true,
                             "this object or version was lost, and is no longer listed"};
constexpr Damage kVersionsSorted{"bucket", "versions_corrected", false,
                                 "the versions of some objects agree with their lists again"};

using KeyRows = std::map<Bytes, kv::VersionedValue>;

class VersionRepair {
 public:
  VersionRepair(RepairPass& pass, const std::string& bucket, const std::string& key)
      : pass_(pass), bucket_(bucket), key_(key), object_(object_record_key(bucket, key)) {}

  // Returns false if it has made only some of the changes.
  Result<bool> repair(const kv::ScannedRow* lost) {
    TRY(rows_, read());
    if (lost != nullptr) {
      // An earlier batch may have dealt with that row, and left the other changes.
      const auto row = rows_.find(lost->key);
      if (row == rows_.end() || row->second.version != lost->value.version) lost = nullptr;
    }
    TRY(const std::vector<ObjectRecord> versions, surviving_versions(lost));
    std::vector<kv::Mutation> changes = plan(versions);
    if (changes.empty()) return true;
    // The rows are of one moment only if a second look finds the same.
    TRY(const KeyRows again, read());
    const auto stamp = [](const auto& row) { return std::tie(row.first, row.second.version); };
    if (!std::ranges::equal(rows_, again, {}, stamp, stamp)) return changed_during_repair();
    TRY(report(versions));
    return write(std::move(changes));
  }

 private:
  Result<KeyRows> read() {
    // This fails if the current version is lost, whose place no older one may take.
    TRY(pass_.get_one(object_));
    KeyRows rows;
    for (const kv::KeyRange& range :
         {only(object_), version_records(bucket_, key_), places_of(bucket_, key_)}) {
      TRY(pass_.for_each_row(range, [&](const kv::ScannedRow& row) -> Result<void> {
        rows.emplace(row.key, row.value);
        return {};
      }));
    }
    return rows;
  }

  // Returns the oldest first. Of two records of one version, the later write counts.
  Result<std::vector<ObjectRecord>> surviving_versions(const kv::ScannedRow* lost) const {
    const kv::KeyRange places = places_of(bucket_, key_);
    std::map<Bytes, std::pair<std::uint64_t, ObjectRecord>> by_write;
    for (const auto& [row, value] : rows_) {
      if (places.contains(row) || (lost != nullptr && row == lost->key)) continue;
      TRY(ObjectRecord record, ObjectRecord::decode(value.value));
      auto& [version, known] = by_write[record.head.write];
      if (value.version <= version) continue;
      version = value.version;
      known = std::move(record);
    }
    std::vector<ObjectRecord> versions;
    for (auto& [write, found] : by_write) versions.push_back(std::move(found.second));
    std::ranges::stable_sort(versions, {}, [](const ObjectRecord& record) {
      return std::pair(record.head.place, record.head.modified_ms);
    });
    // A write after the recovery may have taken a place again.
    for (std::size_t i = 1; i < versions.size(); ++i) {
      versions[i].head.place = std::max(versions[i].head.place, versions[i - 1].head.place + 1);
    }
    return versions;
  }

  // Records are written before any is replaced or removed, so an interruption loses none.
  std::vector<kv::Mutation> plan(const std::vector<ObjectRecord>& versions) const {
    std::vector<kv::Mutation> changes;
    KeyRows unwanted = rows_;
    for (const ObjectRecord& record : versions) {
      const ObjectHead& head = record.head;
      const auto want = [&](Bytes row, Bytes value) {
        const auto stored = unwanted.extract(row);
        if (stored && is_same_version(stored.mapped().value, head)) return;
        changes.push_back({std::move(row), std::move(value)});
      };
      const bool is_current = &record == &versions.back() && !head.is_marker;
      want(is_current ? object_ : version_record_key(bucket_, key_, head.write), record.encode());
      Bytes place = place_key(bucket_, key_, head.place);
      // An object from before versioning has no place until something is put on top of it.
      if (is_current && head.place == 0 && !rows_.contains(place)) continue;
      want(std::move(place), record.whole_head().encode());
    }
    for (const auto& [row, value] : unwanted) changes.push_back({row, std::nullopt});
    return changes;
  }

  static bool is_same_version(BytesView stored, const ObjectHead& head) {
    const auto other = ObjectHead::decode(stored);
    return other && std::tie(other->write, other->place, other->modified_ms, other->etag) ==
                        std::tie(head.write, head.place, head.modified_ms, head.etag);
  }

  // A version is lost if some row names it, and it is not among those that stay.
  Result<void> report(const std::vector<ObjectRecord>& versions) {
    bool has_loss = false;
    for (const auto& [row, value] : rows_) {
      TRY(const ObjectHead head, ObjectHead::decode(value.value));
      const auto stays = [&](const ObjectRecord& one) { return one.head.write == head.write; };
      if (std::ranges::any_of(versions, stays)) continue;
      has_loss = true;
      const std::string id = head.write.empty() ? "" : "?versionId=" + VersionId::of(head).text();
      TRY(pass_.report(kObjectLost, bucket_, key_ + id));
    }
    return has_loss ? Result<void>() : pass_.report(kVersionsSorted, bucket_);
  }

  // A client's write changes the object row, or adds a place above all others.
  Result<bool> write(std::vector<kv::Mutation> changes) {
    // A record may have some hundred KB.
    static constexpr Knob<std::size_t> kChangesMax{"s3.version_repair.changes_max", 8, 1};
    const auto unchanged = [this](const Bytes& row) {
      const auto found = rows_.find(row);
      return found == rows_.end() ? is_absent(row) : version_is(row, found->second.version);
    };
    kv::KeyRange newer = places_of(bucket_, key_);
    const auto top = rows_.lower_bound(newer.from);
    if (top != rows_.end() && newer.contains(top->first)) newer.to = top->first;
    kv::Batch batch{.conditions = {unchanged(object_), kv::nothing_between(newer.from, newer.to)}};
    const bool is_all = changes.size() <= kChangesMax();
    changes.resize(std::min(changes.size(), kChangesMax()));
    for (const kv::Mutation& change : changes) batch.conditions.push_back(unchanged(change.key));
    batch.mutations = std::move(changes);
    TRY(pass_.commit(std::move(batch)));
    return is_all;
  }

  RepairPass& pass_;
  const std::string& bucket_;
  const std::string& key_;
  const Bytes object_;
  KeyRows rows_;
};

// Derives the object row, the version rows and the places from the records that have survived.
// `lost` is the row of a version to drop, unless that row has changed. Errors: conflict, and those
// of RepairPass.
Result<void> repair_versions(RepairPass& pass, const std::string& bucket, const std::string& key,
                             const kv::ScannedRow* lost = nullptr) {
  while (true) {
    TRY(const bool is_done, VersionRepair(pass, bucket, key).repair(lost));
    if (is_done) return {};
  }
}

constexpr Damage kPartLost{"bucket", "part_lost", true,
                           "a part of an open upload to this key was lost"};
constexpr Damage kBytesLost{"bucket", "bytes_lost", true,
                            "bytes of this object were lost, so reads of them fail"};
constexpr Damage kBytesKept{"bucket", "bytes_kept", false,
                            "the collector would have removed bytes that are still in use"};

// Gives a record to each chunk. The collector then removes those that no object has claimed.
Result<void> count_chunks(RepairPass& pass, const std::string& bucket, const Bytes& blob) {
  const Bytes key = blob_record_key(bucket, blob);
  TRY(const RepairPass::Value row, pass.get_one(key));
  BlobRecord record{.state = BlobRecord::State::condemned};
  if (row) {
    TRY(record, BlobRecord::decode(row->value));
  }
  const kv::KeyRange chunks = chunks_of(bucket, blob);
  const std::uint32_t known = record.chunks;
  while (true) {
    TRY(const auto more, pass.first_key({chunk_key(bucket, blob, record.chunks), chunks.to}));
    if (!more) break;
    record.chunks = 1 + read_number<std::uint32_t>(more->substr(chunks.from.size()));
  }
  if (record.chunks == known) return {};
  return pass.commit(
      {.conditions = {is_unchanged(key, row)}, .mutations = {{key, record.encode()}}});
}

class ObjectRepair {
 public:
  ObjectRepair(RepairPass& pass, std::string bucket)
      : pass_(pass),
        bucket_(std::move(bucket)),
        is_torn_(pass.is_torn(spread_of_bucket(bucket_))) {}

  Result<void> repair() {
    if (is_torn_ || pass_.has_gaps(blob_records(bucket_))) TRY(count_all_chunks());
    if (is_torn_) TRY(sort_all_versions());
    for (const kv::KeyRange& range : {object_records(bucket_), all_version_records(bucket_)}) {
      TRY(pass_.for_each_row(range, [&](const kv::ScannedRow& row) {
        const std::string key = object_of(range, row.key);
        return with_row(row, [&](const kv::ScannedRow& now) { return check_object(key, now); });
      }));
    }
    return check_uploads();
  }

 private:
  using RowWork = std::function<Result<void>(const kv::ScannedRow&)>;

  // In the keys of versions and places, a NUL follows the object's key.
  static std::string object_of(const kv::KeyRange& range, BytesView row) {
    row.remove_prefix(range.from.size());
    return std::string(row.substr(0, row.find('\0')));
  }

  Result<void> attempt(const std::function<Result<void>()>& work) {
    return pass_.attempt("bucket", bucket_, work);
  }

  bool has_gaps(const std::string& bucket, const Bytes& blob) const {
    return pass_.has_gaps(only(blob_record_key(bucket, blob))) ||
           pass_.has_gaps(chunks_of(bucket, blob));
  }

  // After a conflict the work gets the row as it is then.
  Result<void> with_row(const kv::ScannedRow& scanned, const RowWork& work) {
    bool is_first = true;
    return attempt([&]() -> Result<void> {
      if (std::exchange(is_first, false)) return work(scanned);
      TRY(const RepairPass::Value now, pass_.get_one(scanned.key));
      return now ? work({scanned.key, *now}) : Result<void>();
    });
  }

  Result<void> count_all_chunks() {
    const kv::KeyRange chunks = all_chunks(bucket_);
    TRY(const std::vector<Bytes> blobs,
        pass_.prefixes(chunks, [&](BytesView) { return chunks.from.size() + kIdBytes; }));
    for (const Bytes& prefix : blobs) {
      const Bytes blob = blob_of_record(prefix);
      if (!is_torn_ && !has_gaps(bucket_, blob)) continue;
      TRY(attempt([&] { return count_chunks(pass_, bucket_, blob); }));
    }
    return {};
  }

  Result<void> sort_all_versions() {
    TRY(const RepairPass::Value record, pass_.get_one(bucket_record_key(bucket_)));
    const bool has_versions = record && BucketRecord::has_versions_in(record->value);
    for (const kv::KeyRange& range :
         {object_records(bucket_), all_version_records(bucket_), all_places(bucket_)}) {
      std::string last;
      TRY(pass_.for_each_row(range, [&](const kv::ScannedRow& row) -> Result<void> {
        const std::string key = object_of(range, row.key);
        const auto head = ObjectHead::decode(row.value.value);
        if (std::exchange(last, key) == key || (!has_versions && head && head->place == 0)) {
          return {};
        }
        return attempt([&] { return repair_versions(pass_, bucket_, key); });
      }));
    }
    // The objects may have been the only sign that the bucket keeps versions.
    if (has_versions) return {};
    TRY(const auto place, pass_.first_key(all_places(bucket_)));
    return place ? repair_bucket(pass_, bucket_) : Result<void>();
  }

  Result<void> check_object(const std::string& key, const kv::ScannedRow& row) {
    TRY(const ObjectRecord record, ObjectRecord::decode(row.value.value));
    for (const Piece& piece : record.pieces) {
      TRY(const bool is_whole, claim(piece, {.key = key, .upload = record.head.write}, row));
      if (is_whole) continue;
      TRY(repair_versions(pass_, bucket_, key, &row));
      return changed_during_repair();  // An older version may be in this row now.
    }
    return {};
  }

  // The collector finds the parts of an upload by their mark, and so does its completion.
  Result<void> check_uploads() {
    const kv::KeyRange parts = all_part_records(bucket_);
    TRY(const std::vector<Bytes> marks,
        pass_.prefixes(parts, [&](BytesView) { return parts.from.size() + kIdBytes; }));
    std::map<Bytes, std::string> open;  // The keys of objects, by the ids of their uploads.
    TRY(pass_.for_each_row(upload_records(bucket_), [&](const kv::ScannedRow& row) -> Result<void> {
      TRY(UploadName name, upload_of_record(bucket_, row.key));
      open[name.id] = std::move(name.object);
      return {};
    }));
    for (const Bytes& mark : marks) {
      const Bytes id = mark.substr(parts.from.size());
      const std::string key = open[id];
      if (is_torn_ || pass_.has_gaps(only(mark)))
        TRY(pass_.execute({.conditions = {is_absent(mark)}, .mutations = {{mark, key}}}));
      if (key.empty()) continue;
      TRY(pass_.for_each_row(part_records(bucket_, id), [&](const kv::ScannedRow& row) {
        return with_row(row, [&](const kv::ScannedRow& now) { return check_part(key, id, now); });
      }));
    }
    return {};
  }

  Result<void> check_part(const std::string& key, const Bytes& upload, const kv::ScannedRow& row) {
    TRY(const PartRecord part, PartRecord::decode(row.value.value));
    const BlobOwner owner{.key = key, .upload = upload, .part = part_number_of(row.key)};
    TRY(const bool is_whole, claim(part.piece, owner, row));
    if (is_whole) return {};
    TRY(pass_.report(kPartLost, bucket_, key));
    return pass_.commit(
        {.conditions = {version_is(row.key, row.value.version)},
         .mutations = {{row.key, std::nullopt}, {parts_mark_key(bucket_, upload), key}}});
  }

  // Makes the blob's record name the owner. Returns false if a chunk of the piece is lost. The log
  // checks that as a condition, so no chunk is sent anywhere. An object with a gap stays, so that
  // its readers get the same error before and after the repair.
  Result<bool> claim(const Piece& piece, BlobOwner owner, const kv::ScannedRow& holder) {
    const bool is_foreign = !piece.bucket.empty();
    const std::string& home = is_foreign ? piece.bucket : bucket_;
    const auto is_in_doubt = [&](const std::string& bucket) {
      return pass_.is_in_doubt(spread_of_bucket(bucket));
    };
    const bool has_gap = has_gaps(home, piece.blob);
    const bool stays = has_gap && owner.part == 0;
    if (!has_gap && !(is_foreign ? is_in_doubt(home) || is_in_doubt(bucket_) : is_torn_))
      return true;
    if (piece.chunk_bytes == 0) return Error{ErrorCode::corrupt, "a piece without a chunk size"};
    if (is_foreign) owner.bucket = bucket_;
    const Bytes key = blob_record_key(home, piece.blob);
    TRY(const RepairPass::Value row, pass_.get_one(key));
    BlobRecord record;
    if (row) {
      TRY(record, BlobRecord::decode(row->value));
    }
    const bool was_safe = add_owner(record, piece.blob, owner);
    kv::Batch batch{
        .conditions = {version_is(holder.key, holder.value.version), is_unchanged(key, row)}};
    const std::size_t first_chunk = batch.conditions.size();
    for (std::uint64_t at = piece.first; at < piece.first + piece.size;) {
      const auto number = static_cast<std::uint32_t>(at / piece.chunk_bytes);
      batch.conditions.push_back(exists(chunk_key(home, piece.blob, number)));
      record.chunks = std::max(record.chunks, number + 1);
      at = (std::uint64_t{number} + 1) * piece.chunk_bytes;
    }
    batch.mutations.push_back({key, record.encode()});
    TRY(const kv::BatchOutcome outcome, pass_.execute(batch));
    if (!outcome.applied && outcome.failed_condition < first_chunk) return changed_during_repair();
    if (outcome.applied && !was_safe) TRY(pass_.report(kBytesKept, bucket_));
    if (outcome.applied || !stays) return outcome.applied;
    TRY(pass_.report(kBytesLost, bucket_, owner.key));
    batch.conditions.resize(first_chunk);
    TRY(pass_.commit(std::move(batch)));
    return true;
  }

  // Returns true if the collector would have found the owner as it was (janitor.cc).
  static bool add_owner(BlobRecord& record, const Bytes& blob, BlobOwner owner) {
    const auto leads_to_owner = [&](const BlobOwner& known) {
      if (known.bucket != owner.bucket || known.key != owner.key) return false;
      if (owner.part > 0) return known == owner;
      return owner.upload.empty() || owner.upload == (known.upload.empty() ? blob : known.upload);
    };
    const bool is_named = std::ranges::any_of(record.owners, leads_to_owner);
    if (!is_named) record.owners.push_back(std::move(owner));
    return std::exchange(record.state, BlobRecord::State::used) == BlobRecord::State::used &&
           is_named;
  }

  RepairPass& pass_;
  const std::string bucket_;
  const bool is_torn_;
};

}  // namespace

Result<void> repair_objects(RepairPass& pass) {
  return pass.for_each_row(bucket_entries(), [&](const kv::ScannedRow& row) {
    const std::string bucket = bucket_of_entry(row.key);
    return pass.attempt("bucket", bucket, [&] { return ObjectRepair(pass, bucket).repair(); });
  });
}

}  // namespace keelson::api::s3

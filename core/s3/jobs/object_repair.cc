// An object and its blob can disagree if a shard ends inside their bucket, if a recovery has left a
// gap in the blob, or if an earlier release let a copy share the blob of another bucket.
// Tested by tests/core/s3/repair_test.cc.
#include <algorithm>
#include <map>
#include <utility>

#include "core/s3/jobs/bucket_repair.h"
#include "core/s3/jobs/version_repair.h"
#include "core/s3/store/records.h"

namespace keelson::api::s3 {

namespace {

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

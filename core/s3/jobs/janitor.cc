// Tested by tests/core/s3/janitor_test.cc.
#include "core/s3/jobs/janitor.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/aws/bulk_removal.h"
#include "core/date/dates.h"
#include "core/runtime/knob.h"
#include "core/s3/store/bucket_store.h"
#include "core/s3/store/outbox.h"
#include "core/s3/store/records.h"

namespace keelson::api::s3 {

namespace {

constexpr Knob<std::size_t> kCollectedRowsAtOnce{"s3.janitor.collected_rows_at_once", 500, 2};
constexpr Knob<std::size_t> kOwnersAtOnce{"s3.janitor.owners_at_once", 100, 2};
constexpr const char* kCollectorJob = "The collector of deleted objects";

JobBatch removal_of(const Bytes& key, std::uint64_t version) {
  return JobBatch(version_is(key, version), {{key, std::nullopt}});
}

// Finds out which owners of blobs still refer to them, with two reads for many owners.

// The record of `blob` names `owner`.
struct BlobClaim {
  const BlobOwner& owner;
  BytesView blob;
  bool holds = false;  // An object, an old version or a part of an open upload refers to the blob.
};

// The keys of the rows in which an owner may refer to a blob.
struct OwnerPlaces {
  std::vector<Bytes> objects;
  Bytes upload = {};  // These two are empty unless the owner is a part.
  Bytes part = {};
};

// All parts of an object name the same row, which is read only once.
using OwnerRows = std::map<Bytes, std::optional<kv::VersionedValue>>;

// The rows are read in one moment: an upload that is completed in the next one is still open.
OwnerPlaces current_places(const std::string& bucket, const BlobClaim& claim) {
  const BlobOwner& owner = claim.owner;
  OwnerPlaces places{.objects = {object_record_key(bucket, owner.key)}};
  if (owner.part == 0) return places;
  places.upload = upload_record_key(bucket, owner.key, owner.upload);
  places.part = part_record_key(bucket, owner.upload, owner.part);
  return places;
}

// A version can move from one of these rows to another, so they are read in one moment, too.
OwnerPlaces version_places(const std::string& bucket, const BlobClaim& claim) {
  const BlobOwner& owner = claim.owner;
  const BytesView write = owner.upload.empty() ? claim.blob : BytesView(owner.upload);
  return {.objects = {object_record_key(bucket, owner.key),
                      version_record_key(bucket, owner.key, write),
                      version_record_key(bucket, owner.key, {})}};
}

Outcome<bool> refers_to(const OwnerRows& rows, const OwnerPlaces& places, BytesView blob) {
  for (const Bytes& key : places.objects) {
    const auto& row = rows.at(key);
    if (!row) continue;
    if (is_lost_row(*row)) return true;  // Only a client gives up what a lost object may have.
    TRY(const ObjectRecord object, decode_record<ObjectRecord>(row->value));
    const auto is_of_blob = [&](const Piece& piece) { return piece.blob == blob; };
    if (std::any_of(object.pieces.begin(), object.pieces.end(), is_of_blob)) return true;
  }
  if (places.part.empty() || !rows.at(places.upload)) return false;
  const auto& row = rows.at(places.part);
  if (!row) return false;
  TRY(const PartRecord part, decode_record<PartRecord>(row->value));
  return part.piece.blob == blob;
}

// Looks only at the claims that are not known to hold.
template <typename PlacesOf>
Outcome<void> check_places(BucketStore& store, const std::string& bucket,
                           std::vector<BlobClaim>& claims, PlacesOf places_of, Deadline deadline) {
  std::vector<std::pair<BlobClaim*, OwnerPlaces>> open;
  OwnerRows rows;
  std::vector<Bytes> keys;
  const auto want = [&](const Bytes& key) {
    if (!key.empty() && rows.try_emplace(key).second) keys.push_back(key);
  };
  for (BlobClaim& claim : claims) {
    if (claim.holds) continue;
    OwnerPlaces places = places_of(claim.owner.bucket.empty() ? bucket : claim.owner.bucket, claim);
    for (const Bytes& key : places.objects) want(key);
    want(places.upload);
    want(places.part);
    open.emplace_back(&claim, std::move(places));
  }
  if (keys.empty()) return {};
  TRY(auto found, store.get_around_lost(keys, deadline));
  for (std::size_t i = 0; i < keys.size(); ++i) rows[keys[i]] = std::move(found[i]);
  for (const auto& [claim, places] : open) {
    TRY(claim->holds, refers_to(rows, places, claim->blob));
  }
  return {};
}

// Sets `holds` of each claim on a blob of the bucket. Suspends. Errors: those of the store.
// Most owners are current objects, so only the others cost a look at old versions.
Outcome<void> vet_claims(BucketStore& store, const std::string& bucket,
                           std::vector<BlobClaim>& claims, const NextDeadline& deadline) {
  TRY(check_places(store, bucket, claims, current_places, deadline()));
  return check_places(store, bucket, claims, version_places, deadline());
}

}  // namespace

Janitor::Janitor(const Context& context, const kv::Leadership& leadership, JanitorOptions options)
    : context_(context),
      leadership_(leadership),
      options_(options),
      health_(context.clock),
      fibers_(context.scheduler) {}

void Janitor::start() {
  fibers_.spawn("s3 collector", [this] {
    Duration pass{};
    while (true) {
      context_.scheduler.sleep_for(pause_after(pass));
      const Instant begun = context_.clock.now();
      const Outcome<void> collected = leadership_.is_leader() ? collect() : Outcome<void>();
      health_.note(kCollectorJob, collected);
      // A pass begins each blob anew. So it must not fail every time because a busy leader
      // refuses some of many calls.
      calls_at_once_ = collected ? kBatchesAtOnce : 1;
      // Time that was spent waiting for an unavailable group must not delay the next pass.
      pass = collected ? context_.clock.now() - begun : Duration::zero();
    }
  });
}

// Looking for little garbage takes a tenth of the time at most. Much garbage does not wait for
// that, or clients could delete faster than it is collected.
Duration Janitor::pause_after(Duration pass) const {
  const Duration wanted =
      has_condemned_ ? std::min(options_.interval, options_.reader_grace) : options_.interval;
  return 20 * garbage_seen_ > chunks_seen_ ? wanted : std::max(wanted, 9 * pass);
}

Outcome<void> Janitor::collect() {
  has_condemned_ = false;
  chunks_seen_ = garbage_seen_ = 0;
  const auto collect_bucket = [this](const kv::ScannedRow& row) -> Outcome<void> {
    const std::string bucket = bucket_of_entry(row.key);
    TRY(const BucketEntry entry, decode_record<BucketEntry>(row.value.value));
    TRY(collect_uploads(bucket));
    TRY(collect_parts(bucket));
    TRY(collect_completed(bucket));
    TRY(collect_blobs(bucket));
    if (entry.is_deleted) TRY(forget_bucket(bucket, row.value.version));
    return {};
  };
  JobPass<Refusal> pass(leadership_, health_, kCollectorJob);
  TRY(for_each_row(bucket_entries(), [&](const kv::ScannedRow& row) {
    return pass.add("bucket " + bucket_of_entry(row.key), collect_bucket(row));
  }));
  TRY(pass.result());
  ++counts_.passes;
  return {};
}

template <typename Visit>
Outcome<void> Janitor::for_each_row(kv::KeyRange range, const Visit& visit) {
  return for_each_page(std::move(range), [&](const auto& rows) -> Outcome<void> {
    for (const kv::ScannedRow& row : rows) TRY(visit(row));
    return {};
  });
}

template <typename Visit>
Outcome<void> Janitor::for_each_page(kv::KeyRange range, const Visit& visit) {
  while (range.from != range.to) {
    TRY(kv::ScanReply reply,
        context_.store.scan(
            {.from = range.from, .to = range.to, .rows_limit = kCollectedRowsAtOnce()},
            deadline()));
    if (!reply.rows.empty()) TRY(visit(reply.rows));
    range.from = std::move(reply.covered_to);
  }
  return {};
}

template <typename IsGarbage>
Outcome<void> Janitor::remove_rows_if(kv::KeyRange range, const IsGarbage& is_garbage) {
  return for_each_page(std::move(range), [&](const auto& rows) -> Outcome<void> {
    IndependentChanges removals;
    for (const kv::ScannedRow& row : rows) {
      TRY(const bool goes, is_garbage(row));
      if (goes) removals.add(removal_of(row.key, row.value.version), row.value.value.size());
    }
    TRY(execute(removals));
    return {};
  });
}

Outcome<std::size_t> Janitor::execute(IndependentChanges& changes) {
  return changes.execute(context_.scheduler, context_.store, calls_at_once_,
                         [this] { return deadline(); });
}

// A date in the future is from a clock that was wrong, and must not keep garbage until then.
bool Janitor::is_over(std::int64_t since_ms, Duration span) const {
  constexpr std::int64_t kFarAheadMs = 900'000;
  // If no peer tells its clock, only the log's time shows that this node's own is slow.
  const std::int64_t latest_ms =
      std::max(date::at_the_latest(context_.clock),
               date::of_rights(context_.clock, context_.store.log_now()));
  const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(span).count();
  if (since_ms <= latest_ms + kFarAheadMs) return date::to_show(context_.clock) - since_ms >= ms;
  // If the cluster's date has stepped back, the log's time goes on from where that was.
  const std::int64_t log_ms = kv::ms_of(context_.store.log_now());
  return since_ms > log_ms + kFarAheadMs || log_ms - since_ms >= ms;
}

// --- blobs ---

Outcome<void> Janitor::collect_blobs(const std::string& bucket) {
  return for_each_page(blob_records(bucket),
                       [&](const auto& rows) { return collect_page(bucket, rows); });
}

Outcome<void> Janitor::collect_page(const std::string& bucket,
                                    const std::vector<kv::ScannedRow>& rows) {
  std::vector<Blob> abandoned, due;
  std::vector<std::vector<Blob>> used;
  std::size_t owners = 0;  // The last set of used blobs has this many.
  for (const kv::ScannedRow& row : rows) {
    TRY(BlobRecord record, decode_record<BlobRecord>(row.value.value));
    Blob blob{blob_of_record(row.key), std::move(record), row.value.version};
    chunks_seen_ += blob.record.chunks;
    switch (blob.record.state) {
      case BlobRecord::State::unfinished:
        if (is_over(blob.record.touched_ms, options_.writer_grace)) {
          abandoned.push_back(std::move(blob));
        }
        break;
      case BlobRecord::State::condemned:
        garbage_seen_ += blob.record.chunks;
        if (is_over(blob.record.touched_ms, options_.reader_grace)) {
          due.push_back(std::move(blob));
        } else {
          has_condemned_ = true;
        }
        break;
      case BlobRecord::State::used:
        if (used.empty() || owners >= kOwnersAtOnce()) {
          used.emplace_back();
          owners = 0;
        }
        owners += blob.record.owners.size();
        used.back().push_back(std::move(blob));
        break;
    }
  }
  TRY(remove(bucket, due));
  TRY(condemn(bucket, std::move(abandoned)));
  return for_each_at_once(context_.scheduler, used.size(), calls_at_once_,
                          [&](std::size_t i) { return judge_owners(bucket, std::move(used[i])); });
}

// Condemns those to which no owner refers, and forgets owners of the others that do not. The owners
// of a blob need not be looked at in one moment, only each by itself: who comes to refer to it
// meanwhile has changed its record.
Outcome<void> Janitor::judge_owners(const std::string& bucket, std::vector<Blob> blobs) {
  std::vector<BlobClaim> claims;
  for (const Blob& blob : blobs) {
    for (const BlobOwner& owner : blob.record.owners) claims.push_back({owner, blob.id});
  }
  TRY(vet_claims(context_.store, bucket, claims, [this] { return deadline(); }));
  std::vector<Blob> unused, with_fewer_owners;
  auto claim = claims.begin();
  for (Blob& blob : blobs) {
    std::vector<BlobOwner> left;
    for (const BlobOwner& owner : blob.record.owners) {
      if ((claim++)->holds) left.push_back(owner);
    }
    if (left.empty()) {
      unused.push_back(std::move(blob));
    } else if (left.size() < blob.record.owners.size()) {
      blob.record.owners = std::move(left);
      with_fewer_owners.push_back(std::move(blob));
    }
  }
  TRY(condemn(bucket, std::move(unused)));
  TRY(replace_records(bucket, with_fewer_owners));
  return {};
}

Outcome<void> Janitor::condemn(const std::string& bucket, std::vector<Blob> blobs) {
  for (Blob& blob : blobs) {
    blob.record.state = BlobRecord::State::condemned;
    blob.record.touched_ms = date::to_show(context_.clock);
    if (blob.record.owners.size() > 1) blob.record.owners.resize(1);  // Nobody asks for them again.
    garbage_seen_ += blob.record.chunks;
  }
  TRY(const std::size_t condemned, replace_records(bucket, blobs));
  counts_.condemned += condemned;
  has_condemned_ = has_condemned_ || condemned > 0;
  return {};
}

// Skips the records that have changed since they were read, and returns the number of the others.
Outcome<std::size_t> Janitor::replace_records(const std::string& bucket,
                                              const std::vector<Blob>& blobs) {
  IndependentChanges changes;
  for (const Blob& blob : blobs) {
    const Bytes key = blob_record_key(bucket, blob.id);
    Bytes record = blob.record.encode();
    const std::size_t bytes = record.size();
    JobBatch batch(version_is(key, blob.version), {{key, std::move(record)}});
    batch.allow_on_full_disk();
    changes.add(std::move(batch), bytes);
  }
  return execute(changes);
}

// A record goes with its last chunk, after the others, so that none is forgotten. If the removal of
// one of those finds the record changed, so does this last one.
Outcome<void> Janitor::remove(const std::string& bucket, const std::vector<Blob>& blobs) {
  const std::size_t full = context_.options.chunk_bytes;
  IndependentChanges chunks, records;
  std::size_t gathered = 0;
  for (const Blob& blob : blobs) {
    const Bytes key = blob_record_key(bucket, blob.id);
    const auto without_chunk = [&](std::uint32_t number) {
      std::vector<kv::Mutation> removals{{chunk_key(bucket, blob.id, number), std::nullopt}};
      if (number + 1 >= blob.record.chunks) removals.push_back({key, std::nullopt});
      return JobBatch(version_is(key, blob.version), std::move(removals));
    };
    std::uint32_t number = 0;
    for (; number + 1 < blob.record.chunks; ++number) {
      chunks.add(without_chunk(number), full);
      if (++gathered % kCollectedRowsAtOnce() == 0) TRY(execute(chunks));
    }
    const std::size_t last_bytes = blob.record.last_chunk_bytes;
    records.add(without_chunk(number), last_bytes != 0 ? last_bytes : full);
  }
  TRY(execute(chunks));
  TRY(const std::size_t collected, execute(records));
  counts_.collected += collected;
  return {};
}

// --- uploads ---

// Those of a bucket of that name that was deleted. It may be created anew at any time, so only a
// reading of its record that is later than that of the upload can condemn the upload.
Outcome<void> Janitor::collect_uploads(const std::string& bucket) {
  std::optional<std::int64_t> created_ms;
  return remove_rows_if(upload_records(bucket), [&](const kv::ScannedRow& row) -> Outcome<bool> {
    TRY(const UploadRecord upload, decode_record<UploadRecord>(row.value.value));
    if (upload.bucket_created_ms == created_ms) return false;
    TRY(const auto found, context_.store.get({bucket_record_key(bucket)}, deadline()));
    if (!found[0]) return true;
    TRY(const BucketRecord record, decode_record<BucketRecord>(found[0]->value));
    created_ms = record.created_ms;
    return upload.bucket_created_ms != created_ms;
  });
}

// Those of uploads that are over: the marks go last.
Outcome<void> Janitor::collect_parts(const std::string& bucket) {
  const std::size_t mark_bytes = parts_mark_key(bucket, Bytes(kIdBytes, 'x')).size();
  IndependentChanges marks;
  bool is_upload_over = false;
  TRY(remove_rows_if(all_part_records(bucket), [&](const kv::ScannedRow& row) -> Outcome<bool> {
    if (row.key.size() > mark_bytes) return is_upload_over;
    const BytesView id = BytesView(row.key).substr(mark_bytes - kIdBytes);
    TRY(const auto upload,
        context_.store.get({upload_record_key(bucket, row.value.value, id)}, deadline()));
    is_upload_over = !upload[0];
    if (is_upload_over) marks.add(removal_of(row.key, row.value.version), row.value.value.size());
    return false;
  }));
  TRY(execute(marks));
  return {};
}

Outcome<void> Janitor::collect_completed(const std::string& bucket) {
  return remove_rows_if(completed_records(bucket), [&](const kv::ScannedRow& row) -> Outcome<bool> {
    TRY(const CompletedRecord record, decode_record<CompletedRecord>(row.value.value));
    return is_over(record.completed_ms, options_.completed_memory);
  });
}

// Once nothing is left of what was in a deleted bucket. If there is something, this comes to
// nothing.
Outcome<void> Janitor::forget_bucket(const std::string& bucket, std::uint64_t version) {
  const Bytes entry = bucket_entry_key(bucket);
  JobBatch batch(version_is(entry, version), {{entry, std::nullopt}});
  for (kv::KeyRange range : {blob_records(bucket), upload_records(bucket), all_part_records(bucket),
                             completed_records(bucket), event_rows(bucket)}) {
    batch.require(kv::nothing_between(std::move(range.from), std::move(range.to)));
  }
  TRY(context_.store.execute(batch.take(), deadline()));
  return {};
}

}  // namespace keelson::api::s3

// Tested by tests/core/s3/janitor_test.cc.
#include "core/s3/jobs/janitor.h"

#include <algorithm>
#include <utility>

#include "core/aws/bulk_removal.h"
#include "core/base/check.h"
#include "core/s3/store/outbox.h"

namespace keelson::api::s3 {

namespace {

constexpr std::size_t kRowsAtOnce = 100;
constexpr const char* kCollectorJob = "The collector of deleted objects";

// --- where an owner refers to a blob, if it does: in an object, or in a part of an open upload ---

int places_of(const BlobOwner& owner) {
  return owner.part == 0 ? 1 : 3;
}

void add_places(const std::string& bucket_of_blob, const BlobOwner& owner,
                std::vector<Bytes>& keys) {
  const std::string& bucket = owner.bucket.empty() ? bucket_of_blob : owner.bucket;
  keys.push_back(object_record_key(bucket, owner.key));
  if (owner.part == 0) return;
  keys.push_back(upload_record_key(bucket, owner.key, owner.upload));
  keys.push_back(part_record_key(bucket, owner.upload, owner.part));
}

using Found = std::vector<std::optional<kv::VersionedValue>>;

Outcome<bool> is_piece_of(const std::optional<kv::VersionedValue>& found, BytesView blob) {
  if (!found) return false;
  TRY(const ObjectRecord object, decode_record<ObjectRecord>(found->value));
  return std::any_of(object.pieces.begin(), object.pieces.end(),
                     [&](const Piece& piece) { return piece.blob == blob; });
}

// What was found at these places is of one moment: an upload that is completed in the next one is
// still open.
Outcome<bool> refers_to(Found::const_iterator place, const BlobOwner& owner, BytesView blob) {
  TRY(const bool is_current, is_piece_of(place[0], blob));
  if (is_current) return true;
  if (owner.part == 0 || !place[1] || !place[2]) return false;
  TRY(const PartRecord part, decode_record<PartRecord>(place[2]->value));
  return part.piece.blob == blob;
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
      // Time that was spent waiting for an unavailable group must not delay the next pass.
      pass = collected ? context_.clock.now() - begun : Duration::zero();
    }
  });
}

Duration Janitor::pause_after(Duration pass) const {
  const Duration wanted =
      has_condemned_ ? std::min(options_.interval, options_.reader_grace) : options_.interval;
  return std::max(wanted, 9 * pass);
}

Outcome<void> Janitor::collect() {
  has_condemned_ = false;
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
  while (range.from != range.to) {
    TRY(kv::ScanReply reply,
        context_.store.scan({.from = range.from, .to = range.to, .rows_limit = kRowsAtOnce},
                            deadline()));
    for (const kv::ScannedRow& row : reply.rows) TRY(visit(row));
    range.from = std::move(reply.covered_to);
  }
  return {};
}

bool Janitor::is_over(std::int64_t since_ms, Duration span) const {
  const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(span).count();
  return context_.clock.wall_ms() - since_ms >= ms;
}

Outcome<void> Janitor::remove_row(const Bytes& key, std::uint64_t version) {
  kv::Batch batch;
  batch.conditions.push_back(version_is(key, version));
  batch.mutations.push_back({key, std::nullopt});
  TRY(context_.store.execute(std::move(batch), deadline()));
  return {};
}

// --- blobs ---

Outcome<void> Janitor::collect_blobs(const std::string& bucket) {
  std::vector<Blob> used;
  std::size_t owners = 0;
  const auto judge_used = [&] {
    owners = 0;
    return judge_owners(bucket, std::exchange(used, {}));
  };
  const auto judge = [&](const kv::ScannedRow& row) -> Outcome<void> {
    TRY(BlobRecord record, decode_record<BlobRecord>(row.value.value));
    Blob blob{blob_of_record(row.key), std::move(record), row.value.version};
    switch (blob.record.state) {
      case BlobRecord::State::unfinished:
        if (is_over(blob.record.touched_ms, options_.writer_grace)) {
          TRY(condemn(bucket, std::move(blob)));
        }
        break;
      case BlobRecord::State::condemned:
        if (is_over(blob.record.touched_ms, options_.reader_grace)) {
          TRY(remove(bucket, blob));
        } else {
          has_condemned_ = true;
        }
        break;
      case BlobRecord::State::used:
        owners += blob.record.owners.size();
        used.push_back(std::move(blob));
        if (owners >= kRowsAtOnce) TRY(judge_used());
        break;
    }
    return {};
  };
  TRY(for_each_row(blob_records(bucket), judge));
  return judge_used();
}

// Condemns those to which no owner refers, and forgets owners of the others that do not. The owners
// of a blob need not be looked at in one moment, only each by itself: who comes to refer to it
// meanwhile has changed its record.
Outcome<void> Janitor::judge_owners(const std::string& bucket, std::vector<Blob> blobs) {
  std::vector<Bytes> keys;
  for (const Blob& blob : blobs) {
    for (const BlobOwner& owner : blob.record.owners) add_places(bucket, owner, keys);
  }
  if (keys.empty()) return {};
  TRY(const auto found, context_.store.get(std::move(keys), deadline()));
  auto place = found.begin();
  for (Blob& blob : blobs) {
    std::vector<BlobOwner> left;
    for (const BlobOwner& owner : blob.record.owners) {
      TRY(bool refers, refers_to(place, owner, blob.id));
      // Most are current, and old versions cost a second look.
      if (!refers) {
        TRY(refers, has_version_with(bucket, owner, blob.id));
      }
      if (refers) left.push_back(owner);
      place += places_of(owner);
    }
    if (left.empty()) {
      TRY(condemn(bucket, std::move(blob)));
    } else if (left.size() < blob.record.owners.size()) {
      blob.record.owners = std::move(left);
      TRY(replace_record(bucket, blob));
    }
  }
  CHECK(place == found.end());
  return {};
}

// Whether a version of the owner's object refers to the blob, the current one or an old one. All
// rows that it may have are read in one moment, as it can move from one to another.
Outcome<bool> Janitor::has_version_with(const std::string& bucket_of_blob, const BlobOwner& owner,
                                        BytesView blob) {
  const std::string& bucket = owner.bucket.empty() ? bucket_of_blob : owner.bucket;
  const BytesView write = owner.upload.empty() ? blob : BytesView(owner.upload);
  TRY(const auto found, context_.store.get({object_record_key(bucket, owner.key),
                                            version_record_key(bucket, owner.key, write),
                                            version_record_key(bucket, owner.key, {})},
                                           deadline()));
  for (const auto& row : found) {
    TRY(const bool refers, is_piece_of(row, blob));
    if (refers) return true;
  }
  return false;
}

Outcome<void> Janitor::condemn(const std::string& bucket, Blob blob) {
  blob.record.state = BlobRecord::State::condemned;
  blob.record.touched_ms = context_.clock.wall_ms();
  if (blob.record.owners.size() > 1) blob.record.owners.resize(1);  // Nobody asks for them again.
  TRY(const bool is_condemned, replace_record(bucket, blob));
  if (!is_condemned) return {};
  ++counts_.condemned;
  has_condemned_ = true;
  return {};
}

// False if it is not as it was judged.
Outcome<bool> Janitor::replace_record(const std::string& bucket, const Blob& blob) {
  const Bytes key = blob_record_key(bucket, blob.id);
  kv::Batch batch;
  batch.conditions.push_back(version_is(key, blob.version));
  batch.mutations = replace_to_free_space(bucket, blob.id, blob.record);
  TRY(const kv::BatchOutcome outcome, context_.store.execute(std::move(batch), deadline()));
  return outcome.applied;
}

// The record goes with the last chunks, so that none is forgotten.
Outcome<void> Janitor::remove(const std::string& bucket, const Blob& blob) {
  const Bytes key = blob_record_key(bucket, blob.id);
  Removals removals;
  for (std::uint32_t number = 0; number < blob.record.chunks; ++number) {
    removals.add(chunk_key(bucket, blob.id, number), context_.options.chunk_bytes);
  }
  std::vector<kv::Batch> batches = removals.take();
  if (batches.empty()) batches.emplace_back();
  for (kv::Batch& batch : batches) batch.conditions.push_back(version_is(key, blob.version));
  kv::Batch last = std::move(batches.back());
  batches.pop_back();
  last.mutations.push_back({key, std::nullopt});
  TRY(const bool is_ours, execute_all(context_.scheduler, context_.store, std::move(batches),
                                      [this] { return deadline(); }));
  if (!is_ours) return {};  // Another janitor was faster.
  TRY(const kv::BatchOutcome outcome, context_.store.execute(std::move(last), deadline()));
  if (outcome.applied) ++counts_.collected;
  return {};
}

// --- uploads ---

// Those of a bucket of that name that was deleted.
Outcome<void> Janitor::collect_uploads(const std::string& bucket) {
  TRY(const auto found, context_.store.get({bucket_record_key(bucket)}, deadline()));
  std::optional<std::int64_t> created_ms;
  if (found[0]) {
    TRY(const BucketRecord record, decode_record<BucketRecord>(found[0]->value));
    created_ms = record.created_ms;
  }
  return for_each_row(upload_records(bucket), [&](const kv::ScannedRow& row) -> Outcome<void> {
    TRY(const UploadRecord upload, decode_record<UploadRecord>(row.value.value));
    if (upload.bucket_created_ms == created_ms) return {};
    return remove_row(row.key, row.value.version);
  });
}

// Those of uploads that are over: the mark goes last.
Outcome<void> Janitor::collect_parts(const std::string& bucket) {
  std::optional<kv::ScannedRow> mark;  // Of an upload that is over.
  const auto remove_mark = [&]() -> Outcome<void> {
    if (mark) TRY(remove_row(mark->key, mark->value.version));
    mark.reset();
    return {};
  };
  const std::size_t mark_bytes = parts_mark_key(bucket, Bytes(kIdBytes, 'x')).size();
  const auto judge = [&](const kv::ScannedRow& row) -> Outcome<void> {
    if (row.key.size() > mark_bytes) {
      return mark ? remove_row(row.key, row.value.version) : Outcome<void>();
    }
    TRY(remove_mark());
    const BytesView id = BytesView(row.key).substr(mark_bytes - kIdBytes);
    TRY(const auto upload,
        context_.store.get({upload_record_key(bucket, row.value.value, id)}, deadline()));
    if (!upload[0]) mark = row;
    return {};
  };
  TRY(for_each_row(all_part_records(bucket), judge));
  return remove_mark();
}

Outcome<void> Janitor::collect_completed(const std::string& bucket) {
  return for_each_row(completed_records(bucket), [&](const kv::ScannedRow& row) -> Outcome<void> {
    TRY(const CompletedRecord record, decode_record<CompletedRecord>(row.value.value));
    if (!is_over(record.completed_ms, options_.completed_memory)) return {};
    return remove_row(row.key, row.value.version);
  });
}

// Once nothing is left of what was in a deleted bucket. If there is something, this comes to
// nothing.
Outcome<void> Janitor::forget_bucket(const std::string& bucket, std::uint64_t version) {
  kv::Batch batch;
  batch.conditions.push_back(version_is(bucket_entry_key(bucket), version));
  for (kv::KeyRange range : {blob_records(bucket), upload_records(bucket), all_part_records(bucket),
                             completed_records(bucket), event_rows(bucket)}) {
    batch.conditions.push_back(kv::nothing_between(std::move(range.from), std::move(range.to)));
  }
  batch.mutations.push_back({bucket_entry_key(bucket), std::nullopt});
  TRY(context_.store.execute(std::move(batch), deadline()));
  return {};
}

}  // namespace keelson::api::s3

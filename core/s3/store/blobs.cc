// Tested by tests/core/s3/blobs_test.cc and tests/core/s3/sharing_test.cc.
#include "core/s3/store/blobs.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "core/base/check.h"
#include "core/date/dates.h"
#include "core/runtime/knob.h"
#include "core/runtime/task_group.h"
#include "core/s3/store/arriving_body.h"

namespace keelson::api::s3 {

namespace {

// A body that takes this long to arrive is a transfer, however short it is.
constexpr Duration kSlowBody = std::chrono::seconds(1);

// Writes a blob's chunks, one at a time, while the next is being read.
class BlobWriter {
 public:
  BlobWriter(const Context& context, const Call& call, const BlobOwner& owner)
      : context_(context),
        call_(call),
        owner_(owner),
        id_(context.store.new_identifier()),
        writing_(context.scheduler) {}

  const Bytes& id() const { return id_; }

  // Begins to write a chunk that is not the last, when the one before is there.
  Outcome<void> write(ArrivingBody& arrived) {
    TRY(wait());
    TRY(Bytes chunk, arrived.take_chunk(memory_));
    kv::Batch batch;
    // Of the first: the bucket; of all others: nobody has collected what is there.
    batch.conditions.push_back(chunks_ == 0 ? bucket_exists(owner_.bucket) : untouched());
    add_chunk(std::move(chunk), BlobRecord::State::unfinished, batch.mutations);
    writing_.spawn("write a chunk", [this, batch = std::move(batch)]() mutable {
      const kv::BegunTransfers::Step step(context_.options.transfers);
      result_ = context_.store.execute_unseen(std::move(batch), call_.deadline());
      memory_.reset();
    });
    return {};
  }

  // What is to be committed with the last chunk.
  Outcome<void> finish(ArrivingBody& arrived, StoredBody& body) {
    TRY(wait());
    TRY(Bytes chunk, arrived.take_last_chunk());
    if (chunks_ > 0) {
      body.unfinished = untouched();
      body.conditions.push_back(untouched());
    }
    add_chunk(std::move(chunk), BlobRecord::State::used, body.mutations);
    body.pieces = {{.blob = id_,
                    .size = body.size,
                    .chunk_bytes = static_cast<std::uint32_t>(context_.options.chunk_bytes)}};
    body.write = id_;
    return {};
  }

  // The client has gone away, or what it sent is wrong.
  void give_up() {
    if (chunks_ == 0) return;
    (void)wait();
    s3::give_up(context_, call_, untouched());
  }

 private:
  // Until no chunk is being written.
  Outcome<void> wait() {
    (void)writing_.join(Deadline::never());  // The write has a deadline of its own.
    if (!result_) return {};
    const Outcome<kv::BatchOutcome> result = *std::move(result_);
    result_.reset();
    if (!result) return result.error();
    if (result->applied) {
      version_ = result->version;
      return {};
    }
    if (chunks_ == 1) return Refusal{error::no_such_bucket};
    return was_collected();
  }

  kv::Condition untouched() const {
    return version_is(blob_record_key(owner_.bucket, id_), version_);
  }

  void add_chunk(Bytes chunk, BlobRecord::State state, std::vector<kv::Mutation>& mutations) {
    const auto bytes = static_cast<std::uint32_t>(chunk.size());
    mutations.push_back({chunk_key(owner_.bucket, id_, chunks_++), std::move(chunk)});
    const BlobRecord record{.touched_ms = date::to_show(context_.clock),
                            .chunks = chunks_,
                            .state = state,
                            .owners = {{{}, owner_.key, owner_.upload, owner_.part}},
                            .last_chunk_bytes = bytes};
    mutations.push_back({blob_record_key(owner_.bucket, id_), record.encode()});
  }

  const Context& context_;
  const Call& call_;
  const BlobOwner& owner_;
  const Bytes id_;
  std::uint32_t chunks_ = 0;
  std::uint64_t version_ = 0;  // Of the record.
  std::optional<Outcome<kv::BatchOutcome>> result_;
  std::optional<MemoryPool::Share> memory_;  // It counts the chunk that is being written.
  TaskGroup writing_;  // Last: its fiber ends before what it uses.
};

// A blob's record is written anew for each owner.
constexpr Knob<std::size_t> kOwnersMax{"s3.sharing.owners_max", 1000, 2};
// The record of each piece's blob is a condition of one commit.
constexpr Knob<std::size_t> kPiecesMax{"s3.sharing.pieces_max", 1000, 2};

// Where the octets lie, as an object in the bucket `into` says it.
std::vector<Piece> pieces_of(const ObjectOctets& octets, const std::string& into) {
  std::vector<Piece> pieces;
  const std::uint64_t range_end = octets.range.first + octets.range.count;
  std::uint64_t begin = 0;
  for (const Piece& piece : octets.object.pieces) {
    const std::uint64_t from = std::max(begin, octets.range.first);
    const std::uint64_t to = std::min(begin + piece.size, range_end);
    if (from < to) {
      Piece part = piece;
      part.first += from - begin;
      part.size = to - from;
      if (part.bucket.empty()) part.bucket = octets.bucket;
      if (part.bucket == into) part.bucket.clear();
      pieces.push_back(std::move(part));
    }
    begin += piece.size;
  }
  return pieces;
}

// False if the blob has too many.
bool add_blob_owner(BlobRecord& record, BlobOwner owner) {
  const auto end = record.owners.end();
  if (std::find(record.owners.begin(), end, owner) != end) return true;
  if (record.owners.size() >= kOwnersMax()) return false;
  record.owners.push_back(std::move(owner));
  return true;
}

}  // namespace

std::vector<kv::Mutation> replace_to_free_space(std::string_view bucket, BytesView id,
                                                const BlobRecord& record) {
  return {{blob_record_key(bucket, id), record.encode()},
          {chunk_key(bucket, id, record.chunks), std::nullopt}};
}

// The number of chunks is in the record, hence the look at it.
void give_up(const Context& context, const Call& call,
             const std::optional<kv::Condition>& unfinished) {
  if (!unfinished) return;
  // The client waits for its answer meanwhile.
  const Deadline deadline =
      std::min(call.deadline(), Deadline::in(context.clock, std::chrono::seconds(1)));
  const auto found = context.store.get({unfinished->key}, deadline);
  if (!found || !(*found)[0] || (*found)[0]->version != unfinished->version) return;
  auto record = BlobRecord::decode((*found)[0]->value);
  if (!record || record->state != BlobRecord::State::unfinished) return;
  record->state = BlobRecord::State::condemned;
  record->touched_ms = 0;  // It has no readers.
  kv::Batch batch{.conditions = {*unfinished},
                  .mutations = replace_to_free_space(call.request.bucket,
                                                     blob_of_record(unfinished->key), *record)};
  // If this fails, the janitor removes the blob after the grace period for uploads.
  (void)context.store.execute_unseen(std::move(batch), deadline);
}

Refusal was_collected() {
  return {error::slow_down,
          "This took so long that what had come was collected.",
          {{"x-keelson-outcome", "not_applied"}}};
}

void StoredBody::move_to(kv::Batch& batch) {
  std::move(conditions.begin(), conditions.end(), std::back_inserter(batch.conditions));
  std::move(mutations.begin(), mutations.end(), std::back_inserter(batch.mutations));
}

namespace {

// `first` and then `piece` are the bytes that were read already. An empty `piece` is the end.
Outcome<void> write_chunks(BlobWriter& writer, const Options& options, const Call& call,
                           OctetSource& source, Bytes first, Bytes piece, StoredBody& body) {
  ArrivingBody chunk(options);
  const auto add = [&](Bytes bytes) -> Outcome<void> {
    body.size += bytes.size();
    for (std::size_t used = 0; used < bytes.size();) {
      // More has come: what is full is not the last.
      if (chunk.size() == options.chunk_bytes) TRY(writer.write(chunk));
      const std::size_t room = options.chunk_bytes - chunk.size();
      if (used == 0 && bytes.size() <= room) return chunk.append(std::move(bytes));
      TRY(chunk.append(bytes.substr(used, room)));
      used += room;
    }
    return {};
  };
  TRY(add(std::move(first)));
  while (!piece.empty()) {
    TRY(add(std::exchange(piece, {})));
    TRY(piece, source.next(call.deadline()));
  }
  return writer.finish(chunk, body);
}

// Most bodies stay in their record and need no writer, so this is not inlined.
[[gnu::noinline]] Outcome<void> store_blob(const Context& context, const Call& call,
                                           const BlobOwner& owner, OctetSource& source, Bytes piece,
                                           StoredBody& body) {
  BlobWriter writer(context, call, owner);
  auto written = write_chunks(writer, context.options, call, source, std::exchange(body.octets, {}),
                              std::move(piece), body);
  if (!written) writer.give_up();
  return written;
}

Outcome<void> store_into(const Context& context, const Call& call, const BlobOwner& owner,
                         OctetSource& source, StoredBody& body) {
  while (true) {
    TRY(Bytes&& piece, source.next(call.deadline()));
    if (body.octets.size() + piece.size() > context.options.inline_bytes_max ||
        !owner.upload.empty()) {
      return store_blob(context, call, owner, source, std::move(piece), body);
    }
    if (piece.empty()) break;
    if (body.octets.empty()) {
      body.octets = std::move(piece);
    } else {
      body.octets += piece;
    }
  }
  body.size = body.octets.size();
  return {};
}

// The collector condemns a blob before it removes a chunk. So a blob in use has lost that chunk.
Error explain_missing_chunk(const Context& context, const std::string& bucket, BytesView blob,
                            Deadline deadline) {
  const auto found = context.store.get({blob_record_key(bucket, blob)}, deadline);
  if (!found) return {ErrorCode::unavailable, found.error().message};
  const auto record = BlobRecord::decode((*found)[0] ? (*found)[0]->value : Bytes());
  if (!record || record->state != BlobRecord::State::used) {
    return {ErrorCode::not_found, "a chunk of an object that is no more"};
  }
  return {ErrorCode::corrupt, "A part of this object is lost, and no replica has a good copy."};
}

}  // namespace

Outcome<StoredBody> store_body(const Context& context, const Call& call, const BlobOwner& owner,
                               OctetSource& source) {
  Outcome<StoredBody> body(std::in_place);
  const Instant begun = context.clock.now();
  auto stored = store_into(context, call, owner, source, *body);
  if (body->unfinished || context.clock.now() - begun >= kSlowBody)
    body->transfers = context.options.transfers;
  if (!stored) body = std::move(stored).error();
  return body;
}

BlobSource::BlobSource(const Context& context, std::string bucket, std::vector<Piece> pieces,
                       ByteRange range)
    : context_(context),
      bucket_(std::move(bucket)),
      pieces_(std::move(pieces)),
      range_(range),
      kept_at_(context.clock.now()) {
  std::uint64_t size = 0;
  for (const Piece& piece : pieces_) size += piece.size;
  CHECK(range_.first + range_.count <= size);
}

Result<Bytes> BlobSource::next(Deadline deadline) {
  if (sent_ == range_.count) return Bytes();
  // Before the first piece, a response has not begun, and a balancer may still ask another node.
  const kv::BegunTransfers::Step step(sent_ > 0 ? context_.options.transfers : nullptr);
  const std::uint64_t at = range_.first + sent_;
  while (at >= piece_begin_ + pieces_[piece_].size) {
    piece_begin_ += pieces_[piece_].size;
    ++piece_;
    CHECK(piece_ < pieces_.size());
  }
  if (context_.clock.now() - kept_at_ >= kReaderGrace / 4) keep_what_is_left(deadline);
  const Piece& piece = pieces_[piece_];
  const std::uint64_t within = at - piece_begin_;
  const std::uint64_t in_blob = piece.first + within;
  const auto number = static_cast<std::uint32_t>(in_blob / piece.chunk_bytes);
  const std::string& bucket = piece.bucket.empty() ? bucket_ : piece.bucket;
  auto found = context_.store.get({chunk_key(bucket, piece.blob, number)}, deadline);
  if (!found) {
    const bool is_damaged = found.error().error.status == error::internal_error.status;
    return Error{is_damaged ? ErrorCode::corrupt : ErrorCode::unavailable, found.error().message};
  }
  if (!(*found)[0]) return explain_missing_chunk(context_, bucket, piece.blob, deadline);
  Bytes& chunk = (*found)[0]->value;
  const std::size_t skipped = in_blob % piece.chunk_bytes;
  CHECK(skipped < chunk.size());
  const std::uint64_t wanted = std::min(range_.count - sent_, piece.size - within);
  const bool is_whole = skipped == 0 && wanted >= chunk.size();
  Bytes octets = is_whole ? std::move(chunk) : chunk.substr(skipped, wanted);
  sent_ += octets.size();
  return octets;
}

// Tells the janitor, in the records of the blobs that were condemned, that they are still read.
// On a full disk that is refused: deleting does not wait for readers then.
void BlobSource::keep_what_is_left(Deadline deadline) {
  constexpr std::size_t kBlobsMax = 1000;
  kept_at_ = context_.clock.now();
  std::set<Bytes> keys;
  for (std::size_t i = piece_; i < pieces_.size() && keys.size() < kBlobsMax; ++i) {
    const std::string& bucket = pieces_[i].bucket.empty() ? bucket_ : pieces_[i].bucket;
    keys.insert(blob_record_key(bucket, pieces_[i].blob));
  }
  const std::vector<Bytes> asked(keys.begin(), keys.end());
  const auto found = context_.store.get(asked, deadline);
  if (!found) return;
  kv::Batch batch;
  for (std::size_t i = 0; i < asked.size(); ++i) {
    if (!(*found)[i]) continue;
    auto record = BlobRecord::decode((*found)[i]->value);
    if (!record || record->state != BlobRecord::State::condemned) continue;
    record->touched_ms = date::to_show(context_.clock);
    batch.conditions.push_back(version_is(asked[i], (*found)[i]->version));
    batch.mutations.push_back({asked[i], record->encode()});
  }
  if (!batch.mutations.empty()) (void)context_.store.execute_unseen(std::move(batch), deadline);
}

bool may_share(const ObjectOctets& octets) {
  const std::size_t pieces = octets.object.pieces.size();
  return pieces > 0 && pieces <= kPiecesMax() && octets.range.count > 0;
}

bool lie_in(const ObjectOctets& octets, const std::string& bucket) {
  return std::ranges::all_of(octets.object.pieces, [&](const Piece& piece) {
    return (piece.bucket.empty() ? octets.bucket : piece.bucket) == bucket;
  });
}

Outcome<std::optional<StoredBody>> share_octets(const Context& context, const Call& call,
                                                const BlobOwner& owner,
                                                const ObjectOctets& octets) {
  StoredBody body{
      .size = octets.range.count, .pieces = pieces_of(octets, owner.bucket), .write = owner.upload};
  std::map<Bytes, std::string> buckets;  // Of blobs, by the keys of their records.
  std::vector<Bytes> keys;
  for (const Piece& piece : body.pieces) {
    const std::string& bucket = piece.bucket.empty() ? owner.bucket : piece.bucket;
    const auto [added, is_new] = buckets.emplace(blob_record_key(bucket, piece.blob), bucket);
    if (is_new) keys.push_back(added->first);
  }
  TRY(const auto found, context.store.get(keys, call.deadline()));
  for (std::size_t i = 0; i < keys.size(); ++i) {
    if (!found[i]) return std::optional<StoredBody>();
    TRY(BlobRecord record, decode_record<BlobRecord>(found[i]->value));
    if (record.state != BlobRecord::State::used) return std::optional<StoredBody>();
    BlobOwner as_seen = owner;
    if (buckets[keys[i]] == owner.bucket) as_seen.bucket.clear();
    if (!add_blob_owner(record, std::move(as_seen))) return std::optional<StoredBody>();
    record.touched_ms = date::to_show(context.clock);
    body.conditions.push_back(version_is(keys[i], found[i]->version));
    body.mutations.push_back({keys[i], record.encode()});
  }
  return std::optional(std::move(body));
}

}  // namespace keelson::api::s3

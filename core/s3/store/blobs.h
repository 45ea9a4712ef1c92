// Bodies that are too large for one value of the store, in chunks.
//
// A body is read chunk by chunk and written as it comes, so that no more than two chunks of it are
// held, however large it is. Nobody sees it before an object's or a part's record refers to it,
// which is one step. Until then a blob belongs to nobody: its BlobRecord, which is written with
// every chunk, tells the janitor (janitor.h) since when. Each chunk, and what refers to the
// blob in the end, is committed on condition that the record is as its writer left it: what the
// janitor has touched is never referred to.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/kv/begun_transfers.h"
#include "core/s3/store/call.h"
#include "core/s3/store/records.h"

namespace keelson::api::s3 {

// Octets to be stored.
class OctetSource {
 public:
  virtual ~OctetSource() = default;
  // The next piece; an empty one is the end. Suspends.
  virtual Outcome<Bytes> next(Deadline deadline) = 0;
};

// A body that has been read to its end.
struct StoredBody {
  std::uint64_t size = 0;
  // Where it is: here, or in blobs.
  Bytes octets = {};
  std::vector<Piece> pieces = {};
  // The id of what wrote it, by which the collector finds the version that refers to it
  // (versions.h). Empty if it is here.
  Bytes write = {};
  // What must be committed in one batch with the record that refers to it.
  std::vector<kv::Condition> conditions = {};
  std::vector<kv::Mutation> mutations = {};
  // For a blob that this batch is the first to refer to: its record must be as the writer left it.
  std::optional<kv::Condition> unfinished = {};
  // Is set if the body was long or slow, so that its commit is a step of a begun transfer.
  kv::BegunTransfers* transfers = nullptr;

  // Adds the latter two. REQUIRES: `batch` has its conditions on other things already.
  void move_to(kv::Batch& batch);
};

// Reads the source to its end. A part's body is a blob however small it is. Suspends. Errors: those
// of the source and of the store; NoSuchBucket; SlowDown, if the janitor was faster.
Outcome<StoredBody> store_body(const Context& context, const Call& call, const BlobOwner& owner,
                               OctetSource& source);

// Writes the record of a blob of which something can be removed then. A full disk takes what
// removes a key, so this removes one that is never there: that of the chunk after the last.
std::vector<kv::Mutation> replace_to_free_space(std::string_view bucket, BytesView id,
                                                const BlobRecord& record);

// After a failure to commit what refers to the body: frees the space of its chunks at once. It may
// be called when the outcome is unknown: of this and a late commit only one succeeds. Suspends.
void give_up(const Context& context, const Call& call,
             const std::optional<kv::Condition>& unfinished);

// The answer to a writer when the janitor was faster.
Refusal was_collected();

// The octets of a range of what an object's record refers to, chunk by chunk. When the object is
// deleted or overwritten meanwhile, the janitor leaves its chunks as long as this source goes on
// reading; if they go nevertheless, because the reader was slow or the disk is full, it fails. The
// references outlive it.
class BlobSource : public BodySource {
 public:
  // REQUIRES: the range is within the pieces, which are those of an object in the bucket.
  BlobSource(const Context& context, std::string bucket, std::vector<Piece> pieces,
             ByteRange range);

  std::optional<std::uint64_t> size() const override { return range_.count; }
  // Errors: those of the store; not_found (the object is no more, and its octets are collected).
  Result<Bytes> next(Deadline deadline) override;

 private:
  void keep_what_is_left(Deadline deadline);

  const Context context_;
  const std::string bucket_;
  const std::vector<Piece> pieces_;
  const ByteRange range_;
  std::uint64_t sent_ = 0;
  std::size_t piece_ = 0;          // Where the next octet is,
  std::uint64_t piece_begin_ = 0;  // and where that begins in the whole.
  Instant kept_at_;                // When it last looked whether they are condemned.
};

// Bodies that several objects and parts refer to: a copy within a bucket moves no bytes.
//
// A copy into another bucket gets its own bytes. Two buckets may be in different groups, now or
// after a move, and one must not lose objects with the other's group. Earlier releases shared
// across buckets, so stored pieces and owners may still name another bucket.
//
// Whoever may refer to a blob is named in its record, which is written anew with each of them. The
// janitor condemns a blob only on condition that its record is as it was judged: so it never
// takes one that somebody has come to refer to meanwhile.

// Octets of an object that was found. What it refers to outlives it.
struct ObjectOctets {
  const std::string& bucket;
  const ObjectRecord& object;
  ByteRange range;
};

// Whether they can be shared at all: octets of an object's record, or of thousands of pieces, are
// copied.
bool may_share(const ObjectOctets& octets);

// True if all of the object's bytes lie in this bucket.
bool lie_in(const ObjectOctets& octets, const std::string& bucket);

// What has to be committed so that the owner may refer to the octets. Suspends. Nothing if they are
// collected by now, or have too many owners. Errors: those of the store. REQUIRES: may_share().
Outcome<std::optional<StoredBody>> share_octets(const Context& context, const Call& call,
                                                const BlobOwner& owner, const ObjectOctets& octets);

}  // namespace keelson::api::s3

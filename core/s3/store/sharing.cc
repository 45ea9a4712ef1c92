// Tested by tests/core/s3/sharing_test.cc.
#include "core/s3/store/sharing.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "core/runtime/knob.h"

namespace keelson::api::s3 {

namespace {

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

bool may_share(const Context& context, const ObjectOctets& octets) {
  const BlobSharing* const sharing = context.options.sharing;
  if (sharing != nullptr && !sharing->is_known_to_all_nodes()) return false;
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
    record.touched_ms = context.clock.wall_ms();
    body.conditions.push_back(version_is(keys[i], found[i]->version));
    body.mutations.push_back({keys[i], record.encode()});
  }
  return std::optional(std::move(body));
}

}  // namespace keelson::api::s3

// Tested by tests/core/s3/janitor_test.cc.
#include "core/s3/jobs/blob_owners.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

namespace keelson::api::s3 {

namespace {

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

}  // namespace

// Most owners are current objects, so only the others cost a look at old versions.
Outcome<void> check_claims(BucketStore& store, const std::string& bucket,
                           std::vector<BlobClaim>& claims, const NextDeadline& deadline) {
  TRY(check_places(store, bucket, claims, current_places, deadline()));
  return check_places(store, bucket, claims, version_places, deadline());
}

}  // namespace keelson::api::s3

// Finds out which owners of blobs still refer to them, with two reads for many owners.
#pragma once

#include <string>
#include <vector>

#include "core/aws/bulk_removal.h"
#include "core/s3/store/bucket_store.h"
#include "core/s3/store/records.h"

namespace keelson::api::s3 {

// The record of `blob` names `owner`.
struct BlobClaim {
  const BlobOwner& owner;
  BytesView blob;
  bool holds = false;  // An object, an old version or a part of an open upload refers to the blob.
};

// Sets `holds` of each claim on a blob of the bucket. Suspends. Errors: those of the store.
Outcome<void> check_claims(BucketStore& store, const std::string& bucket,
                           std::vector<BlobClaim>& claims, const NextDeadline& deadline);

}  // namespace keelson::api::s3

// Listings: of objects (ListObjectsV2, ListObjects, ListObjectVersions), of uploads and of parts.
//
// The rows of a page are of one moment, at which the bucket was there. They are read first, then
// the bucket: objects are only in a bucket that is there, and one that was created since was empty
// when it was, as the page then is. Names are in the order of their octets, which for UTF-8 is that
// of its characters. Where a page ends is told by a name, so that any node gives the next one.
#pragma once

#include "core/s3/store/call.h"

namespace keelson::api::s3 {

class Listing {
 public:
  // What `context` refers to outlives this object.
  explicit Listing(const Context& context) : context_(context) {}

  // All suspend, on the store only. Errors of the store apart: NoSuchBucket, InvalidBucketName,
  // InvalidArgument; of parts(), NoSuchUpload.
  Answer objects_v2(const Call& call);
  Answer objects_v1(const Call& call);
  Answer uploads(const Call& call);
  Answer parts(const Call& call);

 private:
  Context context_;
};

// ListObjectVersions: all versions and delete markers of a bucket, by keys, the newest first.
// A page goes on behind its marker, whether or not that version is still there. Suspends, on the
// store only. Errors of the store apart: NoSuchBucket, InvalidBucketName, InvalidArgument.
Answer list_object_versions(const Context& context, const Call& call);

}  // namespace keelson::api::s3

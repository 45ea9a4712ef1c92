// The operations on buckets as such: ListBuckets, CreateBucket, HeadBucket, DeleteBucket, ...
// A bucket's ACL is acls.h, its tags are tags.h, its other settings cors.h, settings.h.
#pragma once

#include <functional>

#include "core/s3/store/call.h"

namespace keelson::api::s3 {

class Buckets {
 public:
  // What `context` refers to outlives this object.
  explicit Buckets(const Context& context) : context_(context) {}

  // All may suspend, on the store only.
  Answer list(const Call& call);
  Answer create(const Call& call);
  Answer head(const Call& call);
  // Only of an empty bucket; the log decides. Uploads that are under way end with it.
  Answer remove(const Call& call);
  Answer get_location(const Call& call);

 private:
  Outcome<bool> try_to_create(const Call& call, const BucketRecord& record);

  Context context_;
};

// Changes a bucket's record, or refuses to.
using BucketChange = std::function<Outcome<void>(BucketRecord&)>;

// Reads a bucket's record, changes it, and writes it back unless it was written in between; then
// again, a few times. A record that stays the same is not written. Errors: those of `change`,
// NoSuchBucket, InvalidBucketName, OperationAborted; those of the store.
Outcome<void> change_bucket(const Context& context, const Call& call, const BucketChange& change);

}  // namespace keelson::api::s3

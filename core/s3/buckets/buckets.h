// The operations on buckets as such, and their regions: ListBuckets, CreateBucket, HeadBucket,
// DeleteBucket, ... A bucket's ACL is acls.h, its tags are tags.h, its other settings cors.h and
// settings.h.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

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

// The region of a bucket. On a node with one region, every bucket is in it. On a node that follows
// its clients, a bucket is in the region that it was created for.

// Returns the region for a new bucket. `constraint` is the request's LocationConstraint, or empty.
// Errors: InvalidLocationConstraint.
Outcome<std::string> region_of_new_bucket(const Options& options, const HttpRequest& request,
                                          std::string_view constraint);

// Notes the region in the record, unless it is the node's own.
void store_region(const Options& options, const std::string& region, BucketRecord& record);
std::optional<std::string> stored_region(const BucketRecord& record);

std::string region_of_bucket(const Options& options, const BucketRecord& record);

// Adds x-amz-bucket-region to the refusal of a read of a bucket. SDKs learn a bucket's region from
// a HEAD for which they have no permission. May suspend.
void add_bucket_region(const Context& context, const HttpRequest& request, Deadline deadline,
                       HttpResponse& refusal);

}  // namespace keelson::api::s3

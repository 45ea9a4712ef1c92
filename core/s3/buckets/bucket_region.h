// The region of a bucket. On a node with one region, every bucket is in it. On a node that follows
// its clients, a bucket is in the region that it was created for.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "core/s3/store/call.h"

namespace keelson::api::s3 {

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

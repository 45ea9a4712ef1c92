// ListObjectVersions: all versions and delete markers of a bucket, by keys, the newest first.
#pragma once

#include "core/s3/store/call.h"

namespace keelson::api::s3 {

// A page goes on behind its marker, whether or not that version is still there. Suspends, on the
// store only. Errors of the store apart: NoSuchBucket, InvalidBucketName, InvalidArgument.
Answer list_object_versions(const Context& context, const Call& call);

}  // namespace keelson::api::s3

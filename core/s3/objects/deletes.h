// DeleteObjects: up to a thousand objects of a bucket in one step.
#pragma once

#include "core/s3/store/call.h"

namespace keelson::api::s3 {

// May suspend, on the store only. A key that no object may have is an <Error> of the answer; the
// others are deleted all the same, in one batch unless one has an ETag as its condition. Errors of
// the store apart: InvalidRequest (no digest of the body), MalformedXML, NoSuchBucket,
// InvalidBucketName, NotImplemented.
Answer delete_objects(const Context& context, const Call& call);

}  // namespace keelson::api::s3

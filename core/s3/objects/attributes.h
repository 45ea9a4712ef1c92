// GetObjectAttributes: what is known of an object, without its content.
#pragma once

#include "core/s3/store/call.h"

namespace keelson::api::s3 {

// Suspends. Errors: NoSuchBucket, NoSuchKey, InvalidArgument; those of the store.
Answer get_object_attributes(const Context& context, const Call& call);

}  // namespace keelson::api::s3

// PutBucketVersioning and GetBucketVersioning: whether a bucket keeps old versions (versions.h).
//
//   never set    an upload replaces the object, DELETE removes it
//   enabled      an upload makes a new version, DELETE puts a delete marker on top
//   suspended    the same, but all that is made is the version "null", of which there is one
//
// There is no way back to "never set".
#pragma once

#include <functional>
#include <vector>

#include "core/s3/store/call.h"

namespace keelson::api::s3 {

// Both suspend, on the store only. Errors of the store apart: NoSuchBucket, InvalidBucketName; of
// put MalformedXML, NotImplemented, OperationAborted.
Answer get_versioning(const Context& context, const Call& call);
Answer put_versioning(const Context& context, const Call& call);

// Changes what the bucket's writes depend on, or refuses to, in one step with `others`. `change`
// gets a new record if the bucket never had versions. Suspends. Errors: those of `change` and of
// put_versioning().
using VersioningChange = std::function<Outcome<void>(VersioningRecord&)>;
Outcome<void> change_versioning(const Context& context, const Call& call,
                                const VersioningChange& change,
                                const std::vector<kv::Mutation>& others = {});

}  // namespace keelson::api::s3

// The policy of a bucket: PutBucketPolicy, GetBucketPolicy, DeleteBucketPolicy,
// GetBucketPolicyStatus. Its row is there only if there is a policy. judge.h heeds it.
#pragma once

#include "core/access/policy.h"
#include "core/s3/store/call.h"

namespace keelson::api::s3 {

// All suspend, on the store only. Errors of the store apart: NoSuchBucket, InvalidBucketName; of
// reads NoSuchBucketPolicy; of put MalformedPolicy, PolicyTooLarge, AccessDenied (the bucket's
// public access block forbids public policies), OperationAborted.
Answer get_bucket_policy(const Context& context, const Call& call);
Answer get_bucket_policy_status(const Context& context, const Call& call);
Answer put_bucket_policy(const Context& context, const Call& call);
Answer delete_bucket_policy(const Context& context, const Call& call);

// Adds what removes the bucket's policy, if there is one.
void remove_policy(const std::string& bucket, kv::Batch& batch);

// The policy in a row of policy_record_key(). Errors: InternalError.
Outcome<access::Policy> parse_stored_policy(BytesView record);

}  // namespace keelson::api::s3

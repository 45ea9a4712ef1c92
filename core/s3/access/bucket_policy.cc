// Tested by tests/core/s3/judge_test.cc.
#include "core/s3/access/bucket_policy.h"

#include "core/access/policy_check.h"
#include "core/kv/full_disk.h"
#include "core/runtime/knob.h"
#include "core/s3/buckets/settings.h"
#include "core/s3/store/records.h"
#include "core/s3/wire/xml.h"

namespace keelson::api::s3 {

namespace {

constexpr Knob<int> kPolicyAttemptsMax{"refusal.s3.policy_attempts", 100, 1};

// Errors: PolicyTooLarge, MalformedPolicy.
Outcome<access::Policy> parse_sent_policy(const Call& call) {
  if (call.body.size() > access::kPolicyBytesMax) return Refusal{error::policy_too_large};
  auto policy = access::Policy::parse(call.body, access::Policy::Kind::of_resource);
  if (!policy) return Refusal{error::malformed_policy, policy.error().message};
  const auto checked = access::check_new_policy(call.body, *policy,
                                                access::PolicyOwner::bucket(call.request.bucket));
  if (!checked) return Refusal{error::malformed_policy, checked.error().message};
  return *std::move(policy);
}

// The document, or nothing.
Outcome<PolicyRecord> find_policy(const Context& context, const Call& call) {
  const std::string& bucket = call.request.bucket;
  if (!is_valid_bucket_name(bucket)) return Refusal{error::invalid_bucket_name};
  TRY(const auto found,
      context.store.get({bucket_record_key(bucket), policy_record_key(bucket)}, call.deadline()));
  if (!found[0]) return Refusal{error::no_such_bucket};
  if (!found[1]) return Refusal{error::no_such_bucket_policy};
  return decode_record<PolicyRecord>(found[1]->value);
}

// A new version of the bucket's record stops all requests that rely on the policy as it was.
kv::Batch rewrite_record(const std::string& bucket, const FoundBucket& found) {
  return {.conditions = {version_is(bucket_record_key(bucket), found.version)},
          .mutations = {{bucket_record_key(bucket), found.record.encode()}}};
}

}  // namespace

Outcome<access::Policy> parse_stored_policy(BytesView row) {
  TRY(const PolicyRecord record, decode_record<PolicyRecord>(row));
  auto policy = access::Policy::parse(record.document, access::Policy::Kind::of_resource);
  if (!policy) return Refusal{error::internal_error, policy.error().message};
  return *std::move(policy);
}

Answer get_bucket_policy(const Context& context, const Call& call) {
  TRY(PolicyRecord record, find_policy(context, call));
  return HttpResponse{.headers = {{"Content-Type", "application/json"}},
                      .body = std::move(record.document)};
}

Answer get_bucket_policy_status(const Context& context, const Call& call) {
  TRY(const PolicyRecord record, find_policy(context, call));
  TRY(const access::Policy policy, parse_stored_policy(record.encode()));
  XmlWriter xml("PolicyStatus", kS3Namespace);
  xml.add("IsPublic", policy.is_public() ? "true" : "false");
  return xml_answer(xml);
}

Answer put_bucket_policy(const Context& context, const Call& call) {
  TRY(const access::Policy policy, parse_sent_policy(call));
  const std::string& bucket = call.request.bucket;
  for (int attempt = 0; attempt < kPolicyAttemptsMax(); ++attempt) {
    TRY(const FoundBucket found, context.store.find_bucket(bucket, call.deadline()));
    if (policy.is_public() && has_access_block(found.record, "BlockPublicPolicy")) {
      return Refusal{
          error::access_denied,
          "The bucket's public access block (BlockPublicPolicy) forbids public policies."};
    }
    kv::Batch batch = rewrite_record(bucket, found);
    batch.mutations.push_back(
        {policy_record_key(bucket), PolicyRecord{.document = Bytes(call.body)}.encode()});
    batch.mutations.push_back(
        {denial_mark_key(bucket), policy.has_denials() ? std::optional(Bytes()) : std::nullopt});
    TRY(const kv::BatchOutcome outcome, context.store.execute(std::move(batch), call.deadline()));
    if (outcome.applied) return HttpResponse{.status = 204};
  }
  return Refusal{error::operation_aborted};
}

void remove_policy(const std::string& bucket, kv::Batch& batch) {
  batch.mutations.push_back({policy_record_key(bucket), std::nullopt});
  batch.mutations.push_back({denial_mark_key(bucket), std::nullopt});
}

Answer delete_bucket_policy(const Context& context, const Call& call) {
  const std::string& bucket = call.request.bucket;
  for (int attempt = 0; attempt < kPolicyAttemptsMax(); ++attempt) {
    TRY(const FoundBucket found, context.store.find_bucket(bucket, call.deadline()));
    kv::Batch batch = rewrite_record(bucket, found);
    remove_policy(bucket, batch);
    kv::allow_on_full_disk(batch);  // The policy may forbid the deletions that would free space.
    TRY(const kv::BatchOutcome outcome, context.store.execute(std::move(batch), call.deadline()));
    if (outcome.applied) return HttpResponse{.status = 204};
  }
  return Refusal{error::operation_aborted};
}

}  // namespace keelson::api::s3

// Tested by tests/core/s3/judge_test.cc.
#include "core/s3/judge.h"

#include <algorithm>
#include <utility>

#include "core/access/condition_keys.h"
#include "core/access/facts.h"
#include "core/s3/acls.h"
#include "core/s3/bucket_policy.h"
#include "core/s3/copies.h"
#include "core/s3/encryption.h"
#include "core/s3/settings.h"

namespace keelson::api::s3 {

namespace {

bool continues_upload(Operation operation) {
  return operation == Operation::upload_part || operation == Operation::upload_part_copy ||
         operation == Operation::complete_multipart_upload;
}

// Headers of GetObject and HeadObject that tell what another operation would.
struct GuardedHeader {
  std::string_view name;
  const char* action;
  const char* action_for_version;
};
constexpr GuardedHeader kGuardedHeaders[] = {
    {"x-amz-object-lock-mode", "s3:GetObjectRetention", "s3:GetObjectRetention"},
    {"x-amz-object-lock-retain-until-date", "s3:GetObjectRetention", "s3:GetObjectRetention"},
    {"x-amz-object-lock-legal-hold", "s3:GetObjectLegalHold", "s3:GetObjectLegalHold"},
    {"x-amz-tagging-count", "s3:GetObjectTagging", "s3:GetObjectVersionTagging"},
};

// core/access/actions.h decides which of these facts an action has. The headers of a part and the
// parameters of HeadBucket have no effect, although their actions have such keys.
access::Facts facts_of(const Call& call, const std::optional<ObjectRecord>& object) {
  access::Facts facts = access::facts_of(call.http, call.clock.wall_ms());
  const Operation operation = call.request.operation;
  for (const std::string name : {"x-amz-acl", "x-amz-server-side-encryption"}) {
    const std::string* const value = call.http.headers.find(name);
    if (value != nullptr && !continues_upload(operation)) facts.emplace("s3:" + name, *value);
  }
  for (const std::string name : {"prefix", "delimiter", "max-keys"}) {
    const std::string* const value = call.request.parameter(name);
    if (value != nullptr && operation != Operation::head_bucket)
      facts.emplace("s3:" + name, *value);
  }
  if (!object) return facts;
  for (const auto& [name, value] : object->tags) {
    facts.emplace(std::string(access::kObjectTag) + name, value);
  }
  return facts;
}

// Returns the facts that the request takes over from the start of its upload in parts. Clients send
// these headers only once, and a policy that demands them must not refuse the parts.
Outcome<access::Facts> facts_of_upload(const Context& context, const Call& call) {
  access::Facts facts;
  const auto& [bucket, key, operation, parameters] = call.request;
  const auto id = parse_id(call.request.get("uploadId"));
  if (!continues_upload(operation) || !id) return facts;
  TRY(const auto found, context.store.get({upload_record_key(bucket, key, *id)}, call.deadline()));
  if (!found[0]) return facts;
  TRY(const UploadRecord upload, decode_record<UploadRecord>(found[0]->value));
  if (!upload.acl.empty()) facts.emplace("s3:x-amz-acl", upload.acl);
  if (const std::string* const encryption = upload.headers.find(kEncryptionHeader)) {
    facts.emplace(std::string("s3:") + kEncryptionHeader, *encryption);
  }
  return facts;
}

}  // namespace

Outcome<BucketRules> BucketRules::read(const Context& context, Deadline deadline,
                                       const ObjectName& name) {
  BucketRules rules;
  if (!is_valid_bucket_name(name.bucket)) return rules;
  std::vector<Bytes> rows = {bucket_record_key(name.bucket), policy_record_key(name.bucket)};
  if (!name.key.empty()) {
    rows.push_back(object_record_key(name.bucket, name.key));
    if (name.version)
      rows.push_back(version_record_key(name.bucket, name.key, name.version->write));
  }
  TRY(const auto found, context.store.get(std::move(rows), deadline));
  if (!found[0]) return rules;
  TRY(rules.bucket_, decode_record<BucketRecord>(found[0]->value));
  if (found[1]) {
    TRY(rules.policy_, parse_stored_policy(found[1]->value));
  }
  for (std::size_t i = 2; i < found.size(); ++i) {
    rules.object_versions_.push_back(found[i] ? found[i]->version : 0);
    if (!found[i]) continue;
    TRY(ObjectRecord object, decode_record<ObjectRecord>(found[i]->value));
    // The current object has its row, and each other version another one.
    const bool is_it = !name.version || object.head.write == name.version->write;
    if (is_it) rules.object_ = std::move(object);
  }
  rules.versions_ = {found[0]->version, found[1] ? found[1]->version : 0};
  return rules;
}

bool BucketRules::acl_allows(const Right& right) const {
  if (!bucket_ || !heeds_public_acls(*bucket_)) return false;
  if (right.action == "s3:GetObject" || right.action == "s3:GetObjectVersion") {
    return object_ ? is_public(*bucket_, *object_) : bucket_->public_read;
  }
  const bool lists = right.action == "s3:ListBucket" || right.action == "s3:ListBucketVersions";
  return lists && bucket_->public_read;
}

Outcome<void> BucketRules::check(const access::Identity& who, const Call& call,
                                 const Right& right) const {
  access::Facts facts = upload_facts_;
  facts.merge(facts_of(call, object_));
  return check(who, right, facts);
}

// A listing with the key as its prefix would show whether the object exists.
Outcome<void> BucketRules::check_may_list(const access::Identity& who, const Call& call,
                                          const ObjectName& name) const {
  access::Facts facts = access::facts_of(call.http, call.clock.wall_ms());
  facts.emplace("s3:prefix", name.key);
  return check(who, {"s3:ListBucket", name.bucket, {}}, facts);
}

Outcome<void> BucketRules::check(const access::Identity& who, const Right& right,
                                 const access::Facts& facts) const {
  const access::ResourceRules rules{
      .policy = policy_ ? &*policy_ : nullptr,
      .acl_allows = acl_allows(right),
      .excludes_anonymous = bucket_ && policy_ && policy_->is_public() &&
                            has_access_block(*bucket_, "RestrictPublicBuckets")};
  const access::Decision decision = access::decide(who, right.action, right.arn(), facts, rules);
  if (decision.is_allowed) return {};
  const bool is_anonymous = who.caller.kind == access::Caller::Kind::anonymous;
  return Refusal{error::access_denied, is_anonymous ? std::string() : decision.reason};
}

bool BucketRules::ask_for_tags(const access::Identity& who) const {
  const auto asks = [](const access::Policy& policy) { return policy.asks_for_tags(); };
  const auto any_asks = [&](const std::vector<access::Policy>& policies) {
    return std::any_of(policies.begin(), policies.end(), asks);
  };
  return (policy_ && asks(*policy_)) || any_asks(who.policies) || any_asks(who.session_policies);
}

bool BucketRules::are_as(const BucketRules& earlier, const access::Identity& who) const {
  const Right reading{"s3:GetObject", {}, {}};
  const bool depends_on_object =
      ask_for_tags(who) || acl_allows(reading) || earlier.acl_allows(reading);
  return versions_ == earlier.versions_ &&
         (!depends_on_object || object_versions_ == earlier.object_versions_);
}

Answer BucketRules::redact(const access::Identity& who, const Call& call, Answer answer) const {
  const auto& [bucket, key, operation, parameters] = call.request;
  if (!answer) {
    const bool is_absent = answer.error().error.code == error::no_such_key.code ||
                           answer.error().error.code == error::no_such_version.code;
    // judge() has done this for the source of a copy.
    const bool copies =
        operation == Operation::copy_object || operation == Operation::upload_part_copy;
    if (is_absent && !copies) TRY(check_may_list(who, call, {bucket, key}));
    return answer;
  }
  if (operation != Operation::get_object && operation != Operation::head_object) return answer;
  const bool names_version = call.request.parameter("versionId") != nullptr;
  HttpHeaders shown;
  for (const auto& [name, value] : answer->headers) {
    const auto* const guarded = std::ranges::find(kGuardedHeaders, name, &GuardedHeader::name);
    if (guarded != std::end(kGuardedHeaders)) {
      const char* const action = names_version ? guarded->action_for_version : guarded->action;
      if (!check(who, call, {action, bucket, key})) continue;
    }
    shown.add(name, value);
  }
  answer->headers = std::move(shown);
  return answer;
}

Outcome<BucketRules> judge(const Context& context, const access::Identity& who, const Call& call) {
  const Request& request = call.request;
  const bool is_anonymous = who.caller.kind == access::Caller::Kind::anonymous;
  TRY(const auto version, asked_version(request));
  TRY(BucketRules rules,
      BucketRules::read(context, call.deadline(), {request.bucket, request.key, version}));
  // S3 tells even those who did not sign that there is no such bucket.
  const bool makes_bucket = request.operation == Operation::create_bucket;
  if (is_anonymous && !rules.has_bucket() && !request.bucket.empty() && !makes_bucket) {
    return Refusal{error::no_such_bucket};
  }
  if (rules.policy_ || (rules.has_bucket() && !who.is_unlimited())) {
    TRY(rules.upload_facts_, facts_of_upload(context, call));
  }
  for (const Right& right : rights_of(call.http, request)) TRY(rules.check(who, call, right));
  // Only a policy can allow it, for some of the keys.
  if (is_anonymous && request.operation == Operation::delete_objects && !rules.policy_) {
    return Refusal{error::access_denied};
  }
  const bool copies = request.operation == Operation::copy_object ||
                      request.operation == Operation::upload_part_copy;
  if (copies) {
    TRY(const ObjectName source, source_of_copy(call.http.headers));
    TRY(const BucketRules of_source, BucketRules::read(context, call.deadline(), source));
    const Right right{source.version ? "s3:GetObjectVersion" : "s3:GetObject", source.bucket,
                      source.key};
    TRY(of_source.check(who, call, right));
    // A "null" version has no row of its own to look for, so the copy reports its absence.
    const bool is_null = source.version && source.version->write.empty();
    if (of_source.has_bucket() && !of_source.object_ && !is_null) {
      TRY(of_source.check_may_list(who, call, source));
    }
  }
  return rules;
}

Outcome<void> authorize_copy_source(const Context& context, const Call& call,
                                    const ObjectName& name, const ObjectRecord& source) {
  const bool copies_tags =
      !source.tags.empty() && call.http.headers.get("x-amz-tagging-directive") != "REPLACE";
  if (!copies_tags || call.who == nullptr) return {};
  TRY(BucketRules of_source, BucketRules::read(context, call.deadline(), {name.bucket, {}}));
  of_source.object_ = source;
  const char* const action = name.version ? "s3:GetObjectVersionTagging" : "s3:GetObjectTagging";
  TRY(of_source.check(*call.who, call, {action, name.bucket, name.key}));
  const Request& target = call.request;
  TRY(const BucketRules of_target,
      BucketRules::read(context, call.deadline(), {target.bucket, target.key}));
  return of_target.check(*call.who, call, {"s3:PutObjectTagging", target.bucket, target.key});
}

}  // namespace keelson::api::s3

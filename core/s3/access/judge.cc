// Tested by tests/core/s3/judge_test.cc.
#include "core/s3/access/judge.h"

#include <algorithm>
#include <utility>

#include "core/access/condition_keys.h"
#include "core/access/facts.h"
#include "core/s3/access/acls.h"
#include "core/s3/access/bucket_policy.h"
#include "core/s3/access/request_facts.h"
#include "core/s3/buckets/settings.h"
#include "core/s3/objects/copies.h"

namespace keelson::api::s3 {

namespace {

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

constexpr const char* kSignatureKeys[] = {"s3:authtype", "s3:signatureage", "s3:signatureversion"};

Outcome<access::Facts> read_facts_of_upload(const Context& context, const Call& call) {
  const auto& [bucket, key, operation, parameters] = call.request;
  const auto id = parse_id(call.request.get("uploadId"));
  if (!continues_upload(operation) || !id) return access::Facts();
  TRY(const auto found, context.store.get({upload_record_key(bucket, key, *id)}, call.deadline()));
  if (!found[0]) return access::Facts();
  TRY(const UploadRecord upload, decode_record<UploadRecord>(found[0]->value));
  return facts_of_upload(upload, call.clock.wall_ms());
}

std::string version_text(const ObjectName& name) {
  return name.version ? name.version->text() : std::string();
}

}  // namespace

Outcome<BucketRules> BucketRules::read(const Context& context, Deadline deadline,
                                       const ObjectName& name) {
  BucketRules rules;
  if (!context.options.follows_client_region) rules.region_ = context.options.region;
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
  if (who.is_unlimited() && !policy_) return {};
  access::Facts facts = known_facts_;
  if (!right.version.empty()) facts.emplace("s3:versionid", right.version);
  facts.merge(facts_of_request(call));
  for (const auto& [name, value] : object_ ? object_->tags : Fields()) {
    facts.emplace(std::string(access::kObjectTag) + name, value);
  }
  return check(who, right, std::move(facts));
}

Outcome<void> BucketRules::check_body(const access::Identity& who, const Call& call) const {
  for (const Right& right : awaits_body_ ? rights_of(call.http, call.request)
                                         : rights_of_body(call.request, call.body)) {
    TRY(check(who, call, right));
  }
  return {};
}

// A listing with the key as its prefix would show whether the object exists.
Outcome<void> BucketRules::check_may_list(const access::Identity& who, const Call& call,
                                          const ObjectName& name) const {
  access::Facts facts = facts_of_request(call);
  facts.erase("s3:delimiter");
  facts.erase("s3:max-keys");
  facts.insert_or_assign("s3:prefix", name.key);
  return check(who, {"s3:ListBucket", name.bucket, {}}, std::move(facts));
}

Outcome<void> BucketRules::check(const access::Identity& who, const Right& right,
                                 access::Facts facts) const {
  const bool is_anonymous = who.caller.kind == access::Caller::Kind::anonymous;
  if (is_anonymous) {
    for (const char* const key : kSignatureKeys) facts.erase(key);
  }
  if (!region_.empty()) facts.insert_or_assign(std::string(access::kRequestedRegion), region_);
  const access::ResourceRules rules{
      .policy = policy_ ? &*policy_ : nullptr,
      .acl_allows = acl_allows(right),
      .excludes_anonymous = bucket_ && policy_ && policy_->is_public() &&
                            has_access_block(*bucket_, "RestrictPublicBuckets")};
  const access::Decision decision = access::decide(who, right.action, right.arn(), facts, rules);
  if (decision.is_allowed) return {};
  return Refusal{error::access_denied, is_anonymous ? std::string() : decision.reason};
}

bool BucketRules::ask_for_tags(const access::Identity& who) const {
  return ask_for(who, access::keys::kObjectTags);
}

bool BucketRules::ask_for(const access::Identity& who, access::KeyGroups groups) const {
  const auto asks = [&](const access::Policy& policy) { return policy.asks_for(groups); };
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

Outcome<BucketRules> judge(const Context& context, const access::Identity& who, const Call& call,
                           access::Facts known) {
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
    TRY(rules.known_facts_, read_facts_of_upload(context, call));
  }
  rules.known_facts_.merge(known);
  rules.awaits_body_ = has_facts_in_body(request.operation) &&
                       rules.ask_for(who, access::keys::kRequestTags | access::keys::kLock);
  if (rules.awaits_body_) return rules;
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
                      source.key, version_text(source)};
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
  TRY(of_source.check(*call.who, call, {action, name.bucket, name.key, version_text(name)}));
  const Request& target = call.request;
  TRY(const BucketRules of_target,
      BucketRules::read(context, call.deadline(), {target.bucket, target.key}));
  return of_target.check(*call.who, call, {"s3:PutObjectTagging", target.bucket, target.key});
}

}  // namespace keelson::api::s3

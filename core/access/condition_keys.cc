// Tested by tests/core/access/policy_test.cc and tests/core/s3/judge_test.cc.
#include "core/access/condition_keys.h"

#include "core/aws/region.h"
#include "core/aws/service_of_request.h"
#include "core/base/text.h"
#include "core/http/date.h"
#include "core/http/http.h"

namespace keelson::access {

namespace {

using KeyType = ConditionKey::Type;

constexpr KeyGroups kNoRequest = 0;

constexpr ConditionKey kConditionKeys[] = {
    {"aws:currenttime", keys::kGlobal, KeyType::time},
    {"aws:epochtime", keys::kGlobal, KeyType::time},
    {"aws:multifactorauthpresent", keys::kGlobal, KeyType::flag, false, "false"},
    {"aws:principalaccount", keys::kGlobal, KeyType::text, true, "000000000000|anonymous"},
    {"aws:principalarn", keys::kGlobal, KeyType::arn, true,
     "arn:aws:iam::000000000000:root|arn:aws:iam::000000000000:user/#"},
    {"aws:principalisawsservice", keys::kGlobal, KeyType::flag, false, "true|false"},
    {"aws:principaltype", keys::kGlobal, KeyType::text, false, "Account|User|Anonymous"},
    {"aws:referer", keys::kGlobal},
    {kRequestedRegion, keys::kGlobal, KeyType::text, false, "%"},
    {"aws:resourceaccount", keys::kGlobal, KeyType::text, false, kAccount},
    {"aws:securetransport", keys::kGlobal, KeyType::flag, false, "true|false"},
    {kSourceIp, keys::kGlobal, KeyType::ip, true, "%|%:~|:~"},
    {"aws:useragent", keys::kGlobal},
    {"aws:userid", keys::kGlobal, KeyType::text, false, "#"},
    {"aws:username", keys::kGlobal, KeyType::text, false, "#"},
    {"aws:viaawsservice", keys::kGlobal, KeyType::flag, false, "true|false"},

    {"aws:principalservicename", keys::kSource, KeyType::text, true,
     "s3.amazonaws.com|sns.amazonaws.com"},
    {"aws:principalservicenameslist", keys::kSource, KeyType::text, true,
     "s3.amazonaws.com|sns.amazonaws.com"},
    {"aws:sourceaccount", keys::kSource, KeyType::text, true, kAccount},
    {"aws:sourcearn", keys::kSource, KeyType::arn, true,
     "arn:aws:s3:::%|arn:aws:sns:%:000000000000:#"},
    {"aws:sourceowner", keys::kSource, KeyType::text, true, kAccount},

    {"s3:authtype", keys::kSignature, KeyType::text, false, "REST-HEADER|REST-QUERY-STRING|POST"},
    {"s3:delimiter", keys::kListing},
    {kObjectTag, keys::kObjectTags},
    {"s3:if-match", keys::kIfMatch},
    {"s3:if-none-match", keys::kNewObject},
    {"s3:max-keys", keys::kListing, KeyType::number},
    {"s3:object-lock-legal-hold", keys::kLock, KeyType::text, false, "ON|OFF"},
    {"s3:object-lock-mode", keys::kLock, KeyType::text, false, "GOVERNANCE|COMPLIANCE"},
    {"s3:object-lock-remaining-retention-days", keys::kLock, KeyType::number},
    {"s3:object-lock-retain-until-date", keys::kLock, KeyType::time},
    {"s3:objectcreationoperation", keys::kNewObject, KeyType::flag, false, "true|false"},
    {"s3:prefix", keys::kListing},
    {kRequestTag, keys::kRequestTags},
    {kRequestTagKeys, keys::kRequestTags, KeyType::set},
    {"s3:resourceaccount", keys::kS3, KeyType::text, false, kAccount},
    {"s3:signatureage", keys::kSignature, KeyType::number},
    {"s3:signatureversion", keys::kSignature, KeyType::text, false, "AWS|AWS4-HMAC-SHA256"},
    {"s3:tlsversion", keys::kS3, KeyType::number, false, "1.2|1.3"},
    {"s3:versionid", keys::kVersion},
    {"s3:x-amz-acl", keys::kAcl, KeyType::text, false,
     "private|public-read|public-read-write|authenticated-read|aws-exec-read|bucket-owner-read|"
     "bucket-owner-full-control|log-delivery-write"},
    {"s3:x-amz-content-sha256", keys::kSignature},
    {"s3:x-amz-copy-source", keys::kNewObject, KeyType::text, false, "%/~"},
    {"s3:x-amz-metadata-directive", keys::kNewObject, KeyType::text, false, "COPY|REPLACE"},
    {"s3:x-amz-object-ownership", keys::kAcl},
    {"s3:x-amz-server-side-encryption", keys::kEncryption},
    {"s3:x-amz-storage-class", keys::kNewObject},
    {"sns:endpoint", keys::kSubscription, KeyType::arn, false, "arn:aws:sqs:%:000000000000:#"},
    {"sns:protocol", keys::kSubscription, KeyType::text, false, "%"},

    // A request with one of these headers is refused as not supported before any policy is asked.
    {"s3:x-amz-grant-full-control", keys::kAcl},
    {"s3:x-amz-grant-read", keys::kAcl},
    {"s3:x-amz-grant-read-acp", keys::kAcl},
    {"s3:x-amz-grant-write", keys::kAcl},
    {"s3:x-amz-grant-write-acp", keys::kAcl},
    {"s3:x-amz-server-side-encryption-aws-kms-key-id", keys::kEncryption},
    {"s3:x-amz-server-side-encryption-customer-algorithm", keys::kEncryption},
    {"s3:x-amz-website-redirect-location", keys::kNewObject},

    {"aws:calledvia", keys::kAbsentCallers},
    {"aws:calledviafirst", keys::kAbsentCallers},
    {"aws:calledvialast", keys::kAbsentCallers},
    {"aws:federatedprovider", keys::kAbsentCallers},
    {"aws:multifactorauthage", keys::kAbsentCallers},
    {"aws:sourceorgid", keys::kAbsentCallers, KeyType::text, true},
    {"aws:sourceorgpaths", keys::kAbsentCallers, KeyType::text, true},
    {"s3:accesspointnetworkorigin", keys::kAbsentCallers},
    {"s3:dataaccesspointaccount", keys::kAbsentCallers, KeyType::text, true},
    {"s3:dataaccesspointarn", keys::kAbsentCallers, KeyType::arn, true},

    // Keelson has no organizations, private networks or tags on users.
    {"aws:principalorgid", kNoRequest, KeyType::text, true},
    {"aws:principalorgpaths", kNoRequest, KeyType::text, true},
    {"aws:principaltag/", kNoRequest},
    {"aws:resourceorgid", kNoRequest},
    {"aws:resourceorgpaths", kNoRequest},
    {"aws:sourcevpc", kNoRequest, KeyType::text, true},
    {"aws:sourcevpce", kNoRequest, KeyType::text, true},
    {"aws:vpceaccount", kNoRequest},
    {"aws:vpceorgid", kNoRequest},
    {"aws:vpcsourceip", kNoRequest},
};

// At AWS, too, a request to one service never has the keys of another.
constexpr ConditionKey kKeyOfOtherService{"", kNoRequest};

bool is_key_of_other_service(std::string_view name) {
  const std::size_t colon = name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-.");
  if (colon == name.npos || colon == 0 || name[colon] != ':' || colon + 1 == name.size()) {
    return false;
  }
  return !name.starts_with("aws:") && !is_known_service(name.substr(0, colon));
}

std::optional<std::string> value_for_caller(std::string_view name, const Caller& caller) {
  if (caller.kind == Caller::Kind::anonymous) {
    if (name == "aws:principalaccount" || name == "aws:userid") return "anonymous";
    if (name == "aws:principaltype") return "Anonymous";
    return std::nullopt;
  }
  const bool is_service = caller.kind == Caller::Kind::service;
  if (name == "aws:principalisawsservice") return is_service ? "true" : "false";
  if (name == "aws:viaawsservice") return "false";
  if (is_service) {
    return name.starts_with("aws:principalservicename") ? std::optional(caller.name) : std::nullopt;
  }
  // As at AWS, only a session says whether it has a second factor.
  if (name == "aws:multifactorauthpresent" && caller.is_session) return "false";
  const bool is_user = caller.kind == Caller::Kind::user;
  if (name == "aws:principalarn") return caller.arn();
  if (name == "aws:principalaccount") return std::string(kAccount);
  if (name == "aws:principaltype") return is_user ? "User" : "Account";
  if (name == "aws:userid") return is_user ? caller.name : std::string(kAccount);
  if (name == "aws:username" && is_user) return caller.name;
  return std::nullopt;
}

std::string_view region_of_arn(std::string_view arn) {
  for (int field = 0; field < 3; ++field) {
    if (!arn.contains(':')) return {};
    arn.remove_prefix(arn.find(':') + 1);
  }
  return arn.substr(0, arn.find(':'));
}

constexpr std::string_view kSecureTransport = "aws:securetransport";

Facts facts_of_connection(const api::HttpRequest& request) {
  Facts facts;
  facts.emplace(kSecureTransport, request.is_secure ? "true" : "false");
  facts.emplace(kSourceIp, source_ip(request));
  return facts;
}

}  // namespace

const ConditionKey* find_condition_key(std::string_view name) {
  const std::string lower = to_lower(name);
  for (const ConditionKey& key : kConditionKeys) {
    const bool is_match = key.name.ends_with('/')
                              ? lower.starts_with(key.name) && lower.size() > key.name.size()
                              : lower == key.name;
    if (is_match) return &key;
  }
  return is_key_of_other_service(lower) ? &kKeyOfOtherService : nullptr;
}

std::optional<std::string> value_of_key(std::string_view name, const Question& question) {
  // DynamoDB, SQS and SNS take a signature for any region, so the resource says where it is.
  if (name == kRequestedRegion && !region_of_arn(question.resource).empty()) {
    return std::string(region_of_arn(question.resource));
  }
  const Facts& facts =
      question.lazy_facts != nullptr ? question.lazy_facts->covering(name) : question.facts;
  const auto fact = facts.find(name);
  if (fact != facts.end()) return fact->second;
  if (name.ends_with(":resourceaccount")) return std::string(kAccount);
  return value_for_caller(name, question.caller);
}

void add_to_set(Facts& facts, std::string_view key, std::string_view member) {
  std::string& fact = facts[std::string(key)];
  fact += member;
  fact += '\0';
}

std::vector<std::string> members_of_set(std::string_view fact) {
  std::vector<std::string> members;
  for (std::size_t end = fact.find('\0'); end != fact.npos; end = fact.find('\0')) {
    members.emplace_back(fact.substr(0, end));
    fact.remove_prefix(end + 1);
  }
  return members;
}

std::string source_ip(const api::HttpRequest& request) {
  std::string host = request.peer.substr(0, request.peer.rfind(':'));
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  return host;
}

Facts facts_of_time(std::int64_t now_ms) {
  const std::int64_t seconds = now_ms / 1000;
  return {{"aws:currenttime", api::iso_date(seconds * 1000)},
          {"aws:epochtime", std::to_string(seconds)}};
}

Facts facts_of(const api::HttpRequest& request, std::int64_t now_ms) {
  Facts facts = facts_of_time(now_ms);
  facts.merge(facts_of(request));
  return facts;
}

Facts facts_of(const api::HttpRequest& request) {
  Facts facts = facts_of_connection(request);
  if (!request.tls_version.empty()) facts.emplace("s3:tlsversion", request.tls_version);
  if (const std::string* const page = request.headers.find("Referer")) {
    facts.emplace("aws:referer", *page);
  }
  if (const std::string* const agent = request.headers.find("User-Agent")) {
    facts.emplace("aws:useragent", *agent);
  }
  const std::string region = api::signed_region(request);
  facts.emplace(kRequestedRegion, region.empty() ? api::kDefaultRegion : std::string_view(region));
  return facts;
}

const Facts& LazyFacts::covering(std::string_view key) {
  if (key == kSecureTransport || key == kSourceIp) {
    if (facts_.empty()) facts_ = facts_of_connection(request_);
  } else if (make_all_) {
    facts_ = std::exchange(make_all_, nullptr)();
  }
  return facts_;
}

}  // namespace keelson::access

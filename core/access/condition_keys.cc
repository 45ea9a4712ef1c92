// Tested by tests/core/access/policy_test.cc.
#include "core/access/condition_keys.h"

#include "core/http/http.h"

namespace keelson::access {

namespace {

using KeyType = ConditionKey::Type;

constexpr KeyGroups kNoRequest = 0;

constexpr ConditionKey kConditionKeys[] = {
    {"aws:currenttime", keys::kGlobal, KeyType::time},
    {"aws:epochtime", keys::kGlobal, KeyType::time},
    {"aws:principalaccount", keys::kGlobal, KeyType::text, true, "000000000000|anonymous"},
    {"aws:principalarn", keys::kGlobal, KeyType::arn, true,
     "arn:aws:iam::000000000000:root|arn:aws:iam::000000000000:user/#"},
    {"aws:principalisawsservice", keys::kGlobal, KeyType::flag, false, "true|false"},
    {"aws:principaltype", keys::kGlobal, KeyType::text, false, "Account|User|Anonymous"},
    {"aws:resourceaccount", keys::kGlobal, KeyType::text, false, kAccount},
    {"aws:securetransport", keys::kGlobal, KeyType::flag, false, "true|false"},
    {kSourceIp, keys::kGlobal, KeyType::ip, true, "%|%:~|:~"},
    {"aws:userid", keys::kGlobal, KeyType::text, false, "#"},
    {"aws:username", keys::kGlobal, KeyType::text, false, "#"},
    {"aws:viaawsservice", keys::kGlobal, KeyType::flag, false, "true|false"},

    {"aws:principalservicename", keys::kSource, KeyType::text, true,
     "s3.amazonaws.com|sns.amazonaws.com"},
    {"aws:sourceaccount", keys::kSource, KeyType::text, true, kAccount},
    {"aws:sourcearn", keys::kSource, KeyType::arn, true,
     "arn:aws:s3:::%|arn:aws:sns:%:000000000000:#"},
    {"aws:sourceowner", keys::kSource, KeyType::text, true, kAccount},

    {"s3:delimiter", keys::kListing},
    {kObjectTag, keys::kObjectTags},
    {"s3:max-keys", keys::kListing, KeyType::number},
    {"s3:prefix", keys::kListing},
    {"s3:resourceaccount", keys::kS3, KeyType::text, false, kAccount},
    {"s3:tlsversion", keys::kS3, KeyType::number, false, "1.2|1.3"},
    {"s3:x-amz-acl", keys::kAcl, KeyType::text, false,
     "private|public-read|public-read-write|authenticated-read|aws-exec-read|bucket-owner-read|"
     "bucket-owner-full-control|log-delivery-write"},
    {"s3:x-amz-server-side-encryption", keys::kEncryption},
    {"sns:endpoint", keys::kSubscription, KeyType::arn, false, "arn:aws:sqs:%:000000000000:#"},
    {"sns:protocol", keys::kSubscription, KeyType::text, false, "%"},

    // Keelson has no organizations, private networks, second factors or tags on users.
    {"aws:calledvia", kNoRequest},
    {"aws:multifactorauthage", kNoRequest},
    {"aws:multifactorauthpresent", kNoRequest},
    {"aws:principalorgid", kNoRequest, KeyType::text, true},
    {"aws:principalorgpaths", kNoRequest, KeyType::text, true},
    {"aws:principaltag/", kNoRequest},
    {"aws:resourceorgid", kNoRequest},
    {"aws:sourceorgid", kNoRequest, KeyType::text, true},
    {"aws:sourceorgpaths", kNoRequest, KeyType::text, true},
    {"aws:sourcevpc", kNoRequest, KeyType::text, true},
    {"aws:sourcevpce", kNoRequest, KeyType::text, true},
    {"aws:vpcsourceip", kNoRequest},
};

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
    return name == "aws:principalservicename" ? std::optional(caller.name) : std::nullopt;
  }
  const bool is_user = caller.kind == Caller::Kind::user;
  if (name == "aws:principalarn") return caller.arn();
  if (name == "aws:principalaccount") return std::string(kAccount);
  if (name == "aws:principaltype") return is_user ? "User" : "Account";
  if (name == "aws:userid") return is_user ? caller.name : std::string(kAccount);
  if (name == "aws:username" && is_user) return caller.name;
  return std::nullopt;
}

}  // namespace

const ConditionKey* find_condition_key(std::string_view name) {
  const std::string lower = api::to_lower(name);
  for (const ConditionKey& key : kConditionKeys) {
    const bool is_match = key.name.ends_with('/')
                              ? lower.starts_with(key.name) && lower.size() > key.name.size()
                              : lower == key.name;
    if (is_match) return &key;
  }
  return nullptr;
}

std::optional<std::string> value_of_key(std::string_view name, const Question& question) {
  const auto fact = question.facts.find(name);
  if (fact != question.facts.end()) return fact->second;
  if (name.ends_with(":resourceaccount")) return std::string(kAccount);
  return value_for_caller(name, question.caller);
}

}  // namespace keelson::access

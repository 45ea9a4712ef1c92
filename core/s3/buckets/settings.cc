// Tested by tests/core/s3/settings_test.cc.
#include "core/s3/buckets/settings.h"

#include <algorithm>
#include <iterator>
#include <span>
#include <utility>

#include "core/aws/setting_rule.h"
#include "core/base/check.h"
#include "core/s3/access/bucket_policy.h"
#include "core/s3/buckets/buckets.h"
#include "core/s3/wire/api_table.h"
#include "core/s3/wire/xml.h"

namespace keelson::api::s3 {

namespace {

// Settings are kept in the bucket's record, which every request reads, so they must be small.
constexpr std::size_t kKeptBytesMax = 2048;

// --- the elements that S3 knows in each document, with the values that have no effect here ---

constexpr std::string_view kDisabled[] = {"Disabled"};
constexpr std::string_view kSuspended[] = {"Suspended"};
constexpr std::string_view kOwnerPays[] = {"BucketOwner"};
constexpr std::string_view kOwnDisks[] = {"AES256"};
// All objects have one owner, whatever the rule.
constexpr std::string_view kOwnerships[] = {"BucketOwnerEnforced", "BucketOwnerPreferred",
                                            "ObjectWriter"};

constexpr SettingRule kAbac[] = {{"Status", kDisabled}};
constexpr SettingRule kAccelerate[] = {{"Status", kSuspended}};
constexpr SettingRule kRequestPayment[] = {{"Payer", kOwnerPays}};
constexpr SettingRule kLogging[] = {{"LoggingEnabled"}};
constexpr SettingRule kOwnership[] = {{"Rule.ObjectOwnership", kOwnerships}};
constexpr std::string_view kOnOrOff[] = {"true", "false"};
constexpr SettingRule kPublicAccess[] = {{"BlockPublicAcls", kOnOrOff},
                                         {"IgnorePublicAcls", kOnOrOff},
                                         {"BlockPublicPolicy", kOnOrOff},
                                         {"RestrictPublicBuckets", kOnOrOff}};
// Whether data is encrypted at rest depends on the disks.
constexpr SettingRule kEncryption[] = {
    {"Rule.ApplyServerSideEncryptionByDefault.SSEAlgorithm", kOwnDisks},
    {"Rule.ApplyServerSideEncryptionByDefault.KMSMasterKeyID"},
    {"Rule.BucketKeyEnabled", kOnOrOff},
    {"Rule.BlockedEncryptionTypes.EncryptionType", kAnyValue}};

struct BucketSetting {
  std::string_view parameter;
  std::string_view root;                    // The root of its document; empty if there is none.
  ErrorType unset = {"", 200, ""};          // Answers a GET; no code: an empty document does.
  std::span<const SettingRule> rules = {};  // Empty: PUT is not supported.
  std::string_view required = {};           // The element that a PUT must have.
};

constexpr ErrorType kNoConfiguration{"NoSuchConfiguration", 404,
                                     "The specified configuration does not exist."};

constexpr BucketSetting kSettings[] = {
    {"abac", "AbacStatus", {"", 200, ""}, kAbac, "Status"},
    {"accelerate", "AccelerateConfiguration", {"", 200, ""}, kAccelerate, "Status"},
    {"analytics", "ListBucketAnalyticsConfigurationResult"},
    {"encryption",
     "ServerSideEncryptionConfiguration",
     {"ServerSideEncryptionConfigurationNotFoundError", 404,
      "The server side encryption configuration was not found"},
     kEncryption,
     "Rule"},
    {"intelligent-tiering", "ListBucketIntelligentTieringConfigurationsOutput"},
    {"inventory", "ListInventoryConfigurationsResult"},
    {"logging", "BucketLoggingStatus", {"", 200, ""}, kLogging},
    {"metrics", "ListMetricsConfigurationsResult"},
    {"ownershipControls",
     "OwnershipControls",
     {"OwnershipControlsNotFoundError", 404, "The bucket ownership controls were not found"},
     kOwnership,
     "Rule.ObjectOwnership"},
    {"publicAccessBlock",
     "PublicAccessBlockConfiguration",
     {"NoSuchPublicAccessBlockConfiguration", 404,
      "The public access block configuration was not found"},
     kPublicAccess},
    {"replication",
     "",
     {"ReplicationConfigurationNotFoundError", 404, "The replication configuration was not found"}},
    {"requestPayment", "RequestPaymentConfiguration", {"", 200, ""}, kRequestPayment, "Payer"},
    {"website",
     "",
     {"NoSuchWebsiteConfiguration", 404,
      "The specified bucket does not have a website configuration"}},
};

const BucketSetting& setting_of(const Request& request) {
  const auto found =
      std::find_if(std::begin(kSettings), std::end(kSettings), [&](const BucketSetting& setting) {
        return request.parameter(setting.parameter) != nullptr;
      });
  CHECK(found != std::end(kSettings));
  return *found;
}

// True for settings of which S3 keeps a list for each bucket, by id. Here the list is empty.
bool is_of_many(const BucketSetting& setting) {
  return setting.root.starts_with("List");
}

// --- kept settings ---

// Copies the elements that S3 knows into `kept`. `path` is prepended to the names of children.
Outcome<void> keep_known(const BucketSetting& setting, const XmlElement& element,
                         const std::string& path, XmlWriter& kept) {
  for (const XmlElement& child : element.children) {
    const std::string name = path + child.name;
    const std::string_view value = trim(child.text);
    switch (treat(setting.rules, name, value)) {
      case Treatment::accept:
        kept.add(child.name, value);
        continue;
      case Treatment::refuse:
        return not_supported("setting", name + (value.empty() ? "" : "=" + std::string(value)));
      case Treatment::ignore:
        break;
    }
    const bool is_known =
        std::any_of(setting.rules.begin(), setting.rules.end(),
                    [&](const SettingRule& rule) { return rule.name.starts_with(name + "."); });
    if (!is_known) continue;
    kept.begin(child.name);
    TRY(keep_known(setting, child, name + ".", kept));
    kept.end();
  }
  return {};
}

// `path` is written as SettingRule::name is.
bool has_element(const XmlElement& element, std::string_view path) {
  const std::size_t dot = std::min(path.find('.'), path.size());
  const XmlElement* const child = element.find(path.substr(0, dot));
  return child != nullptr && (dot == path.size() || has_element(*child, path.substr(dot + 1)));
}

}  // namespace

void keep_setting(std::string_view parameter, std::string document, BucketRecord& record) {
  std::erase_if(record.settings, [&](const auto& field) { return field.name == parameter; });
  if (!document.empty()) record.settings.push_back({std::string(parameter), std::move(document)});
}

const std::string* find_setting(const BucketRecord& record, std::string_view parameter) {
  for (const auto& [name, document] : record.settings) {
    if (name == parameter) return &document;
  }
  return nullptr;
}

namespace {

// Whether an element of the kept document has this text.
bool says(const BucketRecord& record, std::string_view setting, std::string_view element,
          std::string_view text) {
  const std::string* const kept = find_setting(record, setting);
  const auto root = kept == nullptr ? Result<XmlElement>(Error{}) : parse_xml(*kept);
  if (!root) return false;
  const XmlElement* const rule = (*root).find("Rule");
  return equal_without_case((rule == nullptr ? *root : *rule).get(element), text);
}

bool is_owner_enforced(const BucketRecord& record) {
  return says(record, "ownershipControls", "ObjectOwnership", "BucketOwnerEnforced");
}

// The answer to a GET if the setting was never put.
Answer answer_unset(const BucketSetting& setting, const Request& request) {
  if (!setting.unset.code.empty()) return Refusal{setting.unset};
  if (is_of_many(setting) && request.parameter("id") != nullptr) return Refusal{kNoConfiguration};
  XmlWriter xml(setting.root, kS3Namespace);
  if (is_of_many(setting)) xml.add("IsTruncated", "false");
  if (setting.parameter == "requestPayment") xml.add("Payer", "BucketOwner");
  if (setting.parameter == "abac") xml.add("Status", "Disabled");
  return xml_answer(xml);
}

}  // namespace

Answer Settings::get(const Call& call) {
  TRY(const FoundBucket found, context_.store.find_bucket(call.request.bucket, call.deadline()));
  const BucketSetting& setting = setting_of(call.request);
  const std::string* const kept = find_setting(found.record, setting.parameter);
  // The setting may have been stored by a node that had encrypted disks.
  const bool is_untrue =
      setting.parameter == "encryption" && !context_.options.is_encrypted_at_rest;
  if (kept == nullptr || is_untrue) return answer_unset(setting, call.request);
  return HttpResponse{.headers = {{"Content-Type", "application/xml"}}, .body = *kept};
}

Answer Settings::put(const Call& call) {
  const BucketSetting& setting = setting_of(call.request);
  CHECK(!setting.rules.empty());
  TRY(const XmlElement root, parse_body(call, setting.root));
  XmlWriter xml(setting.root, kS3Namespace);
  TRY(keep_known(setting, root, "", xml));
  const std::string document = xml.finish();
  const bool is_whole = setting.required.empty() || has_element(root, setting.required);
  if (!is_whole || document.size() > kKeptBytesMax) return Refusal{error::malformed_xml};
  const BucketChange change = [&](BucketRecord& record) -> Outcome<void> {
    keep_setting(setting.parameter, document, record);
    return check_public_acl(record, /*is_new=*/false);
  };
  TRY(change_bucket(context_, call, change));
  return HttpResponse{};
}

Answer Settings::remove(const Call& call) {
  const BucketSetting& setting = setting_of(call.request);
  if (is_of_many(setting)) {
    TRY(context_.store.find_bucket(call.request.bucket, call.deadline()));
    return Refusal{kNoConfiguration};
  }
  TRY(change_bucket(context_, call, [&](BucketRecord& record) -> Outcome<void> {
    keep_setting(setting.parameter, {}, record);
    return {};
  }));
  return HttpResponse{.status = 204};
}

Outcome<void> keep_ownership(const HttpHeaders& headers, BucketRecord& record) {
  const std::string* const ownership = headers.find("x-amz-object-ownership");
  if (ownership == nullptr) return {};
  if (std::find(std::begin(kOwnerships), std::end(kOwnerships), *ownership) ==
      std::end(kOwnerships)) {
    return Refusal{error::invalid_argument, "Invalid x-amz-object-ownership header: " + *ownership};
  }
  XmlWriter xml("OwnershipControls", kS3Namespace);
  xml.begin("Rule");
  xml.add("ObjectOwnership", *ownership);
  xml.end();
  keep_setting("ownershipControls", xml.finish(), record);
  return {};
}

bool has_access_block(const BucketRecord& record, std::string_view flag) {
  return says(record, "publicAccessBlock", flag, "true");
}

Outcome<void> check_acls_enabled(const BucketRecord& record) {
  if (is_owner_enforced(record)) return Refusal{error::acl_not_supported};
  return {};
}

bool heeds_public_acls(const BucketRecord& record) {
  return !is_owner_enforced(record) && !has_access_block(record, "IgnorePublicAcls");
}

Outcome<void> check_public_acl(const BucketRecord& record, bool is_new) {
  if (!record.has_public_acl()) return {};
  if (is_owner_enforced(record)) {
    return Refusal{is_new ? error::acl_not_supported : error::acl_with_ownership};
  }
  if (is_new && has_access_block(record, "BlockPublicAcls")) {
    return Refusal{error::access_denied,
                   "The bucket's public access block (BlockPublicAcls) forbids public ACLs."};
  }
  return {};
}

}  // namespace keelson::api::s3

// Tested by tests/core/s3/request_test.cc.
#include "core/s3/request.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <span>

#include "core/aws/setting_rule.h"
#include "core/base/check.h"
#include "core/s3/headers.h"
#include "core/s3/query.h"
#include "core/s3/resource_tags.h"
#include "core/s3/versions.h"

namespace keelson::api::s3 {

namespace {

using Operation = Operation;
using Names = std::span<const std::string_view>;

constexpr std::size_t kKeyBytesMax = 1024;

bool is_one_of(std::string_view text, Names list) {
  return std::find(list.begin(), list.end(), text) != list.end();
}

// Well-formed UTF-8 without overlong forms and surrogates.
bool is_utf8(std::string_view text) {
  for (std::size_t i = 0; i < text.size();) {
    const auto lead = static_cast<unsigned char>(text[i]);
    const std::size_t size = lead < 0x80   ? 1
                             : lead < 0xC2 ? 0
                             : lead < 0xE0 ? 2
                             : lead < 0xF0 ? 3
                             : lead < 0xF5 ? 4
                                           : 0;
    if (size == 0 || i + size > text.size()) return false;
    for (std::size_t j = 1; j < size; ++j) {
      if ((static_cast<unsigned char>(text[i + j]) & 0xC0) != 0x80) return false;
    }
    const auto second = size > 1 ? static_cast<unsigned char>(text[i + 1]) : 0x80;
    if ((lead == 0xE0 && second < 0xA0) || (lead == 0xED && second > 0x9F) ||
        (lead == 0xF0 && second < 0x90) || (lead == 0xF4 && second > 0x8F)) {
      return false;
    }
    i += size;
  }
  return true;
}

// The bucket that the host names, or nothing.
std::optional<std::string> bucket_of_host(std::string_view host,
                                          const std::vector<std::string>& domains) {
  if (domains.empty()) return std::nullopt;
  const std::string name = to_lower(host.substr(0, host.rfind(':')));
  for (const std::string& domain : domains) {
    const std::string suffix = "." + to_lower(domain);
    if (name.size() > suffix.size() && name.ends_with(suffix)) {
      return name.substr(0, name.size() - suffix.size());
    }
  }
  return std::nullopt;
}

// --- operations ---

enum class Level { service, bucket, object };

constexpr std::string_view kRead[] = {"versionId", "partNumber"};
constexpr std::string_view kVersion[] = {"versionId"};
constexpr std::string_view kUpload[] = {"uploadId"};

// The operation for a method, a level and, for some, a parameter.
struct Rule {
  std::string_view method;
  Level level;
  std::string_view parameter;
  Operation operation;
  Names further = {};           // Other kSelectors that the operation takes.
  std::string_view value = {};  // Of the parameter, where it matters.
};

// Those with a parameter come before those without.
constexpr Rule kRules[] = {
    {"GET", Level::service, "", Operation::list_buckets},

    {"GET", Level::bucket, "location", Operation::get_bucket_location},
    {"GET", Level::bucket, "abac", Operation::get_bucket_setting},
    {"GET", Level::bucket, "accelerate", Operation::get_bucket_setting},
    {"GET", Level::bucket, "analytics", Operation::get_bucket_setting},
    {"GET", Level::bucket, "cors", Operation::get_bucket_cors},
    {"GET", Level::bucket, "encryption", Operation::get_bucket_setting},
    {"GET", Level::bucket, "intelligent-tiering", Operation::get_bucket_setting},
    {"GET", Level::bucket, "inventory", Operation::get_bucket_setting},
    {"GET", Level::bucket, "lifecycle", Operation::get_bucket_lifecycle},
    {"GET", Level::bucket, "logging", Operation::get_bucket_setting},
    {"GET", Level::bucket, "metrics", Operation::get_bucket_setting},
    {"GET", Level::bucket, "notification", Operation::get_bucket_notification},
    {"GET", Level::bucket, "object-lock", Operation::get_object_lock_configuration},
    {"GET", Level::bucket, "ownershipControls", Operation::get_bucket_setting},
    {"GET", Level::bucket, "policy", Operation::get_bucket_policy},
    {"GET", Level::bucket, "policyStatus", Operation::get_bucket_policy_status},
    {"GET", Level::bucket, "publicAccessBlock", Operation::get_bucket_setting},
    {"GET", Level::bucket, "replication", Operation::get_bucket_setting},
    {"GET", Level::bucket, "requestPayment", Operation::get_bucket_setting},
    {"GET", Level::bucket, "versioning", Operation::get_bucket_versioning},
    {"GET", Level::bucket, "website", Operation::get_bucket_setting},
    {"GET", Level::bucket, "acl", Operation::get_bucket_acl},
    {"GET", Level::bucket, "tagging", Operation::get_bucket_tagging},
    {"GET", Level::bucket, "versions", Operation::list_object_versions},
    {"GET", Level::bucket, "uploads", Operation::list_multipart_uploads},
    {"GET", Level::bucket, "list-type", Operation::list_objects_v2, {}, "2"},
    {"GET", Level::bucket, "", Operation::list_objects},
    {"HEAD", Level::bucket, "", Operation::head_bucket},
    {"PUT", Level::bucket, "acl", Operation::put_bucket_acl},
    {"PUT", Level::bucket, "tagging", Operation::put_bucket_tagging},
    {"PUT", Level::bucket, "cors", Operation::put_bucket_cors},
    {"PUT", Level::bucket, "abac", Operation::put_bucket_setting},
    {"PUT", Level::bucket, "accelerate", Operation::put_bucket_setting},
    {"PUT", Level::bucket, "encryption", Operation::put_bucket_setting},
    {"PUT", Level::bucket, "lifecycle", Operation::put_bucket_lifecycle},
    {"PUT", Level::bucket, "logging", Operation::put_bucket_setting},
    {"PUT", Level::bucket, "notification", Operation::put_bucket_notification},
    {"PUT", Level::bucket, "object-lock", Operation::put_object_lock_configuration},
    {"PUT", Level::bucket, "ownershipControls", Operation::put_bucket_setting},
    {"PUT", Level::bucket, "policy", Operation::put_bucket_policy},
    {"PUT", Level::bucket, "publicAccessBlock", Operation::put_bucket_setting},
    {"PUT", Level::bucket, "requestPayment", Operation::put_bucket_setting},
    {"PUT", Level::bucket, "versioning", Operation::put_bucket_versioning},
    {"PUT", Level::bucket, "", Operation::create_bucket},
    {"POST", Level::bucket, "delete", Operation::delete_objects},
    {"POST", Level::bucket, "", Operation::post_object},
    {"DELETE", Level::bucket, "tagging", Operation::delete_bucket_tagging},
    {"DELETE", Level::bucket, "cors", Operation::delete_bucket_cors},
    {"DELETE", Level::bucket, "analytics", Operation::delete_bucket_setting},
    {"DELETE", Level::bucket, "encryption", Operation::delete_bucket_setting},
    {"DELETE", Level::bucket, "intelligent-tiering", Operation::delete_bucket_setting},
    {"DELETE", Level::bucket, "inventory", Operation::delete_bucket_setting},
    {"DELETE", Level::bucket, "lifecycle", Operation::delete_bucket_lifecycle},
    {"DELETE", Level::bucket, "metrics", Operation::delete_bucket_setting},
    {"DELETE", Level::bucket, "ownershipControls", Operation::delete_bucket_setting},
    {"DELETE", Level::bucket, "policy", Operation::delete_bucket_policy},
    {"DELETE", Level::bucket, "publicAccessBlock", Operation::delete_bucket_setting},
    {"DELETE", Level::bucket, "replication", Operation::delete_bucket_setting},
    {"DELETE", Level::bucket, "website", Operation::delete_bucket_setting},
    {"DELETE", Level::bucket, "", Operation::delete_bucket},
    {"OPTIONS", Level::bucket, "", Operation::preflight},

    {"GET", Level::object, "acl", Operation::get_object_acl, kVersion},
    {"GET", Level::object, "attributes", Operation::get_object_attributes, kVersion},
    {"GET", Level::object, "legal-hold", Operation::get_object_legal_hold, kVersion},
    {"GET", Level::object, "retention", Operation::get_object_retention, kVersion},
    {"GET", Level::object, "tagging", Operation::get_object_tagging, kVersion},
    {"GET", Level::object, "uploadId", Operation::list_parts},
    {"GET", Level::object, "", Operation::get_object, kRead},
    {"HEAD", Level::object, "", Operation::head_object, kRead},
    {"PUT", Level::object, "acl", Operation::put_object_acl, kVersion},
    {"PUT", Level::object, "legal-hold", Operation::put_object_legal_hold, kVersion},
    {"PUT", Level::object, "retention", Operation::put_object_retention, kVersion},
    {"PUT", Level::object, "tagging", Operation::put_object_tagging, kVersion},
    {"PUT", Level::object, "partNumber", Operation::upload_part, kUpload},
    {"PUT", Level::object, "", Operation::put_object},
    {"POST", Level::object, "uploads", Operation::create_multipart_upload},
    {"POST", Level::object, "uploadId", Operation::complete_multipart_upload},
    {"DELETE", Level::object, "tagging", Operation::delete_object_tagging, kVersion},
    {"DELETE", Level::object, "uploadId", Operation::abort_multipart_upload},
    {"DELETE", Level::object, "", Operation::delete_object, kVersion},
    {"OPTIONS", Level::object, "", Operation::preflight},
};

// The parameters that select an operation of S3, or the version or part it works on. If a request
// has one that its operation does not take, it is refused, whatever the method and level.
constexpr SettingRule kSelectors[] = {
    {"abac"},          {"accelerate"},
    {"acl"},           {"analytics"},
    {"attributes"},    {"cors"},
    {"delete"},        {"encryption"},
    {"inventory"},     {"intelligent-tiering"},
    {"legal-hold"},    {"lifecycle"},
    {"location"},      {"logging"},
    {"metadataTable"}, {"metadataConfiguration"},
    {"metrics"},       {"metadataInventoryTable"},
    {"notification"},  {"metadataJournalTable"},
    {"object-lock"},   {"ownershipControls"},
    {"partNumber"},    {"policy"},
    {"policyStatus"},  {"publicAccessBlock"},
    {"renameObject"},  {"replication"},
    {"restore"},       {"requestPayment"},
    {"retention"},     {"select"},
    {"tagging"},       {"torrent"},
    {"uploadId"},      {"uploads"},
    {"versionId"},     {"versioning"},
    {"versions"},      {"website"},
};
// These select an operation on buckets only. Pages ask for objects with their own ?session=...
constexpr std::string_view kFirstList[] = {"1"};
constexpr SettingRule kBucketSelectors[] = {{"list-type", kFirstList}, {"session"}};

// Most requests have no parameters, and only these few rules can match them.
constexpr auto kPlainRules = [] {
  constexpr auto is_plain = [](const Rule& rule) { return rule.parameter.empty(); };
  std::array<Rule, std::ranges::count_if(kRules, is_plain)> plain{};
  std::ranges::copy_if(kRules, plain.begin(), is_plain);
  return plain;
}();

// The rule, or nullptr if the method is none for the resource. A resource that takes the method
// with parameters only refuses it without.
const Rule* find_rule(std::string_view method, const Request& request) {
  const Level level = request.bucket.empty() ? Level::service
                      : request.key.empty()  ? Level::bucket
                                             : Level::object;
  const auto rules = request.parameters.empty() ? std::span<const Rule>(kPlainRules) : kRules;
  for (const Rule& rule : rules) {
    if (rule.level != level || rule.method != method) continue;
    if (rule.parameter.empty()) return &rule;
    const std::string* const given = request.parameter(rule.parameter);
    if (given != nullptr && (rule.value.empty() || *given == rule.value)) return &rule;
  }
  return nullptr;
}

Operation with_source(Operation operation, const HttpHeaders& headers) {
  if (headers.find("x-amz-copy-source") == nullptr) return operation;
  if (operation == Operation::put_object) return Operation::copy_object;
  if (operation == Operation::upload_part) return Operation::upload_part_copy;
  return operation;
}

// --- parameters ---

// True if the name is almost that of a parameter with a meaning. S3 ignores such a name. Here a
// write is refused, so that "DELETE key?Tagging" does not delete the object.
bool is_misspelt(std::string_view name) {
  const auto is_alike = [&](const SettingRule& rule) {
    return equal_without_case(rule.name, name);
  };
  const bool is_header = to_lower(name).starts_with("x-amz-");
  return is_header || std::any_of(std::begin(kSelectors), std::end(kSelectors), is_alike);
}

// The refusal of a method that the resource does not have. It names the parameter that selects an
// unsupported operation, if there is one.
Refusal not_allowed(const std::vector<QueryParameter>& parameters) {
  for (const QueryParameter& parameter : parameters) {
    if (treat(kSelectors, parameter.name, parameter.value) == Treatment::refuse) {
      return not_supported("parameter", parameter.name);
    }
  }
  return {error::method_not_allowed};
}

}  // namespace

const std::string* Request::parameter(std::string_view name) const {
  for (const QueryParameter& parameter : parameters) {
    if (parameter.name == name) return &parameter.value;
  }
  return nullptr;
}

std::string_view Request::get(std::string_view name) const {
  const std::string* const found = parameter(name);
  return found == nullptr ? std::string_view() : *found;
}

Outcome<void> check_key(std::string_view key) {
  if (key.size() > kKeyBytesMax) return Refusal{error::key_too_long};
  if (!is_utf8(key) || key.find('\0') != std::string_view::npos) {
    return Refusal{error::invalid_uri, "The key is not UTF-8."};
  }
  return {};
}

Outcome<Request> parse_resource(const HttpRequest& http, const std::vector<std::string>& domains) {
  Request request;
  const auto path = http.path();
  if (!path || !path->starts_with('/')) return Refusal{error::invalid_uri};
  const std::string_view resource = std::string_view(*path).substr(1);
  if (auto bucket = bucket_of_host(http.headers.get("Host"), domains)) {
    request.bucket = *std::move(bucket);
    request.key = resource;
    return request;
  }
  const std::size_t slash = std::min(resource.find('/'), resource.size());
  request.bucket = resource.substr(0, slash);
  request.key = resource.substr(std::min(slash + 1, resource.size()));
  if (request.bucket.empty() && !request.key.empty()) {
    return Refusal{error::invalid_bucket_name};
  }
  return request;
}

namespace {

// A request of S3 Control: its bucket is in an ARN.
Outcome<Request> parse_tagging(const std::string& method, std::string_view arn,
                               std::vector<QueryParameter> parameters) {
  TRY(std::string bucket, bucket_of_arn(arn));
  Request request{.bucket = std::move(bucket), .key = {}, .parameters = std::move(parameters)};
  if (method == "GET") {
    request.operation = Operation::list_tags_for_resource;
  } else if (method == "POST") {
    request.operation = Operation::tag_resource;
  } else if (method == "DELETE") {
    request.operation = Operation::untag_resource;
  } else {
    return Refusal{error::method_not_allowed};
  }
  return request;
}

bool is_of_control(Operation operation) {
  return operation == Operation::list_tags_for_resource || operation == Operation::tag_resource ||
         operation == Operation::untag_resource;
}

}  // namespace

Outcome<Request> parse_s3_request(const HttpRequest& http, std::vector<QueryParameter> parameters,
                                  const std::vector<std::string>& domains) {
  if (const auto arn = tagged_resource(http)) {
    return parse_tagging(http.method, *arn, std::move(parameters));
  }
  TRY(Request&& request, parse_resource(http, domains));
  request.parameters = std::move(parameters);
  TRY(check_key(request.key));
  const Rule* const rule = find_rule(http.method, request);
  if (rule == nullptr) return not_allowed(request.parameters);
  request.operation = with_source(rule->operation, http.headers);
  return std::move(request);
}

namespace {

Outcome<void> check_parameters(std::string_view method, const Request& request) {
  const Rule* const rule = find_rule(method, request);
  CHECK(rule != nullptr);
  for (const auto& [name, value, has_value] : request.parameters) {
    const bool is_taken =
        name == rule->parameter || is_one_of(name, rule->further) || is_of_signature(name);
    if (name == "versionId" && is_taken && !VersionId::parse(value)) {
      return Refusal{error::invalid_argument, "Invalid version id specified"};
    }
    if (is_taken) continue;
    const bool is_refused =
        treat(kSelectors, name, value) == Treatment::refuse ||
        (request.key.empty() && treat(kBucketSelectors, name, value) == Treatment::refuse) ||
        (is_write(request.operation) && is_misspelt(name));
    if (is_refused) return not_supported("parameter", name);
  }
  return {};
}

}  // namespace

Outcome<void> check_supported(const HttpRequest& http, const Request& request) {
  if (is_of_control(request.operation)) return {};
  TRY(check_parameters(http.method, request));
  return check_headers(http.headers, request.operation);
}

bool is_write(Operation operation) {
  switch (operation) {
    case Operation::list_buckets:
    case Operation::head_bucket:
    case Operation::get_bucket_location:
    case Operation::get_bucket_setting:
    case Operation::get_bucket_policy:
    case Operation::get_bucket_policy_status:
    case Operation::get_bucket_acl:
    case Operation::get_bucket_tagging:
    case Operation::list_tags_for_resource:
    case Operation::get_bucket_versioning:
    case Operation::get_bucket_lifecycle:
    case Operation::get_bucket_notification:
    case Operation::get_object_lock_configuration:
    case Operation::get_object_retention:
    case Operation::get_object_legal_hold:
    case Operation::get_bucket_cors:
    case Operation::preflight:
    case Operation::list_objects:
    case Operation::list_objects_v2:
    case Operation::list_object_versions:
    case Operation::get_object:
    case Operation::head_object:
    case Operation::get_object_acl:
    case Operation::get_object_attributes:
    case Operation::get_object_tagging:
    case Operation::list_parts:
    case Operation::list_multipart_uploads: return false;
    default: return true;
  }
}

bool has_checksum_of_body(Operation operation) {
  switch (operation) {
    case Operation::copy_object:
    case Operation::upload_part_copy:
    case Operation::create_multipart_upload:
    case Operation::complete_multipart_upload:
    case Operation::abort_multipart_upload:
    case Operation::delete_object:
    case Operation::delete_object_tagging:
    case Operation::delete_bucket:
    case Operation::delete_bucket_cors:
    case Operation::delete_bucket_policy:
    case Operation::delete_bucket_lifecycle:
    case Operation::delete_bucket_setting:
    case Operation::delete_bucket_tagging:
    case Operation::untag_resource:
      return false;
    default: return is_write(operation);
  }
}

bool has_object_body(Operation operation) {
  return operation == Operation::put_object || operation == Operation::upload_part;
}

std::optional<std::uint64_t> parse_count(std::string_view text) {
  std::uint64_t value = 0;
  if (text.empty()) return std::nullopt;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return value;
}

}  // namespace keelson::api::s3

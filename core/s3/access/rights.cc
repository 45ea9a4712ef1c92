// Tested by tests/core/s3/rights_test.cc.
#include "core/s3/access/rights.h"

#include <algorithm>
#include <iterator>
#include <span>

#include "core/http/xml.h"

namespace keelson::api::s3 {

namespace {

// What an operation needs, without "s3:".
struct OperationRight {
  Operation operation;
  std::string_view action;
  // For a request that names a version. Empty: the same.
  std::string_view action_for_version = {};
};

constexpr OperationRight kOperationRights[] = {
    {Operation::list_buckets, "ListAllMyBuckets"},
    {Operation::create_bucket, "CreateBucket"},
    {Operation::head_bucket, "ListBucket"},
    {Operation::delete_bucket, "DeleteBucket"},
    {Operation::get_bucket_location, "GetBucketLocation"},
    {Operation::get_bucket_acl, "GetBucketAcl"},
    {Operation::put_bucket_acl, "PutBucketAcl"},
    {Operation::get_bucket_tagging, "GetBucketTagging"},
    {Operation::put_bucket_tagging, "PutBucketTagging"},
    {Operation::delete_bucket_tagging, "PutBucketTagging"},
    {Operation::list_tags_for_resource, "ListTagsForResource"},
    {Operation::tag_resource, "TagResource"},
    {Operation::untag_resource, "UntagResource"},
    {Operation::get_bucket_cors, "GetBucketCORS"},
    {Operation::put_bucket_cors, "PutBucketCORS"},
    {Operation::delete_bucket_cors, "PutBucketCORS"},
    {Operation::list_objects, "ListBucket"},
    {Operation::list_objects_v2, "ListBucket"},
    {Operation::list_object_versions, "ListBucketVersions"},
    {Operation::put_object, "PutObject"},
    {Operation::post_object, "PutObject"},
    {Operation::copy_object, "PutObject"},
    {Operation::get_object, "GetObject", "GetObjectVersion"},
    {Operation::head_object, "GetObject", "GetObjectVersion"},
    {Operation::delete_object, "DeleteObject", "DeleteObjectVersion"},
    {Operation::get_object_acl, "GetObjectAcl", "GetObjectVersionAcl"},
    {Operation::put_object_acl, "PutObjectAcl", "PutObjectVersionAcl"},
    {Operation::get_object_attributes, "GetObjectAttributes", "GetObjectVersionAttributes"},
    {Operation::get_object_tagging, "GetObjectTagging", "GetObjectVersionTagging"},
    {Operation::put_object_tagging, "PutObjectTagging", "PutObjectVersionTagging"},
    {Operation::delete_object_tagging, "DeleteObjectTagging", "DeleteObjectVersionTagging"},
    {Operation::create_multipart_upload, "PutObject"},
    {Operation::upload_part, "PutObject"},
    {Operation::upload_part_copy, "PutObject"},
    {Operation::complete_multipart_upload, "PutObject"},
    {Operation::abort_multipart_upload, "AbortMultipartUpload"},
    {Operation::list_parts, "ListMultipartUploadParts"},
    {Operation::list_multipart_uploads, "ListBucketMultipartUploads"},
};

// The subject of the Get and Put rights to what a parameter selects.
struct SubjectName {
  std::string_view parameter;
  std::string_view subject;
};
constexpr SubjectName kSubjects[] = {
    {"abac", "BucketAbac"},
    {"accelerate", "AccelerateConfiguration"},
    {"analytics", "AnalyticsConfiguration"},
    {"encryption", "EncryptionConfiguration"},
    {"intelligent-tiering", "IntelligentTieringConfiguration"},
    {"inventory", "InventoryConfiguration"},
    {"legal-hold", "ObjectLegalHold"},
    {"lifecycle", "LifecycleConfiguration"},
    {"logging", "BucketLogging"},
    {"metrics", "MetricsConfiguration"},
    {"notification", "BucketNotification"},
    {"object-lock", "BucketObjectLockConfiguration"},
    {"ownershipControls", "BucketOwnershipControls"},
    {"policy", "BucketPolicy"},
    {"policyStatus", "BucketPolicyStatus"},
    {"publicAccessBlock", "BucketPublicAccessBlock"},
    {"replication", "ReplicationConfiguration"},
    {"requestPayment", "BucketRequestPayment"},
    {"retention", "ObjectRetention"},
    {"versioning", "BucketVersioning"},
    {"website", "BucketWebsite"},
};

constexpr Operation kNewBucket[] = {Operation::create_bucket};
constexpr Operation kCreations[] = {Operation::put_object, Operation::copy_object,
                                    Operation::create_multipart_upload};
constexpr Operation kReplacing[] = {Operation::put_object, Operation::copy_object,
                                    Operation::complete_multipart_upload};
constexpr Operation kDeleting[] = {Operation::delete_object};
constexpr Operation kBypassing[] = {Operation::delete_object, Operation::put_object_retention};
constexpr std::string_view kBypass = "x-amz-bypass-governance-retention";

// A header that makes some operations need a further permission.
struct HeaderRight {
  std::string_view header;
  std::span<const Operation> operations;
  std::string_view action;
  std::string_view free_value = {};  // This value, like an empty one, needs nothing.
};
constexpr HeaderRight kHeaderRights[] = {
    {"x-amz-acl", kNewBucket, "PutBucketAcl", "private"},
    {"x-amz-object-ownership", kNewBucket, "PutBucketOwnershipControls"},
    {"x-amz-bucket-object-lock-enabled", kNewBucket, "PutBucketObjectLockConfiguration", "false"},
    {"x-amz-bucket-object-lock-enabled", kNewBucket, "PutBucketVersioning", "false"},
    {"x-amz-acl", kCreations, "PutObjectAcl"},
    {"x-amz-tagging", kCreations, "PutObjectTagging"},
    {"x-amz-object-lock-mode", kCreations, "PutObjectRetention"},
    {"x-amz-object-lock-retain-until-date", kCreations, "PutObjectRetention"},
    {"x-amz-object-lock-legal-hold", kCreations, "PutObjectLegalHold"},
    {kBypass, kBypassing, "BypassGovernanceRetention", "false"},
    // The answer tells whether the object has this ETag.
    {"If-Match", kReplacing, "GetObject"},
    {"If-Match", kDeleting, "GetObject", "*"},
};

// An operation that no table has needs every right.
std::string setting_action(std::string_view method, const Request& request) {
  const auto named = std::find_if(
      std::begin(kSubjects), std::end(kSubjects),
      [&](const SubjectName& setting) { return request.parameter(setting.parameter) != nullptr; });
  if (named == std::end(kSubjects)) return "*";
  // Only these two have a right of their own for their removal.
  const bool has_own = named->parameter == "policy" || named->parameter == "website";
  const std::string_view verb = method == "GET"                 ? "Get"
                                : method == "DELETE" && has_own ? "Delete"
                                                                : "Put";
  return std::string(verb) + std::string(named->subject);
}

}  // namespace

std::string Right::arn() const {
  constexpr std::string_view kPrefix = "arn:aws:s3:::";
  std::string arn;
  arn.reserve(kPrefix.size() + bucket.size() + key.size() + 2);
  arn.append(kPrefix).append(bucket.empty() ? std::string_view("*") : bucket);
  if (!key.empty()) arn.append("/").append(key);
  return arn;
}

std::vector<Right> rights_of(const HttpRequest& http, const Request& request) {
  const Operation operation = request.operation;
  if (operation == Operation::preflight || operation == Operation::delete_objects) return {};
  std::vector<Right> rights;
  const auto need = [&](std::string_view action) {
    Right right{"s3:" + std::string(action), request.bucket, request.key};
    if (std::find(rights.begin(), rights.end(), right) == rights.end()) {
      rights.push_back(std::move(right));
    }
  };
  const auto rule =
      std::find_if(std::begin(kOperationRights), std::end(kOperationRights),
                   [&](const OperationRight& known) { return known.operation == operation; });
  if (rule == std::end(kOperationRights)) {
    need(setting_action(http.method, request));
  } else {
    const bool names_version =
        request.parameter("versionId") != nullptr && !rule->action_for_version.empty();
    // Attributes tell as much of an object as HEAD does.
    if (operation == Operation::get_object_attributes) {
      need(names_version ? "GetObjectVersion" : "GetObject");
    }
    need(names_version ? rule->action_for_version : rule->action);
  }
  if (!is_write(operation)) return rights;
  for (const HeaderRight& header : kHeaderRights) {
    const std::string_view value = http.headers.get(header.header);
    if (value.empty() || std::ranges::count(header.operations, operation) == 0) continue;
    if (!equal_without_case(value, header.free_value)) need(header.action);
  }
  return rights;
}

std::vector<Right> rights_of_body(const Request& request, BytesView body) {
  if (request.operation != Operation::create_bucket || body.empty()) return {};
  // The operation refuses a malformed body. Empty Tags count, because they replace existing ones.
  const auto configuration = parse_xml(body);
  if (!configuration || configuration->find("Tags") == nullptr) return {};
  return {{"s3:TagResource", request.bucket}};
}

std::vector<Right> rights_to_delete(const HttpRequest& http, std::string_view bucket,
                                    std::string_view key, bool names_version) {
  std::vector<Right> rights = {{names_version ? "s3:DeleteObjectVersion" : "s3:DeleteObject",
                                std::string(bucket), std::string(key)}};
  if (equal_without_case(http.headers.get(kBypass), "true")) {
    rights.push_back({"s3:BypassGovernanceRetention", std::string(bucket), std::string(key)});
  }
  return rights;
}

}  // namespace keelson::api::s3

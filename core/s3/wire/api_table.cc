// Tested by tests/core/s3/api_table_test.cc.
#include "core/s3/wire/api_table.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <span>
#include <utility>

#include "core/access/caller.h"
#include "core/base/check.h"
#include "core/base/text.h"
#include "core/http/date.h"

namespace keelson::api::s3 {

namespace {

constexpr ResourceLevel kOnService = ResourceLevel::service;
constexpr ResourceLevel kOnBucket = ResourceLevel::bucket;
constexpr ResourceLevel kOnObject = ResourceLevel::object;

constexpr HeaderGroups kAclHeaders = 1U << 0U;
constexpr HeaderGroups kAttributeHeaders = 1U << 1U;
constexpr HeaderGroups kBypassHeader = 1U << 2U;
constexpr HeaderGroups kCopyDirectives = 1U << 3U;
constexpr HeaderGroups kCopyRange = 1U << 4U;
constexpr HeaderGroups kCopySource = 1U << 5U;
constexpr HeaderGroups kCustomerKey = 1U << 6U;
constexpr HeaderGroups kDeleteConditions = 1U << 7U;
constexpr HeaderGroups kDownloadHeaders = 1U << 8U;
constexpr HeaderGroups kEtagConditions = 1U << 9U;
constexpr HeaderGroups kLifecycleHeader = 1U << 10U;
constexpr HeaderGroups kMfaHeader = 1U << 11U;
constexpr HeaderGroups kNewBucketHeaders = 1U << 12U;
constexpr HeaderGroups kObjectProperties = 1U << 13U;
constexpr HeaderGroups kObjectSize = 1U << 14U;
constexpr HeaderGroups kNewObject = kObjectProperties | kAclHeaders | kCustomerKey;
constexpr HeaderGroups kNoOperation = 0;

// A copy differs from the upload before it only by the header x-amz-copy-source.
constexpr OperationRow kOperationRows[] = {
    {"ListBuckets", "GET", kOnService, "", Operation::list_buckets,
     "bucket-region continuation-token max-buckets prefix"},

    {"GetBucketAbac", "GET", kOnBucket, "abac", Operation::get_bucket_setting},
    {"GetBucketAccelerateConfiguration", "GET", kOnBucket, "accelerate",
     Operation::get_bucket_setting},
    {"GetBucketAcl", "GET", kOnBucket, "acl", Operation::get_bucket_acl},
    {"GetBucketAnalyticsConfiguration", "GET", kOnBucket, "analytics",
     Operation::get_bucket_setting, "id continuation-token"},
    {"GetBucketCors", "GET", kOnBucket, "cors", Operation::get_bucket_cors},
    {"GetBucketEncryption", "GET", kOnBucket, "encryption", Operation::get_bucket_setting},
    {"GetBucketIntelligentTieringConfiguration", "GET", kOnBucket, "intelligent-tiering",
     Operation::get_bucket_setting, "id continuation-token"},
    {"GetBucketInventoryConfiguration", "GET", kOnBucket, "inventory",
     Operation::get_bucket_setting, "id continuation-token"},
    {"GetBucketLifecycle", "GET", kOnBucket, "lifecycle", Operation::get_bucket_lifecycle},
    {"GetBucketLocation", "GET", kOnBucket, "location", Operation::get_bucket_location},
    {"GetBucketLogging", "GET", kOnBucket, "logging", Operation::get_bucket_setting},
    {"GetBucketMetadataConfiguration", "GET", kOnBucket, "metadataConfiguration"},
    {"GetBucketMetadataTableConfiguration", "GET", kOnBucket, "metadataTable"},
    {"GetBucketMetricsConfiguration", "GET", kOnBucket, "metrics", Operation::get_bucket_setting,
     "id continuation-token"},
    {"GetBucketNotification", "GET", kOnBucket, "notification", Operation::get_bucket_notification},
    {"GetBucketOwnershipControls", "GET", kOnBucket, "ownershipControls",
     Operation::get_bucket_setting},
    {"GetBucketPolicy", "GET", kOnBucket, "policy", Operation::get_bucket_policy},
    {"GetBucketPolicyStatus", "GET", kOnBucket, "policyStatus",
     Operation::get_bucket_policy_status},
    {"GetBucketReplication", "GET", kOnBucket, "replication", Operation::get_bucket_setting},
    {"GetBucketRequestPayment", "GET", kOnBucket, "requestPayment", Operation::get_bucket_setting},
    {"GetBucketTagging", "GET", kOnBucket, "tagging", Operation::get_bucket_tagging},
    {"GetBucketVersioning", "GET", kOnBucket, "versioning", Operation::get_bucket_versioning},
    {"GetBucketWebsite", "GET", kOnBucket, "website", Operation::get_bucket_setting},
    {"GetPublicAccessBlock", "GET", kOnBucket, "publicAccessBlock", Operation::get_bucket_setting},
    {"GetObjectLockConfiguration", "GET", kOnBucket, "object-lock",
     Operation::get_object_lock_configuration},
    {"CreateSession", "GET", kOnBucket, "session"},
    {"ListObjectVersions", "GET", kOnBucket, "versions", Operation::list_object_versions,
     "delimiter encoding-type prefix key-marker max-keys version-id-marker"},
    {"ListMultipartUploads", "GET", kOnBucket, "uploads", Operation::list_multipart_uploads,
     "delimiter encoding-type prefix key-marker max-uploads upload-id-marker"},
    {"ListObjectsV2", "GET", kOnBucket, "list-type", Operation::list_objects_v2,
     "delimiter encoding-type prefix continuation-token fetch-owner max-keys start-after"},
    {"ListObjects", "GET", kOnBucket, "", Operation::list_objects,
     "delimiter encoding-type prefix marker max-keys"},
    {"HeadBucket", "HEAD", kOnBucket, "", Operation::head_bucket},
    {"PutBucketAbac", "PUT", kOnBucket, "abac", Operation::put_bucket_setting},
    {"PutBucketAccelerateConfiguration", "PUT", kOnBucket, "accelerate",
     Operation::put_bucket_setting},
    {"PutBucketAcl", "PUT", kOnBucket, "acl", Operation::put_bucket_acl, "", kAclHeaders},
    {"PutBucketAnalyticsConfiguration", "PUT", kOnBucket, "analytics"},
    {"PutBucketCors", "PUT", kOnBucket, "cors", Operation::put_bucket_cors},
    {"PutBucketEncryption", "PUT", kOnBucket, "encryption", Operation::put_bucket_setting},
    {"PutBucketIntelligentTieringConfiguration", "PUT", kOnBucket, "intelligent-tiering"},
    {"PutBucketInventoryConfiguration", "PUT", kOnBucket, "inventory"},
    {"PutBucketLifecycle", "PUT", kOnBucket, "lifecycle", Operation::put_bucket_lifecycle, "",
     kLifecycleHeader},
    {"PutBucketLogging", "PUT", kOnBucket, "logging", Operation::put_bucket_setting},
    {"PutBucketMetricsConfiguration", "PUT", kOnBucket, "metrics"},
    {"PutBucketNotification", "PUT", kOnBucket, "notification", Operation::put_bucket_notification},
    {"PutBucketOwnershipControls", "PUT", kOnBucket, "ownershipControls",
     Operation::put_bucket_setting},
    {"PutBucketPolicy", "PUT", kOnBucket, "policy", Operation::put_bucket_policy},
    {"PutBucketReplication", "PUT", kOnBucket, "replication"},
    {"PutBucketRequestPayment", "PUT", kOnBucket, "requestPayment", Operation::put_bucket_setting},
    {"PutBucketTagging", "PUT", kOnBucket, "tagging", Operation::put_bucket_tagging},
    {"PutBucketVersioning", "PUT", kOnBucket, "versioning", Operation::put_bucket_versioning, "",
     kMfaHeader},
    {"PutBucketWebsite", "PUT", kOnBucket, "website"},
    {"PutPublicAccessBlock", "PUT", kOnBucket, "publicAccessBlock", Operation::put_bucket_setting},
    {"PutObjectLockConfiguration", "PUT", kOnBucket, "object-lock",
     Operation::put_object_lock_configuration},
    {"UpdateBucketMetadataAnnotationTableConfiguration", "PUT", kOnBucket,
     "metadataAnnotationTable"},
    {"UpdateBucketMetadataInventoryTableConfiguration", "PUT", kOnBucket, "metadataInventoryTable"},
    {"UpdateBucketMetadataJournalTableConfiguration", "PUT", kOnBucket, "metadataJournalTable"},
    {"CreateBucket", "PUT", kOnBucket, "", Operation::create_bucket, "",
     kAclHeaders | kNewBucketHeaders},
    {"CreateBucketMetadataConfiguration", "POST", kOnBucket, "metadataConfiguration"},
    {"CreateBucketMetadataTableConfiguration", "POST", kOnBucket, "metadataTable"},
    {"DeleteObjects", "POST", kOnBucket, "delete", Operation::delete_objects, "",
     kMfaHeader | kBypassHeader},
    {"PostObject", "POST", kOnBucket, "", Operation::post_object, "", kCustomerKey},
    {"DeleteBucketAnalyticsConfiguration", "DELETE", kOnBucket, "analytics",
     Operation::delete_bucket_setting, "id"},
    {"DeleteBucketCors", "DELETE", kOnBucket, "cors", Operation::delete_bucket_cors},
    {"DeleteBucketEncryption", "DELETE", kOnBucket, "encryption", Operation::delete_bucket_setting},
    {"DeleteBucketIntelligentTieringConfiguration", "DELETE", kOnBucket, "intelligent-tiering",
     Operation::delete_bucket_setting, "id"},
    {"DeleteBucketInventoryConfiguration", "DELETE", kOnBucket, "inventory",
     Operation::delete_bucket_setting, "id"},
    {"DeleteBucketLifecycle", "DELETE", kOnBucket, "lifecycle", Operation::delete_bucket_lifecycle},
    {"DeleteBucketMetadataConfiguration", "DELETE", kOnBucket, "metadataConfiguration"},
    {"DeleteBucketMetadataTableConfiguration", "DELETE", kOnBucket, "metadataTable"},
    {"DeleteBucketMetricsConfiguration", "DELETE", kOnBucket, "metrics",
     Operation::delete_bucket_setting, "id"},
    {"DeleteBucketOwnershipControls", "DELETE", kOnBucket, "ownershipControls",
     Operation::delete_bucket_setting},
    {"DeleteBucketPolicy", "DELETE", kOnBucket, "policy", Operation::delete_bucket_policy},
    {"DeleteBucketReplication", "DELETE", kOnBucket, "replication",
     Operation::delete_bucket_setting},
    {"DeleteBucketTagging", "DELETE", kOnBucket, "tagging", Operation::delete_bucket_tagging},
    {"DeleteBucketWebsite", "DELETE", kOnBucket, "website", Operation::delete_bucket_setting},
    {"DeletePublicAccessBlock", "DELETE", kOnBucket, "publicAccessBlock",
     Operation::delete_bucket_setting},
    {"DeleteBucket", "DELETE", kOnBucket, "", Operation::delete_bucket},
    {"Preflight", "OPTIONS", kOnBucket, "", Operation::preflight},

    {"GetObjectAcl", "GET", kOnObject, "acl", Operation::get_object_acl, "versionId"},
    {"GetObjectLegalHold", "GET", kOnObject, "legal-hold", Operation::get_object_legal_hold,
     "versionId"},
    {"GetObjectRetention", "GET", kOnObject, "retention", Operation::get_object_retention,
     "versionId"},
    {"GetObjectTagging", "GET", kOnObject, "tagging", Operation::get_object_tagging, "versionId"},
    {"GetObjectAttributes", "GET", kOnObject, "attributes", Operation::get_object_attributes,
     "versionId", kCustomerKey | kAttributeHeaders},
    {"GetObjectAnnotation", "GET", kOnObject, "annotation"},
    {"GetObjectTorrent", "GET", kOnObject, "torrent"},
    {"ListParts", "GET", kOnObject, "uploadId", Operation::list_parts,
     "max-parts part-number-marker", kCustomerKey},
    {"GetObject", "GET", kOnObject, "", Operation::get_object, "partNumber versionId",
     kDownloadHeaders | kEtagConditions | kCustomerKey},
    {"HeadObject", "HEAD", kOnObject, "", Operation::head_object, "partNumber versionId",
     kDownloadHeaders | kEtagConditions | kCustomerKey},
    {"PutObjectAcl", "PUT", kOnObject, "acl", Operation::put_object_acl, "versionId", kAclHeaders},
    {"PutObjectLegalHold", "PUT", kOnObject, "legal-hold", Operation::put_object_legal_hold,
     "versionId"},
    {"PutObjectRetention", "PUT", kOnObject, "retention", Operation::put_object_retention,
     "versionId", kBypassHeader},
    {"PutObjectTagging", "PUT", kOnObject, "tagging", Operation::put_object_tagging, "versionId"},
    {"PutObjectAnnotation", "PUT", kOnObject, "annotation"},
    {"RenameObject", "PUT", kOnObject, "renameObject"},
    {"UpdateObjectEncryption", "PUT", kOnObject, "encryption"},
    {"UploadPart", "PUT", kOnObject, "partNumber", Operation::upload_part, "uploadId",
     kCustomerKey},
    {"UploadPartCopy", "PUT", kOnObject, "partNumber", Operation::upload_part_copy, "uploadId",
     kCopySource | kCopyRange | kCustomerKey},
    {"PutObject", "PUT", kOnObject, "", Operation::put_object, "", kNewObject | kEtagConditions},
    {"CopyObject", "PUT", kOnObject, "", Operation::copy_object, "",
     kNewObject | kEtagConditions | kCopySource | kCopyDirectives},
    {"RestoreObject", "POST", kOnObject, "restore"},
    {"SelectObjectContent", "POST", kOnObject, "select"},
    {"CreateMultipartUpload", "POST", kOnObject, "uploads", Operation::create_multipart_upload, "",
     kNewObject},
    {"CompleteMultipartUpload", "POST", kOnObject, "uploadId", Operation::complete_multipart_upload,
     "", kEtagConditions | kCustomerKey | kObjectSize},
    {"DeleteObjectAnnotation", "DELETE", kOnObject, "annotation"},
    {"DeleteObjectTagging", "DELETE", kOnObject, "tagging", Operation::delete_object_tagging,
     "versionId"},
    {"AbortMultipartUpload", "DELETE", kOnObject, "uploadId", Operation::abort_multipart_upload, "",
     kDeleteConditions},
    {"DeleteObject", "DELETE", kOnObject, "", Operation::delete_object, "versionId",
     kEtagConditions | kDeleteConditions | kMfaHeader | kBypassHeader},
    {"Preflight", "OPTIONS", kOnObject, "", Operation::preflight},
};

constexpr bool kSupported = true;
constexpr bool kUnsupported = false;

constexpr HeaderRow kHeaderRows[] = {
    {"content-length", kAnyOperation},
    {"content-md5", kAnyOperation},
    {"content-type", kAnyOperation},
    {"x-amz-expected-bucket-owner", kAnyOperation},
    {"x-amz-request-payer", kAnyOperation},
    {"x-amz-sdk-checksum-algorithm", kAnyOperation},
    {"x-amz-optional-object-attributes", kAnyOperation},
    {"x-amz-bucket-object-lock-token", kAnyOperation},
    {"x-amz-confirm-remove-self-bucket-access", kAnyOperation},
    {"x-amz-skip-destination-validation", kAnyOperation},
    {"x-amz-checksum-algorithm", kAnyOperation},
    {"x-amz-checksum-type", kAnyOperation},
    {"x-amz-checksum-crc32", kAnyOperation},
    {"x-amz-checksum-crc32c", kAnyOperation},
    {"x-amz-checksum-crc64nvme", kAnyOperation},
    {"x-amz-checksum-sha1", kAnyOperation},
    {"x-amz-checksum-sha256", kAnyOperation},
    {"x-amz-checksum-sha512", kAnyOperation},
    {"x-amz-checksum-xxhash3", kAnyOperation},
    {"x-amz-checksum-xxhash64", kAnyOperation},
    {"x-amz-checksum-xxhash128", kAnyOperation},
    {"x-amz-acl", kAclHeaders},
    {"x-amz-grant-full-control", kAclHeaders, kUnsupported},
    {"x-amz-grant-read", kAclHeaders, kUnsupported},
    {"x-amz-grant-read-acp", kAclHeaders, kUnsupported},
    {"x-amz-grant-write", kAclHeaders, kUnsupported},
    {"x-amz-grant-write-acp", kAclHeaders, kUnsupported},
    {"cache-control", kObjectProperties},
    {"content-disposition", kObjectProperties},
    {"content-encoding", kObjectProperties},
    {"content-language", kObjectProperties},
    {"expires", kObjectProperties},
    {"x-amz-storage-class", kObjectProperties},
    {"x-amz-tagging", kObjectProperties},
    {"x-amz-object-lock-legal-hold", kObjectProperties},
    {"x-amz-object-lock-mode", kObjectProperties},
    {"x-amz-object-lock-retain-until-date", kObjectProperties},
    {"x-amz-server-side-encryption-bucket-key-enabled", kObjectProperties},
    {"x-amz-server-side-encryption", kObjectProperties, kSupported, Misplaced::invalid_read},
    {"x-amz-server-side-encryption-aws-kms-key-id", kObjectProperties, kUnsupported,
     Misplaced::invalid_read},
    {"x-amz-server-side-encryption-context", kObjectProperties, kUnsupported,
     Misplaced::invalid_read},
    {"x-amz-website-redirect-location", kObjectProperties, kUnsupported},
    {"x-amz-write-offset-bytes", kObjectProperties, kUnsupported, Misplaced::refuse_write},
    {"x-amz-server-side-encryption-customer-algorithm", kCustomerKey, kUnsupported},
    {"x-amz-server-side-encryption-customer-key", kCustomerKey, kUnsupported},
    {"x-amz-server-side-encryption-customer-key-md5", kCustomerKey, kUnsupported},
    {"if-match", kEtagConditions, kSupported, Misplaced::refuse_write},
    {"if-none-match", kEtagConditions, kSupported, Misplaced::refuse_write},
    {"if-modified-since", kDownloadHeaders, kSupported, Misplaced::refuse_write},
    {"if-unmodified-since", kDownloadHeaders, kSupported, Misplaced::refuse_write},
    {"if-range", kDownloadHeaders, kSupported, Misplaced::refuse_write},
    {"range", kDownloadHeaders},
    {"x-amz-checksum-mode", kDownloadHeaders},
    {"x-amz-if-match-initiated-time", kDeleteConditions, kUnsupported, Misplaced::refuse_write},
    {"x-amz-if-match-last-modified-time", kDeleteConditions, kUnsupported, Misplaced::refuse_write},
    {"x-amz-if-match-size", kDeleteConditions, kUnsupported, Misplaced::refuse_write},
    {"x-amz-copy-source", kCopySource, kSupported, Misplaced::refuse_write},
    {"x-amz-copy-source-if-match", kCopySource, kSupported, Misplaced::refuse_write},
    {"x-amz-copy-source-if-modified-since", kCopySource, kSupported, Misplaced::refuse_write},
    {"x-amz-copy-source-if-none-match", kCopySource, kSupported, Misplaced::refuse_write},
    {"x-amz-copy-source-if-unmodified-since", kCopySource, kSupported, Misplaced::refuse_write},
    {"x-amz-source-expected-bucket-owner", kCopySource, kSupported, Misplaced::refuse_write},
    {"x-amz-copy-source-server-side-encryption-customer-algorithm", kCopySource, kUnsupported},
    {"x-amz-copy-source-server-side-encryption-customer-key", kCopySource, kUnsupported},
    {"x-amz-copy-source-server-side-encryption-customer-key-md5", kCopySource, kUnsupported},
    {"x-amz-copy-source-range", kCopyRange, kSupported, Misplaced::refuse_write},
    {"x-amz-metadata-directive", kCopyDirectives},
    {"x-amz-tagging-directive", kCopyDirectives},
    {"x-amz-bucket-namespace", kNewBucketHeaders},
    {"x-amz-bucket-object-lock-enabled", kNewBucketHeaders},
    {"x-amz-object-ownership", kNewBucketHeaders},
    {"x-amz-max-parts", kAttributeHeaders},
    {"x-amz-object-attributes", kAttributeHeaders},
    {"x-amz-part-number-marker", kAttributeHeaders},
    {"x-amz-bypass-governance-retention", kBypassHeader},
    {"x-amz-transition-default-minimum-object-size", kLifecycleHeader},
    {"x-amz-mp-object-size", kObjectSize},
    {"x-amz-mfa", kMfaHeader, kUnsupported},
    {"content-range", kNoOperation, kUnsupported, Misplaced::refuse_write},
    {"x-amz-checksum-md5", kNoOperation, kUnsupported, Misplaced::refuse_write},
};

// The compiler builds two indexes, because every request is looked up in both tables.

constexpr std::size_t kMethodRowsMax = 16;
// These are the runs of rows with one level and method, those of objects first.
constexpr auto kMethodRows = [] {
  std::array<std::span<const OperationRow>, kMethodRowsMax> runs = {};
  std::size_t count = 0;
  for (std::size_t end = std::size(kOperationRows), first = end; first-- > 0;) {
    const OperationRow& row = kOperationRows[first];
    if (first > 0 && kOperationRows[first - 1].level == row.level &&
        kOperationRows[first - 1].method == row.method) {
      continue;
    }
    for (std::size_t i = 0; i < count; ++i) {
      CHECK(runs.at(i).front().level != row.level || runs.at(i).front().method != row.method);
    }
    runs.at(count++) = std::span(kOperationRows).subspan(first, end - first);
    end = first;
  }
  return runs;
}();

constexpr std::size_t kHeaderNameBytesMax = 63;
// This links the rows whose names have the same size.
constexpr auto kHeadersBySize = [] {
  struct {
    std::array<const HeaderRow*, kHeaderNameBytesMax + 1> first = {};
    std::array<const HeaderRow*, std::size(kHeaderRows)> next = {};
  } lists;
  for (std::size_t i = lists.next.size(); i-- > 0;) {
    lists.next.at(i) = std::exchange(lists.first.at(kHeaderRows[i].name.size()), &kHeaderRows[i]);
  }
  return lists;
}();

// Tested by tests/core/s3/request_test.cc, model_test.cc.

// An unknown header with one of these prefixes, or with "if-", sets a property or states a
// condition. A write must not drop it. Other unknown headers are ignored, as S3 does.
constexpr std::string_view kMeaningfulPrefixes[] = {
    "x-amz-annotation", "x-amz-bucket-", "x-amz-checksum-", "x-amz-copy-",
    "x-amz-expected-",  "x-amz-grant-",  "x-amz-if-",       "x-amz-object-",
    "x-amz-rename-",    "x-amz-source-", "x-amz-write-",    "x-amz-server-side-encryption"};

constexpr ErrorType kInvalidOwner{"InvalidBucketOwnerAWSAccountID", 400,
                                  "The expected bucket owner must be an AWS account ID."};
constexpr ErrorType kInvalidStorageClass{"InvalidStorageClass", 400,
                                         "The storage class you specified is not valid."};

// All names of canned ACLs. acls.h decides which of them a bucket or an object may have.
constexpr std::string_view kCannedAcls[] = {"private",
                                            "public-read",
                                            "public-read-write",
                                            "aws-exec-read",
                                            "authenticated-read",
                                            "bucket-owner-read",
                                            "bucket-owner-full-control",
                                            "log-delivery-write"};

// All are kept alike, and can be read at once, which is not what the names of archives promise.
constexpr std::string_view kStorageClasses[] = {"STANDARD",   "REDUCED_REDUNDANCY",  "STANDARD_IA",
                                                "ONEZONE_IA", "INTELLIGENT_TIERING", "GLACIER_IR"};

constexpr std::string_view kUnsupportedClasses[] = {
    "DEEP_ARCHIVE", "EXPRESS_ONEZONE", "FSX_ONTAP", "FSX_OPENZFS", "GLACIER", "OUTPOSTS", "SNOW"};

bool is_among(std::string_view value, std::span<const std::string_view> list) {
  return std::ranges::find(list, value) != list.end();
}

Outcome<void> check_expected_owner(std::string_view owner) {
  if (owner.empty() || owner == access::kAccount) return {};
  const bool is_account = owner.size() == access::kAccount.size() && parse_count(owner).has_value();
  if (!is_account) return Refusal{kInvalidOwner};
  return Refusal{error::access_denied, "The bucket belongs to the account " +
                                           std::string(access::kAccount) + ", not to " +
                                           std::string(owner) + "."};
}

// Checks the value of a header that the operation takes and that Keelson supports.
Outcome<void> check_value(std::string_view name, std::string_view value) {
  if (name.ends_with("-expected-bucket-owner")) return check_expected_owner(value);
  if (name == "x-amz-acl" && !is_among(value, kCannedAcls)) {
    return Refusal{error::invalid_argument, "There is no canned ACL " + std::string(value)};
  }
  if (name == "x-amz-storage-class" && !is_among(value, kStorageClasses)) {
    if (is_among(value, kUnsupportedClasses)) return not_supported("storage class", value);
    return Refusal{kInvalidStorageClass};
  }
  // encryption.h decides on AES256.
  if ((name == "x-amz-server-side-encryption" && !equal_without_case(value, "AES256")) ||
      (name == "x-amz-bucket-namespace" && !equal_without_case(value, "global"))) {
    return not_supported("header", name);
  }
  if (name.starts_with("x-amz-copy-source-if-") && name.ends_with("-since") &&
      !parse_http_date(value)) {
    return Refusal{error::invalid_argument, std::string(name) + " must be an HTTP date."};
  }
  return {};
}

bool has_meaning(std::string_view sent_name, std::string_view value) {
  if (equal_without_case(sent_name, "expect")) {
    return !equal_without_case(value, "100-continue") && !value.empty();
  }
  const auto begins_with = [&](std::string_view prefix) {
    return equal_without_case(sent_name.substr(0, prefix.size()), prefix);
  };
  return begins_with("if-") ||
         (begins_with("x-amz-") && std::ranges::any_of(kMeaningfulPrefixes, begins_with));
}

Outcome<void> check_header(std::string_view sent_name, std::string_view value,
                           const OperationRow& row) {
  // The signature's check has read these, which are most headers of a usual request.
  constexpr std::string_view kOfSignature[] = {"Host", "Authorization", "X-Amz-Date",
                                               "X-Amz-Content-Sha256"};
  const auto is_sent = [&](std::string_view name) { return equal_without_case(sent_name, name); };
  if (std::ranges::any_of(kOfSignature, is_sent)) return {};
  const Operation operation = *row.operation;
  const HeaderRow* const known = find_header_row(sent_name);
  if (known == nullptr) {
    if (!is_write(operation) || !has_meaning(sent_name, value)) return {};
    return not_supported("header", to_lower(sent_name));
  }
  const std::string_view name = known->name;
  if (known->is_taken_by(row)) {
    if (!known->is_supported) return not_supported("header", name);
    return check_value(name, value);
  }
  if (known->misplaced == Misplaced::refuse_write && is_write(operation)) {
    return not_supported("header", name);
  }
  const bool downloads = operation == Operation::get_object || operation == Operation::head_object;
  if (known->misplaced == Misplaced::invalid_read && downloads) {
    return Refusal{error::invalid_argument,
                   std::string(name) + " is not supported for this operation."};
  }
  return {};
}

}  // namespace

bool OperationRow::takes_parameter(std::string_view parameter) const {
  if (parameter == selector) return true;
  for (std::string_view rest = parameters; !rest.empty();) {
    const std::size_t end = std::min(rest.find(' '), rest.size());
    if (rest.substr(0, end) == parameter) return true;
    rest.remove_prefix(std::min(end + 1, rest.size()));
  }
  return false;
}

std::span<const OperationRow> operation_rows() {
  return kOperationRows;
}

std::span<const OperationRow> operation_rows(ResourceLevel level, std::string_view method) {
  for (const std::span<const OperationRow> rows : kMethodRows) {
    if (!rows.empty() && rows.front().level == level && rows.front().method == method) return rows;
  }
  return {};
}

const OperationRow& row_of(const Request& request) {
  // Every request comes here, so the search begins at the operation's first row.
  static constexpr auto kFirstRows = [] {
    std::array<std::size_t, std::size(kOperationRows)> first = {};
    for (std::size_t i = first.size(); i-- > 0;) {
      const auto operation = kOperationRows[i].operation;
      if (operation) first.at(static_cast<std::size_t>(*operation)) = i;
    }
    return first;
  }();
  const auto* const first =
      kOperationRows + kFirstRows.at(static_cast<std::size_t>(request.operation));
  const auto* const found =
      std::find_if(first, std::end(kOperationRows), [&](const OperationRow& row) {
        return row.operation == request.operation &&
               (row.selector.empty() || request.parameter(row.selector) != nullptr);
      });
  CHECK(found != std::end(kOperationRows));
  return *found;
}

const HeaderRow* find_header_row(std::string_view name) {
  if (name.size() > kHeaderNameBytesMax) return nullptr;
  for (const HeaderRow* row = kHeadersBySize.first[name.size()]; row != nullptr;
       row = kHeadersBySize.next[static_cast<std::size_t>(row - kHeaderRows)]) {
    if (equal_without_case(row->name, name)) return row;
  }
  return nullptr;
}

Refusal not_supported(std::string_view kind, std::string_view name) {
  return {error::not_implemented,
          "The " + std::string(kind) + " " + std::string(name) +
              " implies functionality that is not implemented. Nothing was changed."};
}

Outcome<void> check_headers(const HttpHeaders& headers, const OperationRow& row) {
  for (const auto& [name, value] : headers) TRY(check_header(name, value, row));
  return {};
}

}  // namespace keelson::api::s3

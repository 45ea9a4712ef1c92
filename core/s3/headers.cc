// Tested by tests/core/s3/request_test.cc, model_test.cc.
#include "core/s3/headers.h"

#include <algorithm>
#include <iterator>
#include <span>

#include "core/aws/setting_rule.h"

namespace keelson::api::s3 {

namespace {

using Operation = Operation;

// --- headers of S3's service model that are not supported, for each group of operations ---
// Names are in lower case.

// Encryption with a key that the client sends.
constexpr SettingRule kCustomerKey[] = {
    {"x-amz-server-side-encryption-customer-algorithm"},
    {"x-amz-server-side-encryption-customer-key"},
    {"x-amz-server-side-encryption-customer-key-md5"},
    {"x-amz-copy-source-server-side-encryption-customer-algorithm"},
    {"x-amz-copy-source-server-side-encryption-customer-key"},
    {"x-amz-copy-source-server-side-encryption-customer-key-md5"},
};
constexpr Operation kWithCustomerKey[] = {Operation::put_object,
                                          Operation::post_object,
                                          Operation::copy_object,
                                          Operation::create_multipart_upload,
                                          Operation::upload_part,
                                          Operation::upload_part_copy,
                                          Operation::get_object,
                                          Operation::head_object,
                                          Operation::list_parts,
                                          Operation::get_object_attributes,
                                          Operation::complete_multipart_upload};

// Properties of a new object. encryption.h decides on AES256.
constexpr std::string_view kAes256[] = {"AES256"};
constexpr SettingRule kOfObject[] = {
    {"x-amz-checksum-md5"},
    {"x-amz-server-side-encryption", kAes256},
    {"x-amz-server-side-encryption-aws-kms-key-id"},
    {"x-amz-server-side-encryption-bucket-key-enabled", kAnyValue},  // Has no effect without KMS.
    {"x-amz-server-side-encryption-context"},
    {"x-amz-website-redirect-location"},
    {"x-amz-write-offset-bytes"},
    {"content-range"},  // The body would be only a part of the object.
    {"if-unmodified-since"},
};
constexpr Operation kMakesObject[] = {Operation::put_object, Operation::copy_object,
                                      Operation::create_multipart_upload};

constexpr SettingRule kOfPart[] = {{"x-amz-checksum-md5"}, {"content-range"}};
constexpr Operation kMakesPart[] = {Operation::upload_part, Operation::upload_part_copy,
                                    Operation::complete_multipart_upload};

constexpr SettingRule kOfCopy[] = {{"x-amz-copy-source-range"}};
constexpr Operation kCopies[] = {Operation::copy_object};

// Only a form gets here with a source: a PUT with this header is a copy.
constexpr SettingRule kOfUpload[] = {{"x-amz-copy-source"}};
constexpr Operation kUploads[] = {Operation::put_object};

constexpr SettingRule kGrants[] = {{"x-amz-grant-full-control"},
                                   {"x-amz-grant-read"},
                                   {"x-amz-grant-read-acp"},
                                   {"x-amz-grant-write"},
                                   {"x-amz-grant-write-acp"}};
constexpr Operation kTakesAcl[] = {Operation::create_bucket, Operation::put_bucket_acl,
                                   Operation::put_object,    Operation::put_object_acl,
                                   Operation::copy_object,   Operation::create_multipart_upload};

constexpr std::string_view kGlobal[] = {"global"};
constexpr SettingRule kOfBucket[] = {{"x-amz-bucket-namespace", kGlobal}};
constexpr Operation kMakesBucket[] = {Operation::create_bucket};

constexpr SettingRule kOfDelete[] = {{"x-amz-if-match-initiated-time"},
                                     {"x-amz-if-match-last-modified-time"},
                                     {"x-amz-if-match-size"},
                                     {"x-amz-mfa"},
                                     {"if-unmodified-since"}};
constexpr Operation kDeletes[] = {Operation::delete_object, Operation::delete_objects,
                                  Operation::abort_multipart_upload};

constexpr SettingRule kOfVersioning[] = {{"x-amz-mfa"}};
constexpr Operation kSetsVersioning[] = {Operation::put_bucket_versioning};

struct HeaderRules {
  std::span<const SettingRule> rules;
  std::span<const Operation> operations;
};
constexpr HeaderRules kHeaderRules[] = {
    {kCustomerKey, kWithCustomerKey},
    {kOfObject, kMakesObject},
    {kOfPart, kMakesPart},
    {kOfCopy, kCopies},
    {kOfUpload, kUploads},
    {kGrants, kTakesAcl},
    {kOfBucket, kMakesBucket},
    {kOfDelete, kDeletes},
    {kOfVersioning, kSetsVersioning},
};

// --- values of supported headers ---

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

template <typename Value>
bool is_among(const Value& value, std::span<const Value> list) {
  return std::find(list.begin(), list.end(), value) != list.end();
}

Outcome<void> check_value(std::string_view name, std::string_view value, Operation operation) {
  if (name == "x-amz-acl" && is_among<Operation>(operation, kTakesAcl) &&
      !is_among<std::string_view>(value, kCannedAcls)) {
    return Refusal{error::invalid_argument, "There is no canned ACL " + std::string(value)};
  }
  if (name == "x-amz-storage-class" && is_among<Operation>(operation, kMakesObject) &&
      !is_among<std::string_view>(value, kStorageClasses)) {
    return not_supported("storage class", value);
  }
  return {};
}

}  // namespace

Refusal not_supported(std::string_view kind, std::string_view name) {
  return {error::not_implemented,
          "The " + std::string(kind) + " " + std::string(name) +
              " implies functionality that is not implemented. Nothing was changed."};
}

Outcome<void> check_headers(const HttpHeaders& headers, Operation operation) {
  for (const auto& [sent, value] : headers) {
    const std::string name = to_lower(sent);
    TRY(check_value(name, value, operation));
    for (const HeaderRules& known : kHeaderRules) {
      if (!is_among<Operation>(operation, known.operations)) continue;
      if (treat(known.rules, name, value) == Treatment::refuse)
        return not_supported("header", name);
    }
  }
  return {};
}

}  // namespace keelson::api::s3

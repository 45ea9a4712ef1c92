// Tested by tests/core/s3/request_test.cc, model_test.cc.
#include "core/s3/wire/headers.h"

#include <algorithm>
#include <span>

#include "core/access/caller.h"
#include "core/http/date.h"

namespace keelson::api::s3 {

namespace {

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

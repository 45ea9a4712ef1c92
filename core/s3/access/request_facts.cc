// Tested by tests/core/s3/bucket_policies_test.cc.
#include "core/s3/access/request_facts.h"

#include "core/access/condition_keys.h"
#include "core/date/dates.h"
#include "core/http/date.h"
#include "core/s3/buckets/encryption.h"
#include "core/s3/buckets/lifecycle.h"
#include "core/s3/buckets/tags.h"
#include "core/s3/objects/copies.h"
#include "core/s3/objects/locks.h"

namespace keelson::api::s3 {

namespace {

// Each has the key "s3:" and its name. They describe a new object or bucket.
constexpr const char* kDescribingHeaders[] = {
    "x-amz-acl", "x-amz-metadata-directive", "x-amz-object-ownership",
    "x-amz-server-side-encryption", "x-amz-storage-class"};

void add_tag_facts(const Fields& tags, access::Facts& facts) {
  for (const auto& [name, value] : tags) {
    facts.emplace(std::string(access::kRequestTag) + name, value);
    access::add_to_set(facts, access::kRequestTagKeys, name);
  }
}

void add_lock_facts(const ObjectLock& lock, std::int64_t now_ms, access::Facts& facts) {
  if (!lock.hold.empty()) facts.emplace("s3:object-lock-legal-hold", lock.hold);
  if (lock.mode.empty()) return;
  facts.emplace("s3:object-lock-mode", lock.mode);
  facts.emplace("s3:object-lock-retain-until-date", iso_date(lock.until_ms));
  const std::int64_t days = (lock.until_ms - now_ms + kDayMs - 1) / kDayMs;  // A begun day counts.
  facts.emplace("s3:object-lock-remaining-retention-days", std::to_string(days));
}

void add_signature_facts(const char* type, std::optional<std::int64_t> signed_ms,
                         std::int64_t now_ms, access::Facts& facts) {
  facts.emplace("s3:authtype", type);
  facts.emplace("s3:signatureversion", "AWS4-HMAC-SHA256");
  if (signed_ms) facts.emplace("s3:signatureage", std::to_string(now_ms - *signed_ms));
}

void add_facts_of_signer(const Call& call, access::Facts& facts) {
  const HttpHeaders& headers = call.http.headers;
  const std::int64_t now_ms = date::to_show(call.clock);
  if (call.request.parameter("X-Amz-Signature") != nullptr) {
    add_signature_facts("REST-QUERY-STRING", parse_amz_date(call.request.get("X-Amz-Date")), now_ms,
                        facts);
    facts.emplace("s3:x-amz-content-sha256", "UNSIGNED-PAYLOAD");
  } else if (headers.find("Authorization") != nullptr) {
    const std::string* const date = headers.find("x-amz-date");
    add_signature_facts(
        "REST-HEADER",
        date != nullptr ? parse_amz_date(*date) : parse_http_date(headers.get("Date")), now_ms,
        facts);
    facts.emplace("s3:x-amz-content-sha256", headers.get("x-amz-content-sha256"));
  }
}

void add_facts_of_new_object(const Call& call, access::Facts& facts) {
  const HttpHeaders& headers = call.http.headers;
  const Operation operation = call.request.operation;
  // A copy ignores x-amz-tagging unless it replaces the tags.
  const auto tags =
      operation == Operation::copy_object ? tags_of_copy(headers, {}) : tags_of_header(headers);
  if (tags) add_tag_facts(*tags, facts);
  if (const auto lock = asked_lock(headers); lock && *lock) {
    add_lock_facts(**lock, date::to_show(call.clock), facts);
  }
}

void add_facts_of_body(const Call& call, access::Facts& facts) {
  if (call.request.operation == Operation::put_object_tagging) {
    if (const auto tags = tags_of_document(call.body)) add_tag_facts(*tags, facts);
  } else if (const auto lock = lock_of_body(call)) {
    add_lock_facts(*lock, date::to_show(call.clock), facts);
  }
}

void add_facts_of_write(const Call& call, access::Facts& facts) {
  const HttpHeaders& headers = call.http.headers;
  const Operation operation = call.request.operation;
  const bool begins_object = operation == Operation::put_object ||
                             operation == Operation::copy_object ||
                             operation == Operation::create_multipart_upload;
  const bool is_unfinished = operation == Operation::create_multipart_upload ||
                             operation == Operation::upload_part ||
                             operation == Operation::upload_part_copy;
  facts.emplace("s3:objectcreationoperation", is_unfinished ? "false" : "true");
  for (const std::string name : {"if-match", "if-none-match"}) {
    if (const std::string* const value = headers.find(name)) facts.emplace("s3:" + name, *value);
  }
  // The source is spelled anew, so that another encoding cannot evade a Deny.
  if (operation == Operation::copy_object || operation == Operation::upload_part_copy) {
    if (const auto source = source_of_copy(headers)) {
      facts.emplace("s3:x-amz-copy-source", source->bucket + "/" + source->key);
    }
  }
  if (continues_upload(operation)) return;
  for (const std::string name : kDescribingHeaders) {
    if (const std::string* const value = headers.find(name)) facts.emplace("s3:" + name, *value);
  }
  if (begins_object) add_facts_of_new_object(call, facts);
  if (has_facts_in_body(operation)) add_facts_of_body(call, facts);
}

}  // namespace

bool continues_upload(Operation operation) {
  return operation == Operation::upload_part || operation == Operation::upload_part_copy ||
         operation == Operation::complete_multipart_upload;
}

bool has_facts_in_body(Operation operation) {
  return operation == Operation::put_object_tagging ||
         operation == Operation::put_object_retention ||
         operation == Operation::put_object_legal_hold;
}

access::Facts facts_of_request(const Call& call) {
  access::Facts facts = access::facts_of(call.http, date::to_show(call.clock));
  add_facts_of_signer(call, facts);
  if (is_write(call.request.operation)) add_facts_of_write(call, facts);
  if (const auto version = asked_version(call.request); version && *version) {
    facts.emplace("s3:versionid", (*version)->text());
  }
  if (call.request.operation == Operation::head_bucket) return facts;  // It ignores parameters.
  for (const std::string name : {"prefix", "delimiter", "max-keys"}) {
    const std::string* const value = call.request.parameter(name);
    if (value != nullptr) facts.emplace("s3:" + name, *value);
  }
  return facts;
}

access::Facts facts_of_upload(const UploadRecord& upload, std::int64_t now_ms) {
  access::Facts facts;
  if (!upload.acl.empty()) facts.emplace("s3:x-amz-acl", upload.acl);
  if (const std::string* const encryption = upload.headers.find(kEncryptionHeader)) {
    facts.emplace(std::string("s3:") + kEncryptionHeader, *encryption);
  }
  // The record omits the default class.
  const std::string* const chosen = upload.headers.find("x-amz-storage-class");
  facts.emplace("s3:x-amz-storage-class", chosen != nullptr ? *chosen : "STANDARD");
  add_tag_facts(upload.tags, facts);
  if (upload.lock) add_lock_facts(*upload.lock, now_ms, facts);
  return facts;
}

access::Facts facts_of_signed_form(std::string_view date, std::int64_t now_ms) {
  access::Facts facts{{"s3:x-amz-content-sha256", "UNSIGNED-PAYLOAD"}};
  add_signature_facts("POST", parse_amz_date(date), now_ms, facts);
  return facts;
}

}  // namespace keelson::api::s3

// Tested by tests/core/s3/multipart_test.cc.
#include "core/s3/objects/multipart.h"

#include <utility>

#include "core/base/check.h"
#include "core/base/text.h"
#include "core/date/dates.h"
#include "core/digest/checksums.h"
#include "core/runtime/knob.h"
#include "core/s3/access/acls.h"
#include "core/s3/buckets/lifecycle.h"
#include "core/s3/buckets/tags.h"
#include "core/s3/objects/locks.h"
#include "core/s3/objects/part_source.h"
#include "core/s3/store/log_time.h"
#include "core/s3/store/object_checksum.h"
#include "core/s3/wire/xml.h"

namespace keelson::api::s3 {

namespace {

constexpr std::uint32_t kPartsMax = 10'000;
constexpr Knob<std::size_t> kRowsAtOnce{"s3.multipart.rows_at_once", 1000, 2};
// Each new part, and each change of the bucket's settings, can cost a completion one attempt.
constexpr Knob<int> kAttemptsMax{"refusal.s3.completion_attempts", 32, 2};

std::string unquoted(std::string_view etag) {
  if (etag.size() >= 2 && etag.front() == '"' && etag.back() == '"') {
    etag = etag.substr(1, etag.size() - 2);
  }
  return std::string(etag);
}

// MD5 of the parts' MD5s, and how many they are.
std::string etag_of(const std::vector<PartRecord>& parts) {
  Bytes all;
  for (const PartRecord& part : parts) all += part.md5;
  return to_hex(md5(all)) + '-' + std::to_string(parts.size());
}

// There is none if a node of an earlier release has stored one of the parts.
Fields default_checksum_of(const std::vector<PartRecord>& parts) {
  std::vector<Bytes> values;
  for (const PartRecord& part : parts) {
    if (part.default_checksum.size() != digest_bytes(kDefaultChecksum.kind)) return {};
    values.push_back(part.default_checksum);
  }
  return combined_checksum(kDefaultChecksum, values, parts);
}

// Of an upload whose id is none of ours: that there is no bucket comes first.
Refusal no_such_upload_in(const Context& context, const Call& call) {
  const auto bucket = context.store.find_bucket(call.request.bucket, call.deadline());
  return bucket ? Refusal{error::no_such_upload} : bucket.error();
}

}  // namespace

Outcome<FoundUpload> find_upload(const Context& context, const Call& call) {
  const auto& [bucket, key, operation, parameters] = call.request;
  if (!is_valid_bucket_name(bucket)) return Refusal{error::invalid_bucket_name};
  const auto id = parse_id(call.request.get("uploadId"));
  if (!id) return no_such_upload_in(context, call);
  TRY(const auto found,
      context.store.get({bucket_record_key(bucket), upload_record_key(bucket, key, *id)},
                        call.deadline()));
  if (!found[0]) return Refusal{error::no_such_bucket};
  if (!found[1]) return Refusal{error::no_such_upload};
  TRY(const BucketRecord in, decode_record<BucketRecord>(found[0]->value));
  TRY(UploadRecord record, decode_record<UploadRecord>(found[1]->value));
  if (record.bucket_created_ms != in.created_ms) return Refusal{error::no_such_upload};
  return FoundUpload{std::move(record), found[1]->version, *id, found[0]->version};
}

Outcome<std::uint32_t> part_number_of(const Request& request) {
  const auto number = parse_count(request.get("partNumber"));
  if (number && *number >= 1 && *number <= kPartsMax) return static_cast<std::uint32_t>(*number);
  return Refusal{error::invalid_argument,
                 "Part number must be an integer between 1 and 10000, inclusive"};
}

Answer Multipart::create(const Call& call) {
  const auto& [bucket, key, operation, parameters] = call.request;
  TRY(const FoundBucket in, context_.store.find_bucket(bucket, call.deadline()));
  TRY(const std::int64_t created_ms, date_of_write(context_, call.deadline()));
  UploadRecord record{
      .created_ms = created_ms, .bucket_created_ms = in.record.created_ms, .headers = {}};
  HttpHeaders abort_headers;  // They are read first, so that a failure leaves no upload behind.
  if (in.record.has_rules) {
    TRY(add_abort_date(context_, call.deadline(), bucket, key, record.created_ms, abort_headers));
  }
  TRY(record.headers, kept_headers(call.http.headers));
  TRY(record.tags, tags_of_header(call.http.headers));
  TRY(record.lock, asked_lock(call.http.headers));
  TRY(check_lock_early(context_, call, record.lock));
  TRY(const auto checksum, asked_checksum(call.http.headers));
  TRY(record.acl, acl_of_upload(context_, call));
  if (checksum) set_checksum(record, *checksum);
  const Bytes id = context_.store.new_identifier();
  kv::Batch batch;
  batch.conditions.push_back(bucket_exists(bucket));
  batch.mutations.push_back({upload_record_key(bucket, key, id), record.encode()});
  TRY(const kv::BatchOutcome outcome, context_.store.execute(std::move(batch), call.deadline()));
  if (!outcome.applied) return Refusal{error::no_such_bucket};
  XmlWriter xml("InitiateMultipartUploadResult", kS3Namespace);
  xml.add("Bucket", bucket);
  xml.add("Key", key);
  xml.add("UploadId", to_hex(id));
  HttpResponse response = xml_answer(xml);
  if (checksum) {
    response.headers.add("x-amz-checksum-algorithm", record.checksum_algorithm);
    response.headers.add("x-amz-checksum-type", record.checksum_type);
  }
  for (const auto& [name, value] : abort_headers) response.headers.add(name, value);
  return response;
}

Outcome<PartRecord> store_part(const Context& context, const Call& call, const FoundUpload& upload,
                               CheckedSource& source) {
  const auto& [bucket, key, operation, parameters] = call.request;
  TRY(const std::uint32_t number, part_number_of(call.request));
  if (const auto checksum = checksum_of(upload.record)) TRY(source.expect_checksum(*checksum));
  PartSource part(source, upload.record);
  TRY(StoredBody body,
      store_body(context, call, {.bucket = bucket, .key = key, .upload = upload.id, .part = number},
                 part));
  PartRecord record = part.take_record(date::to_show(context.clock), body.size);
  TRY(const bool is_lost, commit_part(context, call, upload, record, std::move(body)));
  if (is_lost) return was_collected();
  return record;
}

Outcome<bool> commit_part(const Context& context, const Call& call, const FoundUpload& upload,
                          PartRecord& record, StoredBody body) {
  const auto& [bucket, key, operation, parameters] = call.request;
  TRY(const std::uint32_t number, part_number_of(call.request));
  CHECK(body.pieces.size() == 1);
  record.piece = body.pieces.front();
  kv::Batch batch;
  batch.conditions.push_back(bucket_exists(bucket));
  batch.conditions.push_back(version_is(upload_record_key(bucket, key, upload.id), upload.version));
  body.move_to(batch);
  batch.mutations.push_back({part_record_key(bucket, upload.id, number), record.encode()});
  batch.mutations.push_back({parts_mark_key(bucket, upload.id), key});
  const kv::BegunTransfers::Step step(body.transfers);
  const auto done = context.store.execute(std::move(batch), call.deadline());
  if (!done || !done->applied) give_up(context, call, body.unfinished);
  TRY(const kv::BatchOutcome outcome, done);
  if (outcome.applied) return false;
  if (outcome.failed_condition == 0) return Refusal{error::no_such_bucket};
  if (outcome.failed_condition == 1) return Refusal{error::no_such_upload};
  return true;
}

Answer Multipart::upload_part(const Call& call, CheckedSource& body) {
  TRY(part_number_of(call.request));
  TRY(const FoundUpload upload, find_upload(context_, call));
  TRY(const PartRecord part, store_part(context_, call, upload, body));
  HttpResponse response{.headers = {{"ETag", '"' + to_hex(part.md5) + '"'}}};
  for (const auto& [name, value] : part.checksums) response.headers.add(name, value);
  return response;
}

Answer Multipart::abort(const Call& call) {
  const auto& [bucket, key, operation, parameters] = call.request;
  TRY(const FoundUpload upload, find_upload(context_, call));
  kv::Batch batch;
  const Bytes row = upload_record_key(bucket, key, upload.id);
  batch.conditions.push_back(bucket_exists(bucket));
  batch.conditions.push_back(exists(row));
  batch.mutations.push_back({row, std::nullopt});
  TRY(const kv::BatchOutcome outcome, context_.store.execute(std::move(batch), call.deadline()));
  if (outcome.applied) return HttpResponse{.status = 204};
  return Refusal{outcome.failed_condition == 0 ? error::no_such_bucket : error::no_such_upload};
}

// --- completing ---

Outcome<std::vector<Multipart::AskedPart>> Multipart::parse_parts(BytesView text) {
  TRY(const XmlElement root, parse_document(text, "CompleteMultipartUpload"));
  std::vector<AskedPart> parts;
  for (const XmlElement& element : root.children) {
    if (element.name != "Part") continue;
    const auto number = parse_count(trim(element.get("PartNumber")));
    if (!number || element.find("ETag") == nullptr) return Refusal{error::malformed_xml};
    if (*number < 1 || *number > kPartsMax) return Refusal{error::invalid_part};
    AskedPart part{static_cast<std::uint32_t>(*number), unquoted(trim(element.get("ETag"))), {}};
    for (const XmlElement& child : element.children) {
      if (child.name.starts_with("Checksum")) part.checksums.push_back({child.name, child.text});
    }
    if (!parts.empty() && parts.back().number >= part.number) {
      return Refusal{error::invalid_part_order};
    }
    parts.push_back(std::move(part));
  }
  if (parts.empty()) return Refusal{error::malformed_xml};
  return parts;
}

// True if the completed upload was made of exactly these parts.
bool Multipart::is_made_of(const CompletedRecord& done, const std::vector<AskedPart>& asked) {
  std::vector<PartRecord> parts;
  for (const AskedPart& part : asked) {
    parts.push_back({.md5 = parse_id(part.etag).value_or(Bytes()), .piece = {}});
  }
  return etag_of(parts) == done.etag;
}

// A checksum that the part does not have is none that could be compared.
bool Multipart::is_as_asked(const PartRecord& part, const AskedPart& asked) {
  bool is_the_same = to_hex(part.md5) == asked.etag;
  for (const auto& [element, claimed] : asked.checksums) {
    bool is_its_own = false;
    for (const auto& [name, value] : part.checksums) {
      is_its_own = is_its_own || (element == checksum_element(name) && claimed == value);
    }
    is_the_same = is_the_same && is_its_own;
  }
  return is_the_same;
}

// A composite checksum is of checksums that the client knows.
Outcome<void> Multipart::check_vouched(const ChecksumChoice& choice,
                                       const std::vector<AskedPart>& asked) {
  if (choice.type != ChecksumType::composite) return {};
  for (const AskedPart& part : asked) {
    if (!part.checksums.empty()) continue;
    return Refusal{error::invalid_request,
                   "The upload was created using a " + to_lower(checksum_algorithm(choice.kind)) +
                       " checksum. The complete request must include the checksum for each "
                       "part. It was missing for part " +
                       std::to_string(part.number) + " in the request."};
  }
  return {};
}

// The records of the parts that were asked for. Errors: InvalidPart, EntityTooSmall.
Outcome<std::vector<PartRecord>> Multipart::find_parts(const Call& call, BytesView upload,
                                                       const std::vector<AskedPart>& asked) {
  const kv::KeyRange all = part_records(call.request.bucket, upload);
  std::vector<PartRecord> parts;
  Bytes from = part_record_key(call.request.bucket, upload, asked.front().number);
  while (parts.size() < asked.size() && from != all.to) {
    TRY(const kv::ScanReply reply,
        context_.store.scan({.from = from, .to = all.to, .rows_limit = kRowsAtOnce()},
                            call.deadline()));
    for (const kv::ScannedRow& row : reply.rows) {
      if (parts.size() == asked.size()) break;
      const AskedPart& wanted = asked[parts.size()];
      if (part_number_of(row.key) != wanted.number) continue;
      TRY(PartRecord part, decode_record<PartRecord>(row.value.value));
      if (!is_as_asked(part, wanted)) return Refusal{error::invalid_part};
      parts.push_back(std::move(part));
    }
    from = reply.covered_to;
  }
  if (parts.size() < asked.size()) return Refusal{error::invalid_part};
  for (std::size_t i = 0; i + 1 < parts.size(); ++i) {
    if (parts[i].size < context_.options.part_bytes_min) {
      return Refusal{error::entity_too_small};
    }
  }
  return parts;
}

// Errors: InvalidRequest, InvalidPart, BadDigest.
Outcome<ObjectRecord> Multipart::make_object(const Call& call, FoundUpload upload,
                                             const std::vector<PartRecord>& parts) const {
  ObjectRecord record{
      .head = {.modified_ms = date::to_show(context_.clock), .etag = etag_of(parts)},
      .headers = std::move(upload.record.headers),
      .tags = std::move(upload.record.tags),
      .upload = std::move(upload.id),
      .lock = std::move(upload.record.lock),
      .acl = std::move(upload.record.acl)};
  for (const PartRecord& part : parts) {
    record.head.size += part.size;
    record.pieces.push_back(part.piece);
  }
  const std::string* const announced = call.http.headers.find("x-amz-mp-object-size");
  if (announced != nullptr && parse_count(*announced) != record.head.size) {
    return Refusal{error::invalid_request,
                   "The provided x-amz-mp-object-size is not the size of all parts."};
  }
  const auto choice = checksum_of(upload.record);
  Fields checksums;
  if (choice) {
    TRY(record.part_checksums, checksums_of_parts(*choice, parts));
    checksums = combined_checksum(*choice, record.part_checksums, parts);
  } else {
    checksums = default_checksum_of(parts);
  }
  TRY(check_claims(call.http.headers, checksum_of(checksums), checksums));
  set_checksums(record, std::move(checksums));
  return record;
}

// False if a part came meanwhile, or the upload is over by now.
Outcome<bool> Multipart::try_to_complete(const Call& call, BytesView id,
                                         const std::vector<AskedPart>& asked,
                                         CompletedRecord& done) {
  const auto& [bucket, key, operation, parameters] = call.request;
  TRY(FoundUpload upload, find_upload(context_, call));
  const std::uint64_t upload_version = upload.version;
  const std::uint64_t bucket_version = upload.bucket_version;
  UploadRecord begun = upload.record;
  if (const auto choice = checksum_of(upload.record)) TRY(check_vouched(*choice, asked));
  const Bytes mark_key = parts_mark_key(bucket, id);
  // Before the parts: if it is the same in the end, so are they.
  TRY(const auto mark, context_.store.get({mark_key}, call.deadline()));
  auto found = mark[0] ? find_parts(call, id, asked) : Refusal{error::invalid_part};
  if (!found) {
    // Of an upload that is over by now the parts may be collected already.
    TRY(const auto still,
        context_.store.get({upload_record_key(bucket, key, id)}, call.deadline()));
    if (still[0]) return found.error();
    return false;
  }
  TRY(const WriteCondition condition, write_condition(context_, call));
  TRY(ObjectRecord record, make_object(call, std::move(upload), *found));
  record.head.write = record.upload;
  done = {.completed_ms = record.head.modified_ms,
          .key = key,
          .etag = record.head.etag,
          .checksums = record.checksums,
          .bucket_created_ms = begun.bucket_created_ms,
          .upload = std::move(begun)};
  const Bytes upload_key = upload_record_key(bucket, key, id);
  kv::Batch batch;
  batch.conditions.push_back(version_is(upload_key, upload_version));
  batch.conditions.push_back(version_is(mark_key, mark[0]->version));
  // The upload's rows outlive its bucket, and must make no object in a new one of that name.
  batch.conditions.push_back(version_is(bucket_record_key(bucket), bucket_version));
  batch.mutations.push_back({upload_key, std::nullopt});
  const auto note = [&](const ObjectHead& head) -> kv::Mutation {
    done.version = head.write.empty() ? std::string() : VersionId::of(head).text();
    return {completed_record_key(call.request.bucket, id), done.encode()};
  };
  TRY(const auto failed, commit_object(context_, call, condition, record, std::move(batch), note));
  return !failed;
}

Answer Multipart::complete(const Call& call) {
  const auto& [bucket, key, operation, parameters] = call.request;
  TRY(const std::vector<AskedPart> asked, parse_parts(call.body));
  const auto id = parse_id(call.request.get("uploadId"));
  if (!id) return no_such_upload_in(context_, call);
  for (int attempt = 1; attempt <= kAttemptsMax(); ++attempt) {
    CompletedRecord done;
    const auto is_done = try_to_complete(call, *id, asked, done);
    if (is_done && *is_done) return completed(call, done);
    if (is_done) continue;
    if (is_done.error().error.code != error::no_such_upload.code) return is_done.error();
    // It may have been completed by this very request, whose answer got lost.
    TRY(const auto before,
        context_.store.get({completed_record_key(bucket, *id), bucket_record_key(bucket)},
                           call.deadline()));
    if (!before[0] || !before[1]) return Refusal{error::no_such_upload};
    TRY(done, decode_record<CompletedRecord>(before[0]->value));
    TRY(const BucketRecord home, decode_record<BucketRecord>(before[1]->value));
    // A record of an earlier release does not name its bucket, which leaves only a guess: clocks
    // differ, and settings renew the bucket's record.
    const bool is_of_deleted_bucket =
        done.bucket_created_ms != 0
            ? done.bucket_created_ms != home.created_ms
            : before[0]->version < before[1]->version && done.completed_ms < home.created_ms;
    if (is_of_deleted_bucket || done.key != key || !is_made_of(done, asked)) {
      return Refusal{error::no_such_upload};
    }
    TRY(check_claims(call.http.headers, checksum_of(done.checksums), done.checksums));
    if (home.has_rules) TRY(context_.store.read_settings(bucket, call.deadline()));
    return completed(call, done);
  }
  return Refusal{error::slow_down};
}

Answer Multipart::completed(const Call& call, const CompletedRecord& done) const {
  const auto& [bucket, key, operation, parameters] = call.request;
  XmlWriter xml("CompleteMultipartUploadResult", kS3Namespace);
  xml.add("Location",
          call.http.scheme() + std::string(call.http.headers.get("Host")) + call.http.raw_path);
  xml.add("Bucket", bucket);
  xml.add("Key", key);
  xml.add("ETag", '"' + done.etag + '"');
  add_checksums(done.checksums, xml);
  HttpResponse response = xml_answer(xml);
  if (!done.version.empty()) response.headers.set("x-amz-version-id", done.version);
  TRY(add_expiration_of_write(context_, call, done.etag, nullptr, response.headers));
  return response;
}

}  // namespace keelson::api::s3

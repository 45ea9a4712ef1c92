// Writes, reads and deletes objects, and their tags, ACLs and locks.
#include "scenarios/node/requests/s3.h"

namespace keelson::scenarios::requests {

namespace {

constexpr const char* kBypass = "x-amz-bypass-governance-retention";

void put_object(Client& client) {
  Dice& dice = client.dice();
  const Target target = draw_object(client);
  Request request = s3_request(client, "PUT", target);
  Version object = draw_properties(client, target, request);
  draw_write_condition(client, target, request);
  request.body = draw_body(client, "0|1|9|16|17|64|65|200");
  const std::string algorithm = dice.maybe(2, "MD5|CRC32|CRC32C|CRC64NVME|SHA256");
  const bool is_damaged = !algorithm.empty() && dice.one_in(12);
  add(request.headers, {{algorithm == "MD5" ? "content-md5" : checksum_header(algorithm),
                         digest_of(algorithm, is_damaged ? "other" : request.body)}});
  if (dice.one_in(6)) request.style = tours::Style::chunks;
  if (algorithm.starts_with("CRC") && dice.one_in(4)) request.style = tours::Style::unsigned_chunks;
  set_body(object, request.body, when(algorithm != "MD5", algorithm));
  client.write(request, [&](Prediction& must) {
    const bool is_vouched_for = !algorithm.empty() || must.request.style == tours::Style::plain ||
                                must.request.style == tours::Style::chunks;
    must.refuse_if(!is_vouched_for && (!object.lock.mode.empty() || object.lock.hold == "ON"),
                   "400 InvalidRequest");
    must.refuse_if(is_damaged, "400 BadDigest");
    add_facts(must, object);
    check_date_of_lock(must, object.lock);
    if (open_bucket(must, target, permissions_to_write(must)) == nullptr ||
        !store_object(must, target, object, "Put"))
      return;
    set(must.headers, {{"etag", object.etag},
                       {checksum_header(object.checksum.algorithm), object.checksum.value},
                       {"x-amz-checksum-type", "FULL_OBJECT"}});
  });
}

void predict_copy(Prediction& must, const Target& source, const Target& target, Version object) {
  const bool keeps_tags = must.header("x-amz-tagging-directive") != "REPLACE";
  const bool keeps_metadata = must.header("x-amz-metadata-directive") != "REPLACE";
  if (keeps_tags) object.tags.clear();
  add_facts(must, object);
  const Version* const original = open_source(must, source);
  check_date_of_lock(must, object.lock);
  must.refuse_if(source.bucket == target.bucket && source.key == target.key && keeps_metadata &&
                     is_among(source.version, "|null") &&
                     must.header("x-amz-storage-class").empty(),
                 "400 InvalidRequest");
  if (original != nullptr) {
    set_body(object, original->body,
             either(must.header("x-amz-checksum-algorithm"), original->checksum.algorithm));
    if (keeps_tags && !original->tags.empty()) {
      must.refuse_if(!is_allowed(must, source, "GetObjectTagging") ||
                         !is_allowed(must, target, "PutObjectTagging"),
                     kAccessDenied);
      object.tags = original->tags;
    }
    if (keeps_metadata) {
      const std::string storage_class = get(object.headers, "x-amz-storage-class");
      object.headers = original->headers;
      object.headers.erase("x-amz-storage-class");
      set(object.headers, {{"x-amz-storage-class", storage_class}});
    }
  }
  if (open_bucket(must, target, permissions_to_write(must)) == nullptr ||
      !store_object(must, target, object, "Copy"))
    return;
  must.body =
      element("CopyObjectResult",
              elements({{"LastModified", kAny}, {"ETag", object.etag}}) + xml_of(object.checksum));
}

void copy_object(Client& client) {
  Dice& dice = client.dice();
  const Target target = draw_object(client);
  Request request = s3_request(client, "PUT", target);
  const Target source = draw_source(client, request);
  const Version object = draw_properties(client, target, request);
  draw_write_condition(client, target, request);
  add(request.headers, {{"x-amz-metadata-directive", dice.maybe(2, "COPY|REPLACE")},
                        {"x-amz-tagging-directive", dice.maybe(2, "COPY|REPLACE")},
                        {"x-amz-checksum-algorithm", dice.maybe(4, "CRC32|SHA256")}});
  client.write(request, [&](Prediction& must) { predict_copy(must, source, target, object); });
}

// --- reading ---

// The bounds of a Range header. Either may be missing.
struct Range {
  std::string first;
  std::string last;
};

void predict_bytes(Prediction& must, const Version& object, const Range& range) {
  const std::int64_t size = std::ssize(object.body);
  const std::string part = get(must.request.parameters, "partNumber");
  std::int64_t begin = 0;
  std::int64_t end = size;
  std::string checksum = object.checksum.value;
  if (!part.empty()) {
    const Texts parts = object.parts.empty() ? Texts{object.body} : object.parts;
    const std::size_t index = std::stoul(part) - 1;
    if (must.refuse_if(index >= parts.size(), "416 InvalidRange")) return;
    for (std::size_t i = 0; i < index; ++i) begin += std::ssize(parts[i]);
    end = begin + std::ssize(parts[index]);
    if (end > begin) must.status = 206;
    if (!object.parts.empty()) {
      must.headers["x-amz-mp-parts-count"] = decimal(std::ssize(parts));
      checksum =
          when(object.parts_have_checksums, digest_of(object.checksum.algorithm, parts[index]));
    }
  } else if (!must.header("range").empty() &&
             either(must.header("if-range"), object.etag) == object.etag) {
    const std::int64_t last = std::stoll(either(range.last, "9999"));
    const std::int64_t first =
        range.first.empty() ? std::max<std::int64_t>(size - last, 0) : std::stoll(range.first);
    // A range that ends before it begins is ignored.
    if (range.first.empty() || first <= last) {
      if (must.refuse_if(first >= size, "416 InvalidRange")) return;
      begin = first;
      if (!range.first.empty()) end = std::min(last + 1, size);
      if (end - begin < size) checksum.clear();
      must.status = 206;
    }
  }
  if (must.status == 206)
    must.headers["content-range"] =
        concat({"bytes ", decimal(begin), "-", decimal(end - 1), "/", decimal(size)});
  if (!checksum.empty() && !must.header("x-amz-checksum-mode").empty())
    set(must.headers, {{checksum_header(object.checksum.algorithm), checksum},
                       {"x-amz-checksum-type", object.checksum.type}});
  if (must.request.method == "GET") must.body = object.body.substr(begin, end - begin);
}

void predict_get(Prediction& must, const Target& target, const Range& range) {
  const std::string type = get(must.request.parameters, "response-content-type");
  must.refuse_if(!type.empty() && must.caller.kind == Caller::Kind::anonymous,
                 "400 InvalidRequest");
  const Version* const object = open_version(must, target, "GetObject");
  if (object == nullptr) return;
  must.status = status_by_conditions(must, *object, "");
  if (must.refuse_if(must.status == 412, "412 PreconditionFailed")) return;
  must.headers.insert(object->headers.begin(), object->headers.end());
  set(must.headers, {{"etag", object->etag}, {"last-modified", kAny}});
  if (is_allowed(must, target, "GetObjectRetention"))
    set(must.headers, {{"x-amz-object-lock-mode", object->lock.mode},
                       {"x-amz-object-lock-retain-until-date", object->lock.date}});
  if (is_allowed(must, target, "GetObjectLegalHold"))
    set(must.headers, {{"x-amz-object-lock-legal-hold", object->lock.hold}});
  if (target.version.empty()) predict_expiry(must, target, *object);
  if (must.status == 304) return;
  must.headers.emplace("content-type", "binary/octet-stream");
  set(must.headers, {{"content-type", type}, {"accept-ranges", "bytes"}});
  if (!object->tags.empty() && is_allowed(must, target, "GetObjectTagging"))
    must.headers["x-amz-tagging-count"] = decimal(std::ssize(object->tags));
  predict_bytes(must, *object, range);
}

void get_object(Client& client) {
  constexpr Text kOffsets = "||0|1|8|9|16|31|32|63|64|65|130|199|200";
  Dice& dice = client.dice();
  const Target target = draw_version(client);
  Request request = s3_request(client, dice.one_of("GET|GET|GET|HEAD"), target);
  draw_read_conditions(client, target, "", request);
  const Range range{dice.one_of(kOffsets), dice.one_of(kOffsets)};
  if (dice.one_in(3) && !(range.first + range.last).empty()) {
    add(request.headers, {{"range", concat({"bytes=", range.first, "-", range.last})},
                          {"if-range", dice.one_in(4) ? draw_etag(client, target) : ""}});
  } else {
    add(request.parameters, {{"partNumber", dice.maybe(4, "1|1|2|3")}});
  }
  add(request.headers, {{"x-amz-checksum-mode", dice.maybe(2, "ENABLED")}});
  add(request.parameters, {{"response-content-type", dice.maybe(12, "text/html")}});
  client.read(request, [&](Prediction& must) { predict_get(must, target, range); });
}

std::string xml_of_parts(const Prediction& must, const Version& object) {
  const std::int64_t count = std::ssize(object.parts);
  std::string xml = when(count > 0, element("PartsCount", decimal(count)));
  if (!object.parts_have_checksums) return xml;
  const std::int64_t marker = std::stoll(either(must.header("x-amz-part-number-marker"), "0"));
  const std::int64_t limit = std::stoll(either(must.header("x-amz-max-parts"), "1000"));
  std::int64_t next = marker;
  for (; next < std::min(count, marker + limit); ++next) {
    const std::string& algorithm = object.checksum.algorithm;
    xml += element("Part",
                   elements({{"PartNumber", decimal(next + 1)},
                             {"Size", decimal(std::ssize(object.parts[next]))},
                             {"Checksum" + algorithm, digest_of(algorithm, object.parts[next])}}));
  }
  return xml + elements({{"PartNumberMarker", decimal(marker)},
                         {"NextPartNumberMarker", decimal(next)},
                         {"MaxParts", decimal(limit)},
                         {"IsTruncated", boolean(limit > 0 && next < count)}});
}

void get_object_attributes(Client& client) {
  Dice& dice = client.dice();
  const Target target = draw_version(client);
  Request request = s3_request(client, "GET", target, "attributes");
  Texts asked(3);
  for (std::string& each : asked)
    each = dice.one_of("ETag|Checksum|ObjectParts|ObjectParts|StorageClass|ObjectSize");
  add(request.headers, {{"x-amz-object-attributes", join(asked, ",")},
                        {"x-amz-max-parts", dice.maybe(2, "0|1|2")},
                        {"x-amz-part-number-marker", dice.maybe(2, "1|2|5")}});
  client.read(request, [&](Prediction& must) {
    const Version* const object = open_version(must, target, "GetObject|GetObjectAttributes");
    if (object == nullptr) return;
    Fields all;
    set(all, {{"ETag", replaced(object->etag, "\"", "")},
              {"Checksum", xml_of(object->checksum)},
              {"ObjectParts", xml_of_parts(must, *object)},
              {"StorageClass", storage_class_of(*object)},
              {"ObjectSize", decimal(std::ssize(object->body))}});
    for (const auto& [name, value] : all)
      must.body += when(contains(asked, name), element(name, value));
    must.body = element("GetObjectAttributesResponse", must.body);
    must.headers["last-modified"] = kAny;
  });
}

// --- deleting ---

struct Deletion {
  Target target;
  std::string etag;
};

bool may_delete(Prediction& must, const Deletion& deletion) {
  const auto& [target, etag] = deletion;
  must.facts.erase("s3:if-match");
  set(must.facts, {{"s3:if-match", etag}});
  // An ETag tells about the current version, so no version id changes the name of that permission.
  return is_allowed(must, target, "DeleteObject") &&
         (is_among(etag, "|*") || is_allowed(must, target, "GetObject", /*names_version=*/false)) &&
         (must.header(kBypass) != "true" || is_allowed(must, target, "BypassGovernanceRetention"));
}

std::string error_of(Prediction& must, const Deletion& deletion) {
  const Target& target = deletion.target;
  const Version* const version =
      target.version.empty() ? nullptr : find_version(must.account, target);
  const bool stays = version != nullptr &&
                     is_locked(version->lock, must.account.now, must.header(kBypass) == "true");
  return either(mismatch_of(must, target, deletion.etag), when(stays, kAccessDenied));
}

void send_deletion(Client& client, const Deletion& deletion) {
  const Target& target = deletion.target;
  Request request = s3_request(client, "DELETE", target);
  add(request.headers,
      {{"if-match", deletion.etag}, {kBypass, client.dice().maybe(3, "true|true|false")}});
  client.write(request, [&](Prediction& must) {
    open_bucket(must, target, "");
    if (must.refuse_if(!may_delete(must, deletion), kAccessDenied)) return;
    const std::string error = error_of(must, deletion);
    if (must.refuse_if(!error.empty(), error)) return;
    must.status = 204;
    const std::optional<Version> removed =
        remove_object(must.account, target, "x-amz-version-id", &must);
    if (removed && (removed->is_marker || !target.version.empty()))
      set(must.headers, {{"x-amz-version-id", removed->id},
                         {"x-amz-delete-marker", when(removed->is_marker, "true")}});
  });
}

Deletion draw_deletion(Client& client, Target target) {
  std::string etag = client.dice().one_in(5) ? draw_etag(client, target) : "";
  target.version = draw_version_id(client, target);
  if (target.version.empty() && client.dice().one_in(10)) etag = "*";
  return {target, etag};
}

void delete_object(Client& client) {
  send_deletion(client, draw_deletion(client, draw_object(client)));
}

void predict_deletions(Prediction& must, const std::vector<Deletion>& deletions, bool is_quiet) {
  must.has_steps();
  const Bucket* const bucket = open_bucket(must, deletions[0].target, "");
  if (bucket == nullptr ||
      must.refuse_if(must.caller.kind == Caller::Kind::anonymous && bucket->policy.text.empty(),
                     kAccessDenied))
    return;
  // Permissions go by the state before the first deletion.
  Texts denials;
  denials.reserve(deletions.size());
  for (const Deletion& each : deletions)
    denials.push_back(when(!may_delete(must, each), kAccessDenied));
  std::int64_t deleted = 0;
  for (std::size_t i = 0; i < deletions.size(); ++i) {
    const Target& target = deletions[i].target;
    std::string xml = elements({{"Key", target.key}, {"VersionId", target.version}});
    if (const std::string error = either(denials[i], error_of(must, deletions[i]));
        !error.empty()) {
      must.body += element("Error", xml + elements({{"Code", error.substr(4)}, {"Message", kAny}}));
      continue;
    }
    const auto removed = remove_object(
        must.account, target, nth("/Deleted", deleted++) + "/DeleteMarkerVersionId", &must);
    if (removed && removed->is_marker)
      xml += elements({{"DeleteMarker", "true"}, {"DeleteMarkerVersionId", removed->id}});
    must.body += when(!is_quiet, element("Deleted", xml));
  }
  must.body = element("DeleteResult", must.body);
}

void delete_objects(Client& client) {
  Dice& dice = client.dice();
  const std::string bucket = draw_bucket(client);
  const std::string quiet = dice.maybe(3, "true|false");
  Request request = s3_request(client, "POST", {bucket}, "delete");
  add(request.headers, {{kBypass, dice.maybe(3, "true")}});
  std::vector<Deletion> deletions(1 + dice.below(3));
  for (Deletion& each : deletions) {
    each = draw_deletion(client, {bucket, dice.one_of(kObjectKeys)});
    request.body += element("Object", elements({{"Key", each.target.key},
                                                {"VersionId", each.target.version},
                                                {"ETag", each.etag}}));
  }
  request.body = element("Delete", request.body + elements({{"Quiet", quiet}}));
  client.write(request,
               [&](Prediction& must) { predict_deletions(must, deletions, quiet == "true"); });
}

// --- tags, ACLs and locks ---

void change_object_tags(Client& client) {
  const Target target = draw_version(client);
  const bool deletes = client.dice().one_in(4);
  Request request = s3_request(client, deletes ? "DELETE" : "PUT", target, "tagging");
  Version wanted;
  if (!deletes) wanted.tags = client.dice().tags();
  request.body = when(!deletes, element("Tagging", element("TagSet", xml_of_tags(wanted.tags))));
  client.write(request, [&](Prediction& must) {
    const std::string verb = deletes ? "Delete" : "Put";
    add_facts(must, wanted);
    Version* const object = open_version(must, target, verb + "ObjectTagging");
    if (object == nullptr) return;
    object->tags = wanted.tags;
    must.status = deletes ? 204 : 200;
    notify(must.account, target, *object, "ObjectTagging:" + verb, &must);
  });
}

void put_object_acl(Client& client) {
  const Target target = draw_version(client);
  const std::string acl =
      client.dice().one_of("private|public-read|public-read|bucket-owner-full-control");
  Request request = s3_request(client, "PUT", target, "acl");
  add(request.headers, {{"x-amz-acl", acl}});
  client.write(request, [&](Prediction& must) {
    if (const Bucket* const bucket = open_bucket(must, target, "PutObjectAcl")) {
      must.refuse_if(acl == "private" && !has_acls(*bucket), "400 AccessControlListNotSupported");
      if (acl == "public-read") check_public_acl(must, *bucket);
    }
    if (Version* const object = open_version(must, target, "PutObjectAcl")) object->acl = acl;
  });
}

void get_tags_or_acl(Client& client) {
  const Target target = draw_version(client);
  const bool is_acl = client.dice().one_in(2);
  client.read(s3_request(client, "GET", target, is_acl ? "acl" : "tagging"), [&](Prediction& must) {
    const Version* const object =
        open_version(must, target, is_acl ? "GetObjectAcl" : "GetObjectTagging");
    if (object == nullptr) return;
    must.body = is_acl ? xml_of_acl(object->acl == "public-read")
                       : element("Tagging", element("TagSet", xml_of_tags(object->tags)));
  });
}

Lock* open_lock(Prediction& must, const Target& target, Text actions) {
  const Bucket* const bucket = open_bucket(must, target, actions);
  if (bucket == nullptr ||
      must.refuse_if(!bucket->settings.contains("object-lock"), "400 InvalidRequest"))
    return nullptr;
  Version* const object = open_version(must, target, "");
  must.headers.erase("x-amz-version-id");
  return object == nullptr ? nullptr : &object->lock;
}

std::string xml_of_lock(const Lock& lock, bool is_hold) {
  return is_hold ? element("LegalHold", element("Status", lock.hold))
                 : element("Retention",
                           elements({{"Mode", lock.mode}, {"RetainUntilDate", lock.date}}));
}

void put_lock(Client& client, const Target& target, bool is_hold) {
  Dice& dice = client.dice();
  Version properties;
  Lock& wanted = properties.lock;
  if (is_hold) wanted.hold = dice.one_of("ON|OFF");
  if (!is_hold && !dice.one_in(5)) wanted = draw_retention(client);
  const bool bypasses = !is_hold && dice.one_in(3);
  Request request = s3_request(client, "PUT", target, is_hold ? "legal-hold" : "retention");
  add(request.headers, {{kBypass, when(bypasses, "true")}});
  request.body = xml_of_lock(wanted, is_hold);
  client.write(request, [&](Prediction& must) {
    add_facts(must, properties);
    check_date_of_lock(must, wanted);
    Lock* const lock =
        open_lock(must, target,
                  is_hold ? "PutObjectLegalHold"
                          : "PutObjectRetention|" + when(bypasses, "BypassGovernanceRetention"));
    if (lock == nullptr) return;
    const bool extends = wanted.mode == lock->mode && wanted.until >= lock->until;
    if (is_hold) {
      lock->hold = wanted.hold;
    } else if (!must.refuse_if(!extends && is_locked({lock->mode, lock->until, "", ""},
                                                     must.account.now, bypasses),
                               kAccessDenied)) {
      *lock = {wanted.mode, wanted.until, wanted.date, lock->hold};
    }
  });
}

void use_lock(Client& client) {
  Dice& dice = client.dice();
  const Target target = draw_version(client);
  const Bucket* const bucket = find(client.account().buckets, target.bucket);
  if (bucket != nullptr && !bucket->settings.contains("object-lock") && !dice.one_in(10)) return;
  const bool is_hold = dice.one_in(3);
  if (!dice.one_in(3)) return put_lock(client, target, is_hold);
  client.read(s3_request(client, "GET", target, is_hold ? "legal-hold" : "retention"),
              [&](Prediction& must) {
                const Lock* const lock =
                    open_lock(must, target, is_hold ? "GetObjectLegalHold" : "GetObjectRetention");
                if (lock != nullptr && !must.refuse_if((is_hold ? lock->hold : lock->mode).empty(),
                                                       "404 NoSuchObjectLockConfiguration"))
                  must.body = xml_of_lock(*lock, is_hold);
              });
}

constexpr Operation kObjectOperations[] = {
    {put_object, 30},     {copy_object, 12},   {get_object, 30},        {get_object_attributes, 5},
    {delete_object, 10},  {delete_objects, 4}, {change_object_tags, 5}, {put_object_acl, 3},
    {get_tags_or_acl, 5}, {use_lock, 20}};

}  // namespace

void delete_version(Client& client, const Target& target) {
  if (target.version != kAny) send_deletion(client, {target, ""});
}

Operations object_operations() {
  return kObjectOperations;
}

}  // namespace keelson::scenarios::requests

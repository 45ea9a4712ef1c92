// Uploads objects in parts.
#include "core/digest/checksums.h"
#include "scenarios/node/requests/s3.h"

namespace keelson::scenarios::requests {

namespace {

constexpr std::size_t kPartBytesMin = 32;

struct UploadName {
  Target target;
  std::string id;
};

void create_upload(Client& client, const Target& target) {
  Request request = s3_request(client, "POST", target, "uploads");
  Version object = draw_properties(client, target, request);
  const std::string algorithm = client.dice().maybe(2, "CRC32|CRC32C|CRC64NVME|SHA256");
  const std::string type = client.dice().maybe(algorithm.empty() ? 20 : 2, "COMPOSITE|FULL_OBJECT");
  add(request.headers, {{"x-amz-checksum-algorithm", algorithm}, {"x-amz-checksum-type", type}});
  object.parts_have_checksums = !algorithm.empty();
  if (!algorithm.empty())
    object.checksum = {algorithm,
                       either(type, algorithm == "CRC64NVME" ? "FULL_OBJECT" : "COMPOSITE"), ""};
  client.write(request, [&](Prediction& must) {
    must.refuse_if(
        !type.empty() && is_among(algorithm, type == "COMPOSITE" ? "|CRC64NVME" : "|SHA256"),
        "400 InvalidRequest");
    add_facts(must, object);
    check_date_of_lock(must, object.lock);
    must.facts["s3:ObjectCreationOperation"] = "false";
    Bucket* const bucket = open_bucket(must, target, permissions_to_write(must));
    if (bucket == nullptr) return;
    check_lock(must, *bucket, object.lock);
    if (object.acl == "public-read") check_public_acl(must, *bucket);
    if (must.is_refused()) return;
    const std::string id = must.id("/UploadId");
    object.written = must.account.now;
    must.account.upload_ids[id] = target.key;
    predict_abort(must, *bucket, bucket->uploads[id] = {target.key, object, {}, ""});
    set(must.headers,
        {{"x-amz-checksum-algorithm", algorithm}, {"x-amz-checksum-type", object.checksum.type}});
    must.body =
        element("InitiateMultipartUploadResult",
                elements({{"Bucket", target.bucket}, {"Key", target.key}, {"UploadId", id}}));
  });
}

void begin_upload(Client& client) {
  create_upload(client, draw_object(client));
}

Upload* find_upload(Account& account, const UploadName& name) {
  Bucket* const bucket = find(account.buckets, name.target.bucket);
  Upload* const upload = bucket == nullptr ? nullptr : find(bucket->uploads, name.id);
  return upload != nullptr && upload->key == name.target.key ? upload : nullptr;
}

// Mostly returns the first upload that is open, so that it gets several parts.
UploadName draw_upload(Client& client) {
  const Target target = draw_object(client);
  const bool takes_any = client.dice().one_in(6);
  Texts ids;
  for (const auto& [id, key] : client.account().upload_ids) {
    UploadName name{{target.bucket, key}, id};
    const Upload* const upload = find_upload(client.account(), name);
    if (!takes_any && upload != nullptr && upload->completion.empty()) return name;
    ids.push_back(id);
  }
  if (!takes_any || ids.empty()) {
    create_upload(client, target);
    return {target, either(client.seen("/UploadId"), "missing")};
  }
  const std::string id = client.dice().among(ids);
  return {
      {target.bucket, client.dice().one_in(5) ? target.key : get(client.account().upload_ids, id)},
      id};
}

Upload copy_of_upload(Client& client, const UploadName& name) {
  const Upload* const upload = find_upload(client.account(), name);
  return upload == nullptr ? Upload() : *upload;
}

Request upload_request(Client& client, Text method, const UploadName& name) {
  Request request = s3_request(client, method, name.target);
  add(request.parameters, {{"uploadId", name.id}});
  return request;
}

Texts etags_in(Text completion) {
  Texts etags;
  for (auto at = completion.find("<ETag>"); at != Bytes::npos;
       at = completion.find("<ETag>", at + 1))
    etags.emplace_back(completion.substr(at, completion.find("</ETag>", at) - at));
  return etags;
}

// Only a completion with the same parts still finds an upload that is complete.
Upload* open_upload(Prediction& must, const UploadName& name, Text actions) {
  Upload* const upload = find_upload(must.account, name);
  if (upload != nullptr && (upload->completion.empty() || must.request.method == "POST")) {
    const Version& begun = upload->completion.empty() ? upload->object : upload->as_begun;
    add_facts(must, begun);
    must.facts["s3:x-amz-storage-class"] = storage_class_of(begun);
  }
  must.facts["s3:ObjectCreationOperation"] = boolean(must.request.method == "POST");
  if (open_bucket(must, name.target, actions) == nullptr) return nullptr;
  const bool is_found =
      upload != nullptr &&
      (upload->completion.empty() || (must.request.method == "POST" &&
                                      etags_in(upload->completion) == etags_in(must.request.body)));
  return must.refuse_if(!is_found, "404 NoSuchUpload") ? nullptr : upload;
}

void upload_part(Client& client) {
  const UploadName name = draw_upload(client);
  const std::string number = client.dice().one_of("1|2|3|5");
  const std::string algorithm = copy_of_upload(client, name).object.checksum.algorithm;
  Request request = upload_request(client, "PUT", name);
  request.body = draw_body(client, "0|31|32|32|33|64|70|130");
  add(request.parameters, {{"partNumber", number}});
  add(request.headers, {{checksum_header(algorithm), digest_of(algorithm, request.body)}});
  client.write(request, [&](Prediction& must) {
    Upload* const upload = open_upload(must, name, "PutObject");
    if (upload == nullptr) return;
    upload->parts[number] = request.body;
    set(must.headers, {{"etag", etag_of(request.body)},
                       {checksum_header(algorithm), digest_of(algorithm, request.body)}});
  });
}

std::string xml_of_part(const Upload& upload, Text body) {
  const std::string& algorithm = upload.object.checksum.algorithm;
  return elements({{"ETag", etag_of(body)}, {"Checksum" + algorithm, digest_of(algorithm, body)}});
}

void copy_part(Client& client) {
  Dice& dice = client.dice();
  const UploadName name = draw_upload(client);
  const std::string number = dice.one_of("1|2|3|5");
  Request request = upload_request(client, "PUT", name);
  const Target source = draw_source(client, request);
  const bool has_range = dice.one_in(2);
  const std::int64_t first = dice.number("0|0|1|32|64");
  const std::int64_t last = first + dice.number("0|31|32|63|64");
  add(request.parameters, {{"partNumber", number}});
  add(request.headers, {{"x-amz-copy-source-range",
                         when(has_range, concat({"bytes=", decimal(first), "-", decimal(last)}))}});
  client.write(request, [&](Prediction& must) {
    const Version* const original = open_source(must, source);
    Upload* const upload = open_upload(must, name, "PutObject");
    if (original == nullptr || upload == nullptr ||
        must.refuse_if(has_range && last >= std::ssize(original->body), "400 InvalidArgument"))
      return;
    const std::string& body = upload->parts[number] =
        has_range ? original->body.substr(first, last + 1 - first) : original->body;
    must.body =
        element("CopyPartResult", element("LastModified", kAny) + xml_of_part(*upload, body));
  });
}

Version assemble(const Upload& upload, const Texts& numbers) {
  Version object = upload.object;
  const Checksum asked = object.checksum;
  std::string md5s;
  std::string checksums;
  for (const std::string& number : numbers) {
    const std::string& part = object.parts.emplace_back(get(upload.parts, number));
    md5s += api::md5(part);
    checksums += api::base64_decode(digest_of(asked.algorithm, part)).value_or("");
  }
  const std::string count = "-" + decimal(std::ssize(numbers));
  set_body(object, join(object.parts, ""), asked.algorithm);
  object.etag = quote(to_hex(api::md5(md5s)) + count);
  if (asked.type == "COMPOSITE")
    object.checksum = {asked.algorithm, asked.type, digest_of(asked.algorithm, checksums) + count};
  return object;
}

void predict_completion(Prediction& must, const UploadName& name, const Texts& numbers,
                        const Fields& listed, Text mistake) {
  must.refuse_if(mistake == "order", "400 InvalidPartOrder");
  Upload* const upload = open_upload(must, name, permissions_to_write(must));
  if (upload == nullptr) return;
  if (upload->completion.empty()) {
    for (const std::string& number : numbers) {
      must.refuse_if(!upload->parts.contains(number) || mistake == "part", "400 InvalidPart");
      must.refuse_if(get(upload->parts, number) != get(listed, number), "400 InvalidPart");
      must.refuse_if(number != numbers.back() && get(upload->parts, number).size() < kPartBytesMin,
                     "400 EntityTooSmall");
    }
    must.refuse_if(
        mistake == "size" || (mistake == "bare" && upload->object.checksum.type == "COMPOSITE"),
        "400 InvalidRequest");
    must.refuse_if(mistake == "checksum", "400 BadDigest");
    Version object = assemble(*upload, numbers);
    if (!store_object(must, name.target, object, "CompleteMultipartUpload")) return;
    upload->as_begun = std::exchange(upload->object, object);
    upload->completion = must.request.body;
  } else {
    must.refuse_if(mistake == "checksum", "400 BadDigest");
    set(must.headers, {{"x-amz-version-id", when(upload->object.id != "null", upload->object.id)},
                       {"x-amz-expiration", must.chosen("x-amz-expiration")}});
  }
  must.body = element("CompleteMultipartUploadResult", elements({{"Location", kAny},
                                                                 {"Bucket", name.target.bucket},
                                                                 {"Key", name.target.key},
                                                                 {"ETag", upload->object.etag}}) +
                                                           xml_of(upload->object.checksum));
}

void complete_upload(Client& client) {
  Dice& dice = client.dice();
  const UploadName name = draw_upload(client);
  const Upload known = copy_of_upload(client, name);
  std::string mistake = known.completion.empty() ? dice.maybe(3, "order|part|size|bare|checksum")
                                                 : dice.maybe(3, "part");
  Texts numbers;
  for (const auto& [number, body] : known.parts) {
    if (!dice.one_in(6)) numbers.push_back(number);
  }
  if (numbers.empty() || dice.one_in(20)) numbers.emplace_back("7");
  if (mistake == "order") numbers.push_back(dice.among(numbers));
  Request request = upload_request(client, "POST", name);
  for (const std::string& number : numbers) {
    const std::string body = mistake == "part" ? "other" : get(known.parts, number);
    request.body += element("Part", element("PartNumber", number) +
                                        xml_of_part(mistake == "bare" ? Upload() : known, body));
  }
  request.body = either(when(mistake.empty(), known.completion),
                        element("CompleteMultipartUpload", request.body));
  const Version object = known.completion.empty() ? assemble(known, numbers) : known.object;
  const Checksum& checksum = object.checksum;
  add(request.headers,
      {{"x-amz-mp-object-size",
        mistake == "size" ? "999" : dice.maybe(3, decimal(std::ssize(object.body)))},
       {"x-amz-checksum-type", dice.maybe(3, checksum.type)},
       {checksum_header(checksum.algorithm), mistake == "checksum"
                                                 ? digest_of(checksum.algorithm, "other")
                                                 : dice.maybe(3, checksum.value)}});
  draw_write_condition(client, name.target, request);
  client.write(request, [&](Prediction& must) {
    predict_completion(must, name, numbers, known.parts, mistake);
  });
}

void abort_upload(Client& client) {
  const UploadName name = draw_upload(client);
  client.write(upload_request(client, "DELETE", name), [&](Prediction& must) {
    must.status = 204;
    if (open_upload(must, name, "AbortMultipartUpload") != nullptr)
      must.account.buckets[name.target.bucket].uploads.erase(name.id);
  });
}

void list_parts(Client& client) {
  const UploadName name = draw_upload(client);
  const std::string marker = client.dice().maybe(2, "1|2|4");
  const std::string limit = client.dice().maybe(2, "0|1|2");
  Request request = upload_request(client, "GET", name);
  add(request.parameters, {{"part-number-marker", marker}, {"max-parts", limit}});
  client.read(request, [&](Prediction& must) {
    const Upload* const upload = open_upload(must, name, "ListMultipartUploadParts");
    if (upload == nullptr) return;
    std::int64_t room = std::stoll(either(limit, "1000"));
    std::string last;
    for (const auto& [number, body] : upload->parts) {
      if (number <= marker || room-- <= 0) continue;
      last = number;
      must.body += element("Part", elements({{"PartNumber", number},
                                             {"LastModified", kAny},
                                             {"Size", decimal(std::ssize(body))}}) +
                                       xml_of_part(*upload, body));
    }
    const bool is_truncated = room < 0 && limit != "0";
    must.body += elements({{"Bucket", name.target.bucket},
                           {"Key", name.target.key},
                           {"UploadId", name.id},
                           {"Initiator", kAny},
                           {"Owner", kAny},
                           {"StorageClass", storage_class_of(upload->object)},
                           {"PartNumberMarker", either(marker, "0")},
                           {"NextPartNumberMarker", when(is_truncated, last)},
                           {"MaxParts", either(limit, "1000")},
                           {"IsTruncated", boolean(is_truncated)},
                           {"ChecksumAlgorithm", upload->object.checksum.algorithm},
                           {"ChecksumType", upload->object.checksum.type}});
    must.body = element("ListPartsResult", must.body);
    predict_abort(must, must.account.buckets[name.target.bucket], *upload);
  });
}

constexpr Operation kUploadOperations[] = {{begin_upload, 3}, {upload_part, 14},
                                           {copy_part, 6},    {complete_upload, 9},
                                           {abort_upload, 1}, {list_parts, 3}};

}  // namespace

Operations upload_operations() {
  return kUploadOperations;
}

}  // namespace keelson::scenarios::requests

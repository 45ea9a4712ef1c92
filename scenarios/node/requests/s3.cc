// The rules are those of docs/node/s3.md, docs/reference/permissions.md and core/s3/README.md.
#include "scenarios/node/requests/s3.h"

#include "core/base/text.h"
#include "core/digest/checksums.h"
#include "core/http/date.h"
#include "core/http/http.h"

namespace keelson::scenarios::requests {

namespace {

bool acl_grants(const Bucket& bucket, const Version* version, Text action) {
  if (!has_acls(bucket) || is_blocked(bucket, "IgnorePublicAcls")) return false;
  if (action == "GetObject") return version != nullptr && version->acl == "public-read";
  return bucket.is_public && is_among(action, "ListBucket|ListBucketVersions");
}

void add_facts_of_headers(Prediction& must) {
  for (const char* const name : {"x-amz-acl", "x-amz-storage-class", "x-amz-metadata-directive",
                                 "if-match", "if-none-match"})
    set(must.facts, {{concat({"s3:", name}), must.header(name)}});
  if (must.caller.kind == Caller::Kind::anonymous) return;
  const bool is_presigned = must.request.style == tours::Style::presigned;
  set(must.facts, {{"s3:authType", is_presigned ? "REST-QUERY-STRING" : "REST-HEADER"},
                   {"s3:signatureAge", "0"}});
}

// Returns null, and refuses the request, unless the target is an object. REQUIRES: its bucket
// exists.
Version* find_object(Prediction& must, const Target& target, Text error_of_marker) {
  Version* const version = find_version(must.account, target);
  if (version != nullptr && !version->is_marker) return version;
  const bool has_versions = must.account.buckets[target.bucket].settings.contains("versioning");
  const bool names_version = !target.version.empty() && (has_versions || target.version != "null");
  const std::string error =
      version != nullptr && names_version
          ? std::string(error_of_marker)
          : absence(must, target, names_version ? "404 NoSuchVersion" : "404 NoSuchKey");
  if (version != nullptr && is_among(error.substr(0, 3), "404|405"))
    must.headers["x-amz-delete-marker"] = "true";
  must.refuse_if(true, error);
  return nullptr;
}

bool lists_etag(Text list, const Version& version) {
  return list == "*" || list.find(replaced(version.etag, "\"", "")) != Text::npos;
}

std::optional<Version> take_version(Bucket& bucket, const std::string& key, Text id) {
  std::vector<Version>& versions = bucket.objects[key];
  std::optional<Version> taken;
  for (auto each = versions.begin(); each != versions.end(); ++each) {
    if (each->id != id) continue;
    taken = *each;
    versions.erase(each);
    break;
  }
  if (versions.empty()) bucket.objects.erase(key);
  return taken;
}

void put_on_top(Account& account, const Target& target, Version& version) {
  Bucket& bucket = account.buckets[target.bucket];
  if (version.id == "null") take_version(bucket, target.key, "null");
  if (version.id != kAny) account.version_ids.push_back(version.id);
  version.serial = ++account.last_serial;
  version.written = account.now;
  std::vector<Version>& versions = bucket.objects[target.key];
  versions.insert(versions.begin(), version);
}

}  // namespace

// --- permissions ---

bool is_blocked(const Bucket& bucket, Text flag) {
  return setting_of(bucket, "publicAccessBlock", flag) == "true";
}

bool has_acls(const Bucket& bucket) {
  return setting_of(bucket, "ownershipControls", "ObjectOwnership") != "BucketOwnerEnforced";
}

void add_facts(Prediction& must, const Version& properties) {
  Texts names;
  for (const auto& [name, value] : properties.tags) names.push_back(name);
  set(must.facts, {{"s3:RequestObjectTag/pet", get(properties.tags, "pet")},
                   {"s3:RequestObjectTagKeys", join(names, "|")},
                   {"s3:object-lock-mode", properties.lock.mode},
                   {"s3:object-lock-legal-hold", properties.lock.hold},
                   {"s3:x-amz-acl", properties.acl},
                   {"s3:ObjectCreationOperation", "true"}});
}

bool is_allowed(const Prediction& must, const Target& target, Text action, bool names_version) {
  Question question{concat({"s3:", action}),
                    concat({kBucketArn, target.bucket, when(!target.key.empty(), "/"), target.key}),
                    must.facts};
  if (names_version && !target.version.empty() && !action.ends_with("Retention") &&
      !action.ends_with("Hold"))
    question.action = replaced(question.action, "Object", "ObjectVersion");
  const Version* const version = find_version(must.account, target);
  set(question.facts,
      {{"s3:VersionId", target.version},
       {"s3:ExistingObjectTag/pet", version == nullptr ? "" : get(version->tags, "pet")}});
  const Bucket* const bucket = find(must.account.buckets, target.bucket);
  if (bucket == nullptr)
    return decide(must.account, must.caller, question, {}) == Decision::allowed;
  const bool is_granted = acl_grants(*bucket, version, action);
  const bool is_restricted = must.caller.kind == Caller::Kind::anonymous &&
                             bucket->policy.is_public() &&
                             is_blocked(*bucket, "RestrictPublicBuckets");
  return (is_granted || !is_restricted) && decide(must.account, must.caller, question,
                                                  bucket->policy, is_granted) == Decision::allowed;
}

std::string permissions_to_write(const Prediction& must) {
  constexpr Member kNeeded[] = {{"x-amz-acl", "|PutObjectAcl"},
                                {"x-amz-tagging", "|PutObjectTagging"},
                                {"x-amz-object-lock-mode", "|PutObjectRetention"},
                                {"x-amz-object-lock-legal-hold", "|PutObjectLegalHold"},
                                {"if-match", "|GetObject"}};
  std::string actions = "PutObject";
  for (const auto& [header, action] : kNeeded)
    actions += when(!must.header(header).empty(), action);
  return actions;
}

std::string absence(const Prediction& must, const Target& target, Text error) {
  Prediction listing = must;
  listing.facts["s3:prefix"] = target.key;
  return std::string(is_allowed(listing, {target.bucket}, "ListBucket") ? error : kAccessDenied);
}

void check_public_acl(Prediction& must, const Bucket& bucket) {
  must.refuse_if(!has_acls(bucket), "400 AccessControlListNotSupported");
  must.refuse_if(is_blocked(bucket, "BlockPublicAcls"), kAccessDenied);
}

Bucket* open_bucket(Prediction& must, const Target& target, Text actions) {
  add_facts_of_headers(must);
  Bucket* const bucket = find(must.account.buckets, target.bucket);
  if (bucket != nullptr) predict_cors(must, *bucket);
  bool is_denied = false;
  // Even an unsigned caller is told that a bucket is missing.
  if (bucket != nullptr || must.caller.kind != Caller::Kind::anonymous) {
    for (const std::string& action : entries_of(actions))
      is_denied |= !action.empty() && !is_allowed(must, target, action);
  }
  must.refuse_if(is_denied || bucket == nullptr, is_denied ? kAccessDenied : "404 NoSuchBucket");
  return is_denied ? nullptr : bucket;
}

Version* open_version(Prediction& must, const Target& target, Text actions) {
  const Bucket* const bucket = open_bucket(must, target, actions);
  if (bucket == nullptr) return nullptr;
  Version* const version = find_object(must, target, "405 MethodNotAllowed");
  if (version == nullptr || must.is_refused()) return nullptr;
  if (bucket->settings.contains("versioning")) must.headers["x-amz-version-id"] = version->id;
  return version;
}

const Version* open_source(Prediction& must, const Target& source) {
  // A copy that takes long sends its headers before it knows them.
  must.is_lost |= !must.chosen("transfer-encoding").empty();
  add_facts_of_headers(must);
  must.facts["s3:x-amz-copy-source"] = concat({source.bucket, "/", source.key});
  const Bucket* const bucket = find(must.account.buckets, source.bucket);
  if (must.refuse_if(!is_allowed(must, source, "GetObject"), kAccessDenied)) return nullptr;
  if (must.refuse_if(bucket == nullptr, "404 NoSuchBucket") || bucket == nullptr) return nullptr;
  const Version* const version = find_object(must, source, "400 InvalidRequest");
  if (version == nullptr) return nullptr;
  must.refuse_if(status_by_conditions(must, *version, "x-amz-copy-source-") != 200,
                 "412 PreconditionFailed");
  if (bucket->settings.contains("versioning"))
    must.headers["x-amz-copy-source-version-id"] = version->id;
  return version;
}

// --- state ---

std::string setting_of(const Bucket& bucket, Text setting, Text name) {
  const std::string document = get(bucket.settings, setting);
  const std::size_t tag = document.find(concat({"<", name, ">"}));
  const std::size_t begin = tag + name.size() + 2;
  return tag == Text::npos ? "" : document.substr(begin, document.find('<', begin) - begin);
}

Version* find_version(Account& account, const Target& target) {
  Bucket* const bucket = find(account.buckets, target.bucket);
  if (bucket == nullptr || !bucket->objects.contains(target.key)) return nullptr;
  for (Version& each : bucket->objects[target.key]) {
    if (target.version.empty() || each.id == target.version) return &each;
  }
  return nullptr;
}

bool is_locked(const Lock& lock, std::int64_t now, bool bypasses) {
  return lock.hold == "ON" || (lock.until > now && !(bypasses && lock.mode == "GOVERNANCE"));
}

// RFC 9110 §13.2.2. A drawn date lies long before or long after every write.
int status_by_conditions(const Prediction& must, const Version& version, Text prefix) {
  const auto header = [&](Text name) { return must.header(concat({prefix, name})); };
  const std::string wanted = header("if-match");
  const std::string unwanted = header("if-none-match");
  if (wanted.empty() ? is_like(header("if-unmodified-since"), "* 2000 *")
                     : wanted.starts_with("W/") || !lists_etag(wanted, version))
    return 412;
  return (unwanted.empty() ? is_like(header("if-modified-since"), "* 2100 *")
                           : lists_etag(unwanted, version))
             ? 304
             : 200;
}

std::string mismatch_of(const Prediction& must, const Target& target, Text wanted) {
  if (wanted.empty()) return "";
  const Version* const current = find_version(must.account, {target.bucket, target.key});
  if (current != nullptr && !current->is_marker)
    return when(!lists_etag(wanted, *current), "412 PreconditionFailed");
  // A copy hides only whether its source exists.
  return must.header("x-amz-copy-source").empty() ? absence(must, target, "404 NoSuchKey")
                                                  : "404 NoSuchKey";
}

void check_lock(Prediction& must, const Bucket& bucket, const Lock& lock) {
  must.refuse_if(
      !bucket.settings.contains("object-lock") && (!lock.mode.empty() || lock.hold == "ON"),
      "400 InvalidRequest");
  check_date_of_lock(must, lock);
}

void check_date_of_lock(Prediction& must, const Lock& lock) {
  must.refuse_if(!lock.mode.empty() && lock.until <= must.account.now, "400 InvalidArgument");
}

bool store_object(Prediction& must, const Target& target, Version& object, Text event) {
  const Bucket& bucket = must.account.buckets[target.bucket];
  const Version* const current = find_version(must.account, target);
  const std::string mismatch = mismatch_of(must, target, must.header("if-match"));
  must.refuse_if(!mismatch.empty(), mismatch);
  must.refuse_if(must.header("if-none-match") == "*" && current != nullptr && !current->is_marker,
                 "412 PreconditionFailed");
  if (must.header("x-amz-acl") == "public-read") check_public_acl(must, bucket);
  check_lock(must, bucket, object.lock);
  if (must.is_refused()) return false;

  if (!bucket.settings.contains("object-lock")) object.lock = {};
  const std::string mode = setting_of(bucket, "object-lock", "Mode");
  if (object.lock.mode.empty() && !mode.empty()) {
    const std::int64_t days = std::stoll(either(setting_of(bucket, "object-lock", "Days"), "365"));
    object.lock = {mode, must.account.now + days * kDay, kAny, object.lock.hold};
  }
  object.id = "null";
  if (setting_of(bucket, "versioning", "Status") == "Enabled") {
    object.id = must.headers["x-amz-version-id"] = must.id("x-amz-version-id");
    must.demand(!contains(must.account.version_ids, object.id), "the version's id should be new");
  }
  put_on_top(must.account, target, object);
  predict_expiry(must, target, object);
  notify(must.account, target, object, concat({"ObjectCreated:", event}), &must);
  return true;
}

std::optional<Version> remove_object(Account& account, const Target& target, Text path_of_id,
                                     Prediction* cause) {
  Bucket& bucket = account.buckets[target.bucket];
  const std::string versioning = setting_of(bucket, "versioning", "Status");
  const std::string event =
      cause == nullptr ? "LifecycleExpiration:Delete" : "ObjectRemoved:Delete";
  if (versioning.empty() || !target.version.empty()) {
    std::optional<Version> taken = take_version(bucket, target.key, either(target.version, "null"));
    if (taken) notify(account, target, *taken, event, cause);
    return taken;
  }
  Version marker;
  marker.is_marker = true;
  marker.id = versioning != "Enabled" ? "null" : cause == nullptr ? kAny : cause->id(path_of_id);
  put_on_top(account, target, marker);
  notify(account, target, marker, event + "MarkerCreated", cause);
  return marker;
}

void set_body(Version& object, const std::string& body, Text algorithm) {
  object.body = body;
  object.etag = etag_of(body);
  object.checksum = {either(algorithm, "CRC64NVME"), "FULL_OBJECT", ""};
  object.checksum.value = digest_of(object.checksum.algorithm, body);
}

std::string etag_of(Text body) {
  return quote(to_hex(api::md5(body)));
}

std::string digest_of(Text algorithm, Text body) {
  using enum api::DigestKind;
  constexpr std::pair<Text, api::DigestKind> kKinds[] = {{"MD5", md5},
                                                         {"CRC32", crc32},
                                                         {"CRC32C", crc32c},
                                                         {"CRC64NVME", crc64nvme},
                                                         {"SHA256", sha256}};
  for (const auto& [name, kind] : kKinds) {
    if (name == algorithm) return api::base64_encode(api::digest(kind, body));
  }
  return "";
}

std::string checksum_header(Text algorithm) {
  return "x-amz-checksum-" + to_lower(algorithm);
}

std::string xml_of(const Checksum& checksum) {
  return elements(
      {{"Checksum" + checksum.algorithm, checksum.value}, {"ChecksumType", checksum.type}});
}

std::string xml_of_tags(const Fields& tags) {
  std::string xml;
  for (const auto& [name, value] : tags)
    xml += element("Tag", elements({{"Key", name}, {"Value", value}}));
  return xml;
}

std::string xml_of_acl(bool is_public) {
  const std::string everyone = element("URI", "http://acs.amazonaws.com/groups/global/AllUsers");
  const std::string grants = elements(
      {{"Grant", elements({{"Grantee", kAny}, {"Permission", "FULL_CONTROL"}})},
       {"Grant", when(is_public, elements({{"Grantee", everyone}, {"Permission", "READ"}}))}});
  return element("AccessControlPolicy", elements({{"Owner", kAny}, {"AccessControlList", grants}}));
}

std::string storage_class_of(const Version& version) {
  return either(get(version.headers, "x-amz-storage-class"), "STANDARD");
}

// Draws the parts that several requests to S3 have.

Target draw_object(Client& client) {
  return {draw_bucket(client), client.dice().one_of(kObjectKeys)};
}

Target draw_version(Client& client) {
  Target target = draw_object(client);
  if (find_version(client.account(), target) == nullptr)
    target.key = client.dice().one_of(kObjectKeys);
  target.version = draw_version_id(client, target);
  return target;
}

std::string draw_version_id(Client& client, const Target& target) {
  Dice& dice = client.dice();
  Account& account = client.account();
  if (dice.one_in(2)) return "";
  if (dice.one_in(6) || find_version(account, target) == nullptr)
    return dice.one_in(2) ? "null" : dice.among(account.version_ids);
  const std::vector<Version>& versions = account.buckets[target.bucket].objects[target.key];
  const std::string& id = versions[dice.below(versions.size())].id;
  return when(id != kAny, id);
}

std::string draw_etag(Client& client, const Target& target) {
  const Version* const version = find_version(client.account(), target);
  return version == nullptr || version->is_marker || client.dice().one_in(3) ? etag_of("other")
                                                                             : version->etag;
}

std::string draw_body(Client& client, Text sizes) {
  std::string body(client.dice().number(sizes), ' ');
  for (char& c : body) c = static_cast<char>('a' + client.dice().below(26));
  return body;
}

Lock draw_retention(Client& client) {
  const std::int64_t until =
      client.account().now + client.dice().number("1000|1000|1800|173000|173000|-1000");
  return {client.dice().one_of("GOVERNANCE|GOVERNANCE|COMPLIANCE"), until,
          api::iso_date(until * 1000), ""};
}

Request s3_request(Client& client, Text method, const Target& target, Text setting) {
  Request request{.method = std::string(method),
                  .path = concat({"/", target.bucket, when(!target.key.empty(), "/"), target.key})};
  if (!setting.empty()) request.parameters.push_back({std::string(setting), ""});
  add(request.parameters, {{"versionId", target.version}});
  if (client.dice().one_in(8)) request.style = tours::Style::presigned;
  // A node without keys has other rules for pages.
  if (client.has_keys() && !target.key.empty())
    add(request.headers,
        {{"origin", client.dice().maybe(8, "http://a.test|http://b.test|https://a.test")}});
  return request;
}

Version draw_properties(Client& client, const Target& target, Request& request) {
  Dice& dice = client.dice();
  Version object;
  set(object.headers, {{"content-type", dice.maybe(4, "text/csv|image/png")},
                       {"cache-control", dice.maybe(8, "no-cache")},
                       {"x-amz-meta-colour", dice.maybe(4, "red|blue")},
                       {"x-amz-storage-class", dice.maybe(5, "STANDARD|STANDARD_IA")}});
  for (const auto& [name, value] : object.headers) add(request.headers, {{name, value}});
  if (storage_class_of(object) == "STANDARD") object.headers.erase("x-amz-storage-class");
  if (dice.one_in(2)) object.tags = dice.tags();
  Texts tags;
  for (const auto& [name, value] : object.tags) tags.push_back(concat({name, "=", value}));
  object.acl =
      dice.maybe(4, "private|public-read|public-read|bucket-owner-read|bucket-owner-full-control");
  const Bucket* const bucket = find(client.account().buckets, target.bucket);
  const std::size_t rarity = bucket != nullptr && bucket->settings.contains("object-lock") ? 4 : 40;
  if (dice.one_in(rarity)) object.lock = draw_retention(client);
  object.lock.hold = dice.maybe(rarity, "ON|OFF");
  add(request.headers, {{"x-amz-tagging", join(tags, "&")},
                        {"x-amz-acl", object.acl},
                        {"x-amz-object-lock-mode", object.lock.mode},
                        {"x-amz-object-lock-retain-until-date", object.lock.date},
                        {"x-amz-object-lock-legal-hold", object.lock.hold}});
  return object;
}

void draw_write_condition(Client& client, const Target& target, Request& request) {
  const std::size_t kind = client.dice().below(16);
  if (kind == 0) add(request.headers, {{"if-none-match", "*"}});
  if (kind == 1) add(request.headers, {{"if-match", "*"}});
  if (kind == 2 || kind == 3) add(request.headers, {{"if-match", draw_etag(client, target)}});
}

void draw_read_conditions(Client& client, const Target& target, Text prefix, Request& request) {
  Dice& dice = client.dice();
  if (!dice.one_in(3)) return;
  const std::string etag = draw_etag(client, target);
  const std::string etags =
      concat({etag, "|*|\"x\", ", etag, "|W/", etag, "|", replaced(etag, "\"", "")});
  constexpr Text kHttpDates = "Sat, 01 Jan 2000 00:00:00 GMT|Fri, 01 Jan 2100 00:00:00 GMT";
  add(request.headers, {{concat({prefix, "if-match"}), dice.maybe(3, etags)},
                        {concat({prefix, "if-none-match"}), dice.maybe(3, etags)},
                        {concat({prefix, "if-modified-since"}), dice.maybe(3, kHttpDates)},
                        {concat({prefix, "if-unmodified-since"}), dice.maybe(3, kHttpDates)}});
}

Target draw_source(Client& client, Request& request) {
  Target source = draw_version(client);
  add(request.headers, {{"x-amz-copy-source",
                         concat({client.dice().maybe(2, "/"), source.bucket, "/",
                                 api::percent_encode(source.key, true),
                                 when(!source.version.empty(), "?versionId="), source.version})}});
  draw_read_conditions(client, source, "x-amz-copy-source-", request);
  return source;
}

}  // namespace keelson::scenarios::requests

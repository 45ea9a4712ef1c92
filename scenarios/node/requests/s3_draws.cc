// Draws the parts that several requests to S3 have.
#include "core/http/date.h"
#include "core/http/http.h"
#include "scenarios/node/requests/s3.h"

namespace keelson::scenarios::requests {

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

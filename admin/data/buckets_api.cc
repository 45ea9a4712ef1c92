// Tested by tests/admin/buckets_api_test.cc.
#include "admin/data/buckets_api.h"

#include <boost/json.hpp>

#include "admin/data/bucket_settings.h"
#include "admin/data/object_actions.h"
#include "admin/data/object_links.h"
#include "admin/requests/catalogue.h"
#include "admin/requests/data_request.h"
#include "admin/requests/json_body.h"
#include "core/http/date.h"
#include "core/http/xml.h"
#include "core/s3/store/records.h"

namespace keelson::admin {

namespace json = boost::json;

namespace {

constexpr std::size_t kObjectsOnPage = 100;
constexpr std::size_t kObjectsOnPageMax = 1000;

// A file that somebody has put there must not act in the console's name, whatever it is.
void make_harmless(api::HttpResponse& response, std::string_view key) {
  const std::string name(key.substr(key.rfind('/') + 1));
  response.headers.set("Content-Disposition",
                       "attachment; filename*=UTF-8''" + api::percent_encode(name));
  response.headers.set("Content-Security-Policy", "sandbox; default-src 'none'");
  response.headers.set("X-Content-Type-Options", "nosniff");
  response.headers.set("Cache-Control", "no-store");
}

}  // namespace

api::S3Adapter& BucketsApi::s3() {
  if (!s3_) {
    s3_ = std::make_unique<api::S3Adapter>(clock_, scheduler_, random_, store_, nullptr, options_);
  }
  return *s3_;
}

bool BucketsApi::is_upload(std::string_view method, std::string_view rest) {
  const std::vector<std::string> segments = segments_of(rest);
  return method == "PUT" && segments.size() == 4 && segments[2] == "objects";
}

api::HttpResponse BucketsApi::handle(const api::HttpRequest& request, const Caller& caller,
                                     std::string_view rest, Deadline deadline) {
  TRY(const NamedPath path,
      NamedPath::of(rest, {"acl", "objects", "objects/", "settings", "versioning", "lock", "rules",
                           "rules/", "deletions", "versions", "versions/", "locks/", "links/"}));
  TRY(expect_allowed(request, caller));
  if (path.name.empty()) return buckets(request, deadline);
  if (path.part.empty()) return bucket(request, path.name, deadline);
  if (path.part == "acl") return set_acl(request, path.name, deadline);
  if (path.part == "objects") {
    return path.id ? object(request, path.name, *path.id, deadline)
                   : objects(request, path.name, deadline);
  }
  const BucketCall call{s3(), request, path.name, deadline};
  if (path.part == "settings") return describe_settings(call);
  if (path.part == "versioning") return set_versioning(call);
  if (path.part == "lock") return set_default_lock(call);
  if (path.part == "rules") return path.id ? remove_rule(call, *path.id) : add_rule(call);
  if (path.part == "deletions") return delete_many(call);
  if (!path.id) return list_versions(call);
  TRY(const std::string key, object_key_of(*path.id));
  if (path.part == "versions") return restore_version(call, key);
  if (path.part == "locks") return object_lock(call, key);
  access::Users users(clock_, random_, store_);
  return make_link(call, key, checks_signatures_ ? &users : nullptr);
}

api::HttpResponse BucketsApi::buckets(const api::HttpRequest& request, Deadline deadline) {
  if (request.method == "POST") return create(request, deadline);
  const auto add = [](json::array& list, const std::string& name,
                      const kv::VersionedValue& record) {
    const auto entry = api::s3::BucketEntry::decode(record.value);
    if (!entry || entry->is_deleted) return;
    list.push_back(json::object{{"name", name}, {"created_at", api::iso_date(entry->created_ms)}});
  };
  return list_names(
      request, store_,
      {.member = "buckets", .key_beginning = api::s3::bucket_entry_key({}), .add = add}, deadline);
}

api::HttpResponse BucketsApi::create(const api::HttpRequest& request, Deadline deadline) {
  TRY(const JsonBody body, JsonBody::of(request, {"bucket_name", "acl"}));
  TRY(const std::string name, body.text("bucket_name"));
  TRY(const std::string acl, body.text_or("acl", "private"));
  // To S3, whoever creates a bucket of their own again has succeeded.
  if (s3().context().store.find_bucket(name, deadline)) {
    return api::json_error(409, "already_exists", "there is a bucket of this name");
  }
  TRY(ask_s3(s3(), request, {"PUT", target_of(name), {{"x-amz-acl", acl}}}, deadline));
  return json_answer(201, json::object{{"name", name}, {"acl", acl}});
}

api::HttpResponse BucketsApi::bucket(const api::HttpRequest& request, const std::string& name,
                                     Deadline deadline) {
  TRY(expect_method(request, {"GET", "HEAD", "DELETE"}));
  if (!is_read(request)) {
    TRY(ask_s3(s3(), request, {"DELETE", target_of(name)}, deadline));
    return no_content();
  }
  const auto found = s3().context().store.find_bucket(name, deadline);
  if (!found) {
    const api::s3::Refusal& refusal = found.error();
    if (refusal.error.status >= 500) return leader_unavailable(refusal.error.message, false);
    const bool is_missing = refusal.error.status == 404;
    return api::json_error(is_missing ? 404 : 400, is_missing ? "not_found" : "invalid_request",
                           refusal.error.message);
  }
  return json_answer(200,
                     json::object{{"name", name},
                                  {"created_at", api::iso_date(found->record.created_ms)},
                                  {"acl", found->record.public_read ? "public-read" : "private"}});
}

api::HttpResponse BucketsApi::set_acl(const api::HttpRequest& request, const std::string& name,
                                      Deadline deadline) {
  TRY(expect_method(request, {"PUT"}));
  TRY(const JsonBody body, JsonBody::of(request, {"acl"}));
  TRY(const std::string acl, body.text("acl"));
  TRY(ask_s3(s3(), request, {"PUT", target_of(name) + "?acl", {{"x-amz-acl", acl}}}, deadline));
  return no_content();
}

api::HttpResponse BucketsApi::objects(const api::HttpRequest& request, const std::string& name,
                                      Deadline deadline) {
  TRY(expect_method(request, {"GET", "HEAD"}));
  TRY(const PageRequest page, PageRequest::of(request, kObjectsOnPage, kObjectsOnPageMax));
  std::string target = target_of(name) +
                       "?list-type=2&encoding-type=url&max-keys=" + std::to_string(page.limit) +
                       "&prefix=" + api::percent_encode(page.prefix);
  if (const std::string delimiter = query_value(request, "delimiter"); !delimiter.empty()) {
    target += "&delimiter=" + api::percent_encode(delimiter);
  }
  if (!page.next_token.empty()) {
    target += "&continuation-token=" + api::percent_encode(page.next_token);
  }
  TRY(const S3Answer listed, ask_s3(s3(), request, {"GET", target}, deadline));
  json::object answer = listing_of(listed.document);
  const std::string_view token = listed.document.get("NextContinuationToken");
  if (!token.empty()) answer["next_token"] = token;
  return json_answer(200, answer);
}

api::HttpResponse BucketsApi::object(const api::HttpRequest& request, const std::string& name,
                                     std::string_view id, Deadline deadline) {
  TRY(const std::string key, object_key_of(id));
  TRY(expect_method(request, {"GET", "HEAD", "PUT", "DELETE"}));
  // The request as a client of S3 would have sent it; what is about this API stays behind.
  api::HttpRequest asked = request_from_client_of(request);
  asked.method = request.method;
  asked.set_target(with_version(target_of(name, key), query_value(request, "version")));
  for (const char* const header : {"Content-Length", "Transfer-Encoding", "Content-Type", "Range",
                                   "If-Match", "If-None-Match", "If-Range"}) {
    if (const std::string* const value = request.headers.find(header)) {
      asked.headers.add(header, *value);
    }
  }
  asked.body = request.body;
  asked.body_source = request.body_source;
  asked.step_time = request.step_time;
  asked.arrived = request.arrived;
  api::HttpResponse answer = s3().handle(asked, deadline);
  if (answer.status == 304) return answer;
  if (answer.status / 100 != 2) return explain_s3(answer);
  if (!is_read(request)) return no_content();
  make_harmless(answer, key);
  return answer;
}

}  // namespace keelson::admin

// Tested by tests/admin/buckets_api_test.cc.
#include "admin/data/object_actions.h"

#include <boost/json.hpp>

#include "admin/requests/data_request.h"
#include "admin/requests/json_members.h"
#include "core/http/date.h"
#include "core/runtime/task_group.h"

namespace keelson::admin {

namespace json = boost::json;

namespace {

constexpr std::size_t kVersionsOnPage = 100;
constexpr std::size_t kObjectsInRequestMax = 1000;
constexpr std::size_t kDeletionsAtOnce = 32;

struct Deletion {
  std::string key;
  S3Request request;
};

OrRefusal<std::vector<Deletion>> parse_deletions(const BucketCall& call) {
  TRY(const JsonBody body, JsonBody::of(call.request, {"objects"}));
  const json::value* const list = body.find("objects");
  if (list == nullptr || !list->is_array() || list->get_array().size() > kObjectsInRequestMax) {
    return bad_field("objects", "must be a list of at most 1000 objects");
  }
  std::vector<Deletion> deletions;
  for (const json::value& each : list->get_array()) {
    TRY(const JsonBody object, JsonBody::parse(json::serialize(each), {"key", "etag", "version"}));
    TRY(std::string key, object.text("key"));
    TRY(const std::string etag, object.text_or("etag", ""));
    TRY(const std::string version, object.text_or("version", ""));
    S3Request request{"DELETE", with_version(target_of(call.bucket, key), version)};
    if (!etag.empty()) request.headers.add("If-Match", '"' + etag + '"');
    deletions.push_back({std::move(key), std::move(request)});
  }
  return deletions;
}

std::string why_kept(const api::HttpResponse& refused) {
  if (refused.status == 412) return "It was replaced after it was listed.";
  return text_in(parse_object(refused.body).value_or(json::object()), "message");
}

OrRefusal<S3Request> parse_lock_change(const api::HttpRequest& request, const std::string& target) {
  TRY(const JsonBody body, JsonBody::of(request, {"hold", "mode", "until"}));
  if (body.find("mode") == nullptr && body.find("until") == nullptr) {
    TRY(const bool is_held, body.flag("hold"));
    api::XmlWriter xml("LegalHold");
    xml.add("Status", is_held ? "ON" : "OFF");
    return S3Request{"PUT", target + "?legal-hold", {}, xml.finish()};
  }
  if (body.find("hold") != nullptr) return bad_field("hold", "needs a request of its own");
  TRY(const std::string mode, lock_mode_of(body));
  TRY(const std::string until, body.text("until"));
  if (!api::parse_iso_date(until)) return bad_field("until", "must look like 2030-01-31T00:00:00Z");
  api::XmlWriter xml("Retention");
  xml.add("Mode", mode);
  xml.add("RetainUntilDate", until);
  return S3Request{"PUT", target + "?retention", {}, xml.finish()};
}

}  // namespace

// DeleteObjects takes no conditions, so each object gets a DELETE of its own.
api::HttpResponse delete_many(const BucketCall& call) {
  TRY(expect_method(call.request, {"POST"}));
  TRY(const std::vector<Deletion> deletions, parse_deletions(call));
  TRY(ask_s3(call.s3, call.request, {"GET", target_of(call.bucket) + "?location"}, call.deadline));
  std::size_t next = 0;
  bool is_interrupted = false;
  json::array kept;
  const auto work = [&] {
    while (next < deletions.size() && !is_interrupted) {
      const Deletion& deletion = deletions[next++];
      const auto answer = ask_s3(call.s3, call.request, deletion.request, call.deadline);
      if (answer || answer.error().status == 404) continue;
      if (answer.error().status >= 500) is_interrupted = true;
      kept.push_back(json::object{{"key", deletion.key}, {"message", why_kept(answer.error())}});
    }
  };
  TaskGroup workers(call.s3.context().scheduler);
  for (std::size_t i = 0; i < kDeletionsAtOnce && i < deletions.size(); ++i) {
    workers.spawn("delete many objects", work);
  }
  (void)workers.join(Deadline::never());  // Each request ends by the call's deadline.
  if (is_interrupted) return leader_unavailable("the deletion was interrupted", true);
  return json_answer(200,
                     json::object{{"deleted", deletions.size() - kept.size()}, {"kept", kept}});
}

// The token of a page is "VERSION KEY"; the version is empty behind a folder.
api::HttpResponse list_versions(const BucketCall& call) {
  TRY(expect_method(call.request, {"GET", "HEAD"}));
  TRY(const PageRequest page, PageRequest::of(call.request, kVersionsOnPage, kObjectsInRequestMax));
  std::string target = target_of(call.bucket) + "?versions&encoding-type=url";
  const auto add = [&](const std::string& name, const std::string& value) {
    if (!value.empty()) target += '&' + name + '=' + api::percent_encode(value);
  };
  add("max-keys", std::to_string(page.limit));
  add("prefix", page.prefix);
  add("delimiter", query_value(call.request, "delimiter"));
  const std::size_t blank = page.next_token.find(' ');
  add("version-id-marker", page.next_token.substr(0, blank));
  add("key-marker", page.next_token.substr(blank + 1));
  TRY(const S3Answer listed, ask_s3(call.s3, call.request, {"GET", target}, call.deadline));
  json::object answer = listing_of(listed.document);
  if (listed.document.get("IsTruncated") == "true") {
    answer["next_token"] = std::string(listed.document.get("NextVersionIdMarker")) + ' ' +
                           listed_name(listed.document.get("NextKeyMarker"));
  }
  return json_answer(200, answer);
}

api::HttpResponse restore_version(const BucketCall& call, const std::string& key) {
  TRY(expect_method(call.request, {"POST"}));
  TRY(JsonBody::of(call.request, {}));
  const std::string version = query_value(call.request, "version");
  if (version.empty()) return invalid_request("version: is missing");
  const std::string target = target_of(call.bucket, key);
  const std::string source = with_version(target, version);
  TRY(const S3Answer head, ask_s3(call.s3, call.request, {"HEAD", source}, call.deadline));
  // S3 copies the version "null" onto its own key only if the request names a storage class.
  const std::string* const storage_class = head.headers.find("x-amz-storage-class");
  S3Request copy{"PUT", target, {{"x-amz-copy-source", source}}};
  copy.headers.add("x-amz-storage-class", storage_class == nullptr ? "STANDARD" : *storage_class);
  TRY(ask_s3(call.s3, call.request, std::move(copy), call.deadline));
  return no_content();
}

api::HttpResponse object_lock(const BucketCall& call, const std::string& key) {
  TRY(expect_method(call.request, {"GET", "HEAD", "PUT"}));
  S3Request asked{"HEAD", target_of(call.bucket, key)};
  if (!is_read(call.request)) {
    TRY(asked, parse_lock_change(call.request, asked.target));
  }
  asked.target = with_version(asked.target, query_value(call.request, "version"));
  TRY(const S3Answer answer, ask_s3(call.s3, call.request, std::move(asked), call.deadline));
  if (!is_read(call.request)) return no_content();
  const api::HttpHeaders& headers = answer.headers;
  return json_answer(200,
                     json::object{{"mode", headers.get("x-amz-object-lock-mode")},
                                  {"until", headers.get("x-amz-object-lock-retain-until-date")},
                                  {"hold", headers.get("x-amz-object-lock-legal-hold") == "ON"}});
}

}  // namespace keelson::admin

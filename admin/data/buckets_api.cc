// Tested by tests/admin/buckets_api_test.cc.
#include "admin/data/buckets_api.h"

#include <boost/json.hpp>
#include <functional>

#include "admin/requests/base64url.h"
#include "admin/requests/catalogue.h"
#include "admin/requests/data_request.h"
#include "admin/requests/json_body.h"
#include "core/aws/sigv4.h"
#include "core/base/text.h"
#include "core/date/dates.h"
#include "core/http/date.h"
#include "core/http/xml.h"
#include "core/runtime/knob.h"
#include "core/runtime/task_group.h"
#include "core/s3/buckets/lifecycle.h"
#include "core/s3/store/bucket_keys.h"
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

// With Content-Encoding, a browser would unpack the object, and fail on a range of it.
api::HttpHeaders without_content_encoding(const api::HttpHeaders& headers) {
  api::HttpHeaders kept;
  for (const api::HttpHeaders::Field& field : headers) {
    if (!api::equal_without_case(field.name, "Content-Encoding")) kept.add(field.name, field.value);
  }
  return kept;
}

}  // namespace

api::S3Adapter& BucketsApi::s3() {
  if (!s3_) {
    options_.bucket_acl_opens_objects = true;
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
  // S3's own refusal does not say what the rule is.
  if (!api::s3::is_valid_bucket_name(name)) {
    return invalid_request(
        "a bucket's name has 3 to 63 lower-case letters, digits, dots and hyphens. It has a letter "
        "or digit at each end and on both sides of a dot. IP addresses, xn--*, sthree-*, *-s3alias "
        "and *--ol-s3 are reserved");
  }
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
  const api::s3::BucketRecord& record = found->record;
  const char* const acl = record.public_read      ? "public-read"
                          : record.public_listing ? "public-listing"
                                                  : "private";
  return json_answer(
      200,
      json::object{{"name", name}, {"created_at", api::iso_date(record.created_ms)}, {"acl", acl}});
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
  answer.headers = without_content_encoding(answer.headers);
  make_harmless(answer, key);
  return answer;
}

namespace {

constexpr int kSettingDaysMax = 36'500;

// Returns an empty document if the setting was never made.
OrRefusal<api::XmlElement> read_setting(const BucketCall& call, const char* query) {
  auto answer =
      ask_s3(call.s3, call.request, {"GET", target_of(call.bucket) + query}, call.deadline);
  if (answer) return std::move(answer->document);
  if (answer.error().status == 404) return api::XmlElement();
  return std::move(answer).error();
}

api::HttpResponse write_setting(const BucketCall& call, const char* query, api::XmlWriter& xml) {
  TRY(ask_s3(call.s3, call.request, {"PUT", target_of(call.bucket) + query, {}, xml.finish()},
             call.deadline));
  return no_content();
}

void write_children(const api::XmlElement& parent, api::XmlWriter& xml) {
  for (const api::XmlElement& child : parent.children) {
    xml.begin(child.name);
    if (child.children.empty()) xml.set_text(child.text);
    write_children(child, xml);
    xml.end();
  }
}

// Reads a new lifecycle rule from the body of the request.
OrRefusal<api::XmlElement> rule_in(const api::HttpRequest& request) {
  struct Action {
    const char *field, *element, *days;
  };
  static constexpr Action kActions[] = {
      {"days", "Expiration", "Days"},
      {"noncurrent_days", "NoncurrentVersionExpiration", "NoncurrentDays"},
      {"upload_days", "AbortIncompleteMultipartUpload", "DaysAfterInitiation"}};
  TRY(const JsonBody body,
      JsonBody::of(request, {"name", "prefix", "days", "noncurrent_days", "upload_days"}));
  TRY(const std::string name, body.text("name"));
  TRY(const std::string prefix, body.text_or("prefix", ""));
  api::XmlElement rule{"Rule", "", {}};
  rule.children.push_back({"ID", name, {}});
  rule.children.push_back({"Status", "Enabled", {}});
  rule.children.push_back({"Filter", "", {{"Prefix", prefix, {}}}});
  for (const Action& action : kActions) {
    TRY(const int days, body.count(action.field, kSettingDaysMax));
    if (days == 0) continue;
    rule.children.push_back({action.element, "", {{action.days, std::to_string(days), {}}}});
  }
  return rule;
}

using RulesEdit = std::function<OrRefusal<void>(std::vector<api::XmlElement>& rules)>;

// S3 replaces all rules as one document. This writes it only over the version that was read, and
// starts again if somebody else was faster.
api::HttpResponse edit_rules(const BucketCall& call, const RulesEdit& edit) {
  static constexpr Knob<int> kAttemptsMax{"refusal.admin.bucket_attempts", 8, 1};
  const std::string target = target_of(call.bucket) + "?lifecycle";
  for (int attempt = 0; attempt < kAttemptsMax(); ++attempt) {
    auto read = ask_s3(call.s3, call.request, {"GET", target}, call.deadline);
    if (!read && read.error().status != 404) return std::move(read).error();
    api::XmlElement document = read ? std::move(read->document) : api::XmlElement();
    TRY(edit(document.children));
    S3Request write{document.children.empty() ? "DELETE" : "PUT", target};
    write.headers.add(api::s3::kRulesVersionHeader,
                      read ? std::string(read->headers.get(api::s3::kRulesVersionHeader)) : "0");
    if (!document.children.empty()) {
      api::XmlWriter xml("LifecycleConfiguration");
      write_children(document, xml);
      write.body = xml.finish();
    }
    auto written = ask_s3(call.s3, call.request, std::move(write), call.deadline);
    if (written) return no_content();
    if (written.error().status != 412) return std::move(written).error();
  }
  return api::json_error(409, "conflict", "another client is changing these rules: try again");
}

json::object rule_entry(const api::s3::LifecycleRule& rule) {
  json::object tags;
  for (const auto& tag : rule.tags) tags[tag.name] = tag.value;
  json::object entry{{"name", rule.id},
                     {"enabled", rule.is_enabled},
                     {"prefix", rule.prefix},
                     {"tags", std::move(tags)},
                     {"days", rule.days},
                     {"noncurrent_days", rule.noncurrent_days},
                     {"versions_kept", rule.newer_versions_kept},
                     {"upload_days", rule.upload_days},
                     {"removes_markers", rule.removes_lone_markers}};
  if (rule.size_over) entry["size_over"] = *rule.size_over;
  if (rule.size_under) entry["size_under"] = *rule.size_under;
  if (rule.date_ms) entry["date"] = api::iso_date(*rule.date_ms);
  return entry;
}

json::object lock_entry(const api::XmlElement& configuration) {
  const api::XmlElement* const rule = configuration.find("Rule");
  const api::XmlElement* const found = rule == nullptr ? nullptr : rule->find("DefaultRetention");
  const api::XmlElement retention = found == nullptr ? api::XmlElement() : *found;
  return {{"mode", retention.get("Mode")},
          {"days", xml_number(retention.get("Days"))},
          {"years", xml_number(retention.get("Years"))}};
}

}  // namespace

api::HttpResponse describe_settings(const BucketCall& call) {
  TRY(expect_method(call.request, {"GET", "HEAD"}));
  TRY(const S3Answer versioning,
      ask_s3(call.s3, call.request, {"GET", target_of(call.bucket) + "?versioning"},
             call.deadline));
  TRY(const api::XmlElement lock, read_setting(call, "?object-lock"));
  TRY(const api::XmlElement lifecycle, read_setting(call, "?lifecycle"));
  const std::string_view status = versioning.document.get("Status");
  json::object answer{{"versioning", status.empty() ? "off" : to_lower(status)}};
  if (!lock.children.empty()) answer["lock"] = lock_entry(lock);
  json::array& entries = answer["rules"].emplace_array();
  if (const auto rules = api::s3::parse_lifecycle(lifecycle)) {
    for (const auto& rule : *rules) entries.push_back(rule_entry(rule));
  }
  return json_answer(200, answer);
}

api::HttpResponse set_versioning(const BucketCall& call) {
  TRY(expect_method(call.request, {"PUT"}));
  TRY(const JsonBody body, JsonBody::of(call.request, {"enabled"}));
  TRY(const bool is_enabled, body.flag("enabled"));
  api::XmlWriter xml("VersioningConfiguration");
  xml.add("Status", is_enabled ? "Enabled" : "Suspended");
  return write_setting(call, "?versioning", xml);
}

api::HttpResponse set_default_lock(const BucketCall& call) {
  TRY(expect_method(call.request, {"PUT"}));
  TRY(const JsonBody body, JsonBody::of(call.request, {"mode", "days"}));
  TRY(const int days, body.count("days", kSettingDaysMax));
  api::XmlWriter xml("ObjectLockConfiguration");
  xml.add("ObjectLockEnabled", "Enabled");
  if (days > 0 || body.find("mode") != nullptr) {
    TRY(const std::string mode, lock_mode_of(body));
    if (days == 0) return bad_field("days", "is missing");
    xml.begin("Rule");
    xml.begin("DefaultRetention");
    xml.add("Mode", mode);
    xml.add("Days", std::to_string(days));
    xml.end();
    xml.end();
  }
  return write_setting(call, "?object-lock", xml);
}

api::HttpResponse add_rule(const BucketCall& call) {
  TRY(expect_method(call.request, {"POST"}));
  TRY(const api::XmlElement rule, rule_in(call.request));
  return edit_rules(call, [&](std::vector<api::XmlElement>& rules) -> OrRefusal<void> {
    for (const api::XmlElement& other : rules) {
      if (other.get("ID") != rule.get("ID")) continue;
      return api::json_error(409, "already_exists", "a rule of this name already exists");
    }
    rules.push_back(rule);
    return {};
  });
}

api::HttpResponse remove_rule(const BucketCall& call, std::string_view id) {
  TRY(expect_method(call.request, {"DELETE"}));
  const auto is_meant = [&](const api::XmlElement& rule) {
    return base64url_encode(rule.get("ID")) == id;
  };
  return edit_rules(call, [&](std::vector<api::XmlElement>& rules) -> OrRefusal<void> {
    if (std::erase_if(rules, is_meant) > 0) return {};
    return api::json_error(404, "not_found", "there is no rule of this name");
  });
}

namespace {

constexpr std::size_t kVersionsOnPage = 100;
constexpr std::size_t kObjectsInRequestMax = 1000;
constexpr std::size_t kDeletionsAtOnce = 32;
// The other deletions of one request change the current version, too.
constexpr int kVersionDeletionAttemptsMax = kObjectsInRequestMax;

struct Deletion {
  std::string key;
  S3Request request;
  bool names_version = false;
  bool is_marker = false;
};

OrRefusal<std::vector<Deletion>> parse_deletions(const BucketCall& call) {
  TRY(const JsonBody body, JsonBody::of(call.request, {"objects"}));
  const json::value* const list = body.find("objects");
  if (list == nullptr || !list->is_array() || list->get_array().size() > kObjectsInRequestMax) {
    return bad_field("objects", "must be a list of at most 1000 objects");
  }
  std::vector<Deletion> deletions;
  for (const json::value& each : list->get_array()) {
    TRY(const JsonBody object,
        JsonBody::parse(json::serialize(each), {"key", "etag", "version", "is_marker"}));
    TRY(std::string key, object.text("key"));
    TRY(const std::string etag, object.text_or("etag", ""));
    TRY(const std::string version, object.text_or("version", ""));
    TRY(const bool is_marker, object.find("is_marker") ? object.flag("is_marker") : false);
    if (is_marker && (version.empty() || !etag.empty())) {
      return bad_field("is_marker", "needs a version, and no etag");
    }
    S3Request request{"DELETE", with_version(target_of(call.bucket, key), version)};
    if (!etag.empty()) request.headers.add("If-Match", '"' + etag + '"');
    deletions.push_back({std::move(key), std::move(request), !version.empty(), is_marker});
  }
  return deletions;
}

// Returns the headers of a condition that holds while the key's current version stays as it is.
OrRefusal<api::HttpHeaders> unless_current_changes(const BucketCall& call, const std::string& key) {
  auto current =
      ask_s3(call.s3, call.request, {"HEAD", target_of(call.bucket, key)}, call.deadline);
  if (current) return api::HttpHeaders{{"If-Match", std::string(current->headers.get("ETag"))}};
  if (current.error().status == 404) return api::HttpHeaders{{"If-None-Match", "*"}};
  return std::move(current).error();
}

// Refuses a version that is no longer what was listed.
OrRefusal<void> check_as_listed(const BucketCall& call, const Deletion& deletion) {
  const S3Request& asked = deletion.request;
  if (!deletion.is_marker) {
    TRY(ask_s3(call.s3, call.request, {"HEAD", asked.target, asked.headers}, call.deadline));
    return {};
  }
  // A delete marker has no ETag. S3 answers a HEAD of it with 405, which ask_s3() would translate.
  api::HttpRequest head = request_from_client_of(call.request);
  head.method = "HEAD";
  head.set_target(asked.target);
  head.arrived = call.s3.context().clock.now();
  head.step_time = call.deadline.at - head.arrived;
  const api::HttpResponse found = call.s3.handle(head, call.deadline);
  if (found.status == 405) return {};
  if (found.status == 200) return api::json_error(412, "precondition_failed", "It is an object.");
  return explain_s3(found);
}

// S3 compares the If-Match of a DELETE with the current version, whichever version it names. So an
// older version is compared by a request of its own. A write that replaces it after that also
// becomes the current version, which fails the condition of the DELETE.
OrRefusal<S3Answer> delete_as_listed(const BucketCall& call, const Deletion& deletion) {
  const S3Request& asked = deletion.request;
  const auto ask = [&](S3Request request) {
    return ask_s3(call.s3, call.request, std::move(request), call.deadline);
  };
  const auto is_final = [](const OrRefusal<S3Answer>& answer) {
    const int status = answer ? 0 : answer.error().status;
    return status != 404 && status != 409 && status != 412;
  };
  if (!deletion.is_marker) {
    auto answer = ask(asked);
    const bool is_compared = deletion.names_version && asked.headers.find("If-Match") != nullptr;
    if (!is_compared || is_final(answer)) return answer;
  }
  for (int attempt = 0; attempt < kVersionDeletionAttemptsMax; ++attempt) {
    TRY(api::HttpHeaders condition, unless_current_changes(call, deletion.key));
    TRY(check_as_listed(call, deletion));
    auto answer = ask({"DELETE", asked.target, std::move(condition)});
    if (is_final(answer)) return answer;
  }
  return api::json_error(409, "conflict", "Other requests keep changing the object.");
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
      const auto answer = delete_as_listed(call, deletion);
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

namespace {

constexpr int kLinkSeconds = 3600;
constexpr int kLinkSecondsMax = 7 * 86'400;
constexpr const char* kLinkUser = "console-links";
constexpr const char* kLinkPolicy =
    R"({"Version":"2012-10-17","Statement":[{"Effect":"Allow",)"
    R"("Action":["s3:GetObject","s3:GetObjectVersion"],"Resource":"arn:aws:s3:::*/*"}]})";

// Each step can be repeated, so the next link completes a setup that was interrupted.
Result<access::UserRecord> link_user(access::Users& users, Deadline deadline) {
  TRY(users.create(kLinkUser, deadline));
  TRY(access::UserRecord user, users.find(kLinkUser, deadline));
  if (user.is_disabled || !user.keys.empty()) return user;
  if (user.policies.empty()) TRY(users.put_policy(kLinkUser, {"read", kLinkPolicy}, deadline));
  TRY(access::AccessKey key, users.add_key(kLinkUser, deadline));
  user.keys.push_back(std::move(key));
  return user;
}

struct LinkOrigin {
  std::string scheme;  // With "://".
  std::string host;    // In the form that a browser sends: lower case, no default port.
};

OrRefusal<LinkOrigin> parse_link_origin(std::string_view endpoint) {
  const std::string text = to_lower(api::trim(endpoint));
  const bool is_secure = text.starts_with("https://");
  const std::string scheme = is_secure ? "https://" : "http://";
  std::string host = text.starts_with(scheme) ? text.substr(scheme.size()) : "";
  if (host.ends_with('/')) host.pop_back();
  if (host.ends_with(is_secure ? ":443" : ":80")) host.resize(host.rfind(':'));
  if (host.empty() ||
      host.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789.-_:[]") != std::string::npos) {
    return bad_field("endpoint", "must look like https://HOST or http://HOST:PORT");
  }
  return LinkOrigin{scheme, std::move(host)};
}

}  // namespace

api::HttpResponse make_link(const BucketCall& call, const std::string& key, access::Users* users) {
  TRY(expect_method(call.request, {"POST"}));
  TRY(const JsonBody body, JsonBody::of(call.request, {"endpoint", "seconds"}));
  TRY(const std::string endpoint, body.text("endpoint"));
  TRY(const LinkOrigin origin, parse_link_origin(endpoint));
  TRY(int seconds, body.count("seconds", kLinkSecondsMax));
  if (seconds == 0) seconds = kLinkSeconds;
  api::HttpRequest link;
  link.method = "GET";
  link.set_target(with_version(target_of(call.bucket, key), query_value(call.request, "version")));
  link.headers.add("Host", origin.host);
  TRY(ask_s3(call.s3, call.request, {"HEAD", link.target}, call.deadline));
  json::object answer;
  if (users != nullptr) {
    const auto user = link_user(*users, call.deadline);
    if (!user) return leader_unavailable("no link was made: " + user.error().message, false);
    if (user->is_disabled) {
      return api::json_error(409, "conflict", "enable the user console-links to make links");
    }
    const api::s3::Context& context = call.s3.context();
    const std::int64_t now_ms = date::to_show(context.clock);
    const access::AccessKey& signer = user->keys.back();
    api::presign_request(link, {signer.id, signer.secret, context.options.region}, now_ms, seconds);
    answer["expires_at"] = api::iso_date((now_ms / 1000 + seconds) * 1000);
  }
  answer["url"] = origin.scheme + origin.host + link.target;
  return json_answer(201, answer);
}

}  // namespace keelson::admin

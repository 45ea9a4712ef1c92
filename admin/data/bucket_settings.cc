// Tested by tests/admin/buckets_api_test.cc.
#include "admin/data/bucket_settings.h"

#include <boost/json.hpp>
#include <functional>

#include "admin/requests/base64url.h"
#include "admin/requests/json_body.h"
#include "core/http/date.h"
#include "core/s3/buckets/lifecycle.h"

namespace keelson::admin {

namespace json = boost::json;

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
  constexpr int kAttemptsMax = 8;
  const std::string target = target_of(call.bucket) + "?lifecycle";
  for (int attempt = 0; attempt < kAttemptsMax; ++attempt) {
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
  json::object answer{{"versioning", status.empty() ? "off" : api::to_lower(status)}};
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

}  // namespace keelson::admin

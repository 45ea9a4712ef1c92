// Tested by tests/admin/buckets_api_test.cc.
#include "admin/data/s3_calls.h"

#include <algorithm>
#include <boost/json.hpp>
#include <charconv>

#include "admin/cluster/forwarded_bodies.h"
#include "admin/requests/base64url.h"
#include "core/digest/checksums.h"

namespace keelson::admin {

namespace json = boost::json;

namespace {

json::object object_entry(const api::XmlElement& element) {
  const std::string key = listed_name(element.get("Key"));
  std::string_view etag = element.get("ETag");
  if (etag.size() >= 2 && etag.front() == '"') etag = etag.substr(1, etag.size() - 2);
  json::object entry{{"key", key},
                     {"id", base64url_encode(key)},
                     {"size", xml_number(element.get("Size"))},
                     {"modified_at", element.get("LastModified")},
                     {"etag", etag}};
  if (element.name == "Contents") return entry;
  entry["version"] = element.get("VersionId");
  entry["is_latest"] = element.get("IsLatest") == "true";
  entry["is_marker"] = element.name == "DeleteMarker";
  return entry;
}

}  // namespace

api::HttpRequest request_from_client_of(const api::HttpRequest& origin) {
  api::HttpRequest request;
  request.peer = origin.peer;
  request.is_secure = origin.is_secure;
  request.tls_version = origin.tls_version;
  return request;
}

OrRefusal<S3Answer> ask_s3(api::S3Adapter& s3, const api::HttpRequest& origin, S3Request asked,
                           Deadline deadline) {
  api::HttpRequest request = request_from_client_of(origin);
  request.method = std::move(asked.method);
  request.set_target(asked.target);
  request.headers = std::move(asked.headers);
  request.headers.add("Content-Length", std::to_string(asked.body.size()));
  if (!asked.body.empty())
    request.headers.add("Content-MD5", api::base64_encode(api::md5(asked.body)));
  request.body = std::move(asked.body);
  request.arrived = s3.context().clock.now();
  request.step_time = deadline.at - request.arrived;
  api::HttpResponse answer = s3.handle(request, deadline);
  if (answer.status / 100 != 2) return explain_s3(answer);
  // A long copy answers 200 early, and sends its result or its error later.
  if (answer.source && request.method != "HEAD") {
    auto body = read_some(*answer.source, SIZE_MAX, deadline);
    if (!body) return leader_unavailable(body.error().message, !is_read(request));
    answer.body = *std::move(body);
  }
  auto document = api::parse_xml(answer.body);
  if (!document) return S3Answer{std::move(answer.headers), {}};
  if (document->name == "Error") return leader_unavailable(document->get("Message"), true);
  return S3Answer{std::move(answer.headers), *std::move(document)};
}

std::string with_version(const std::string& target, std::string_view version) {
  if (version.empty()) return target;
  const char separator = target.contains('?') ? '&' : '?';
  return target + separator + "versionId=" + api::percent_encode(version);
}

OrRefusal<std::string> object_key_of(std::string_view id) {
  auto key = base64url_decode(id);
  if (key && !key->empty()) return *std::move(key);
  return api::json_error(400, "invalid_path", "an object is named by its key in base64url");
}

api::HttpResponse explain_s3(const api::HttpResponse& refused) {
  const auto document = api::parse_xml(refused.body);
  const std::string code(document ? document->get("Code") : "");
  const std::string message(document ? document->get("Message") : "");
  if (refused.status == 503 || refused.status == 500) {
    return leader_unavailable(message, refused.headers.get("x-keelson-outcome") == "unknown");
  }
  if (code == "BucketNotEmpty") return api::json_error(409, "bucket_not_empty", message);
  if (code == "BucketAlreadyOwnedByYou") return api::json_error(409, "already_exists", message);
  if (refused.status == 404) return api::json_error(404, "not_found", message);
  if (refused.status == 409) return api::json_error(409, "conflict", message);
  if (refused.status == 416) return api::json_error(416, "range_not_satisfiable", message);
  if (refused.status == 412) return api::json_error(412, "precondition_failed", message);
  return invalid_request(message);
}

std::string target_of(const std::string& bucket, std::string_view key) {
  return '/' + api::percent_encode(bucket) +
         (key.empty() ? "" : '/' + api::percent_encode(key, /*keep_slash=*/true));
}

std::uint64_t xml_number(std::string_view text) {
  std::uint64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

OrRefusal<std::string> lock_mode_of(const JsonBody& body) {
  TRY(std::string mode, body.text("mode"));
  if (mode == "GOVERNANCE" || mode == "COMPLIANCE") return mode;
  return bad_field("mode", "must be GOVERNANCE or COMPLIANCE");
}

// Names come encoded as in a form, as XML has no way to write every character.
std::string listed_name(std::string_view name) {
  std::string spaced(name);
  std::replace(spaced.begin(), spaced.end(), '+', ' ');
  return api::percent_decode(spaced).value_or(std::string(name));
}

json::object listing_of(const api::XmlElement& document) {
  json::array objects;
  json::array prefixes;
  for (const api::XmlElement& each : document.children) {
    if (each.find("Key") != nullptr) objects.push_back(object_entry(each));
    if (each.name == "CommonPrefixes") prefixes.emplace_back(listed_name(each.get("Prefix")));
  }
  return {{"objects", std::move(objects)}, {"prefixes", std::move(prefixes)}};
}

}  // namespace keelson::admin

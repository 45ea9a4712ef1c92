// Tested by tests/admin/buckets_api_test.cc.
#include "admin/data/object_links.h"

#include <boost/json.hpp>

#include "admin/requests/data_request.h"
#include "core/aws/sigv4.h"
#include "core/http/date.h"

namespace keelson::admin {

namespace json = boost::json;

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
  const std::string text = api::to_lower(api::trim(endpoint));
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
    const std::int64_t now_ms = context.clock.wall_ms();
    const access::AccessKey& signer = user->keys.back();
    api::presign_request(link, {signer.id, signer.secret, context.options.region}, now_ms, seconds);
    answer["expires_at"] = api::iso_date((now_ms / 1000 + seconds) * 1000);
  }
  answer["url"] = origin.scheme + origin.host + link.target;
  return json_answer(201, answer);
}

}  // namespace keelson::admin

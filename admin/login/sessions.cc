// Tested by tests/admin/sessions_test.cc.
#include "admin/login/sessions.h"

#include <fmt/format.h>

#include <boost/json.hpp>

#include "admin/requests/json_body.h"
#include "core/digest/digest.h"
#include "core/http/date.h"

namespace keelson::admin {

namespace json = boost::json;

namespace {

constexpr std::string_view kSessionCookie = "admin_session";
constexpr std::string_view kCsrfCookie = "admin_csrf";
constexpr std::string_view kCsrfHeader = "X-Admin-CSRF";
// Without a majority a page should still be told soon what this node knows by itself. A change
// waits until there is a leader again, as it would have to anyway.
constexpr Duration kPatienceOfReads = std::chrono::seconds(1);
constexpr Duration kPatienceOfWrites = std::chrono::seconds(10);

std::string_view cookie_of(const api::HttpRequest& request, std::string_view name) {
  for (const api::HttpHeaders::Field& field : request.headers) {
    if (!api::equal_without_case(field.name, "Cookie")) continue;
    std::string_view rest = field.value;
    while (!rest.empty()) {
      const std::size_t end = std::min(rest.find(';'), rest.size());
      const std::string_view pair = api::trim(rest.substr(0, end));
      rest.remove_prefix(std::min(end + 1, rest.size()));
      if (pair.size() > name.size() && pair.starts_with(name) && pair[name.size()] == '=') {
        return pair.substr(name.size() + 1);
      }
    }
  }
  return {};
}

api::HttpResponse over() {
  return api::json_error(401, "unauthenticated", "the session is over: log in again");
}

}  // namespace

std::string Sessions::cookie(std::string_view name, std::string_view value,
                             std::int64_t seconds) const {
  return fmt::format("{}={}; Path=/admin; Max-Age={}; SameSite=Strict{}{}", name, value, seconds,
                     is_insecure_ ? "" : "; Secure", name == kSessionCookie ? "; HttpOnly" : "");
}

api::HttpResponse Sessions::refuse_login(std::string_view message) const {
  return api::json_error(401, "invalid_credentials", message);
}

api::HttpResponse Sessions::log_in(const api::HttpRequest& request, std::string& who) {
  TRY(const JsonBody body, JsonBody::of(request, {"access_key", "secret_key"}));
  TRY(const std::string access_key, body.text("access_key"));
  TRY(const std::string secret_key, body.text("secret_key"));
  who = access_key;
  if (const auto wait = limits_.wait_of(request.peer, access_key)) {
    api::HttpResponse refused = api::json_error(
        429, "rate_limited", "too many wrong secrets for this access key: wait a little");
    const auto seconds = std::chrono::ceil<std::chrono::seconds>(*wait).count();
    refused.headers.add("Retry-After", std::to_string(seconds));
    return refused;
  }
  if (!are_offered()) return refuse_login("this node has no operators: --admin-credentials");
  // Whoever is unknown is compared all the same, so that it takes as long.
  const auto found = keys_.operators.find(access_key);
  const bool is_known = found != keys_.operators.end();
  const std::string& expected = is_known ? found->second.secret_key : keys_.session_key;
  const bool is_right = equal_in_constant_time(sha256(secret_key), sha256(expected));
  if (!is_known || !is_right) {
    limits_.count_failure(request.peer, access_key);
    return refuse_login("no such access key, or another secret");
  }

  const std::int64_t now = clock_.wall_ms() / 1000;
  const std::string id = to_hex(random_.identifier());
  const SessionClaims claims{.access_key = access_key,
                             .role = found->second.role,
                             .issued_at = now,
                             .expires_at = now + kSeconds,
                             .id = id,
                             .secret_mark = mark_of_secret(id, secret_key, keys_.session_key)};
  api::HttpResponse response =
      json_answer(200, json::object{{"role", name_of(claims.role)},
                                    {"expires_at", api::iso_date(claims.expires_at * 1000)}});
  response.headers.add("Set-Cookie",
                       cookie(kSessionCookie, sign_session(claims, keys_.session_key), kSeconds));
  response.headers.add("Set-Cookie",
                       cookie(kCsrfCookie, csrf_token(claims.id, keys_.session_key), kSeconds));
  return response;
}

api::HttpResponse Sessions::log_out(const api::HttpRequest& request, Deadline deadline) {
  if (const auto claims = claims_of(cookie_of(request, kSessionCookie))) {
    if (!revoked_.revoke(claims->id, claims->expires_at, deadline)) {
      return leader_unavailable("the session could not be ended everywhere: try again", false);
    }
  }
  api::HttpResponse response = no_content();
  response.headers.add("Set-Cookie", cookie(kSessionCookie, "", 0));
  response.headers.add("Set-Cookie", cookie(kCsrfCookie, "", 0));
  return response;
}

bool Sessions::has_cookie(const api::HttpRequest& request) {
  return !cookie_of(request, kSessionCookie).empty();
}

std::optional<SessionClaims> Sessions::claims_of(std::string_view token) const {
  return verify_session(token, keys_, clock_.wall_ms() / 1000);
}

Result<Caller, api::HttpResponse> Sessions::admit(const api::HttpRequest& request,
                                                  Deadline deadline) {
  const std::string_view token = cookie_of(request, kSessionCookie);
  const auto claims = claims_of(token);
  if (!claims) return over();
  const bool is_write = !is_read(request);
  if (is_write) {
    if (auto refused = refuse_forgery(request, claims->id)) return *std::move(refused);
  }
  return recognise(token, is_write, deadline);
}

std::optional<api::HttpResponse> Sessions::refuse_forgery(const api::HttpRequest& request,
                                                          const std::string& session_id) const {
  const std::string_view sent = request.headers.get(kCsrfHeader);
  if (sent.empty()) {
    return api::json_error(403, "csrf_missing", "X-Admin-CSRF must repeat the cookie admin_csrf");
  }
  const bool is_from_page = equal_in_constant_time(sent, cookie_of(request, kCsrfCookie));
  const auto belongs = [&](const Bytes& key) {
    return !key.empty() && equal_in_constant_time(sent, csrf_token(session_id, key));
  };
  if (is_from_page && (belongs(keys_.session_key) || belongs(keys_.previous_session_key))) {
    return std::nullopt;
  }
  return api::json_error(403, "csrf_mismatch", "X-Admin-CSRF is not that of this session");
}

Result<Caller, api::HttpResponse> Sessions::recognise(std::string_view token, bool is_write,
                                                      Deadline deadline) {
  const auto claims = claims_of(token);
  if (!claims) return over();
  const Deadline patience = Deadline::in(clock_, is_write ? kPatienceOfWrites : kPatienceOfReads);
  const SessionState state = revoked_.look_up(claims->id, std::min(deadline, patience));
  if (state == SessionState::revoked) return over();
  if (state == SessionState::unknown && is_write) {
    return leader_unavailable(
        "whether this session was ended cannot be read now; nothing was changed", false);
  }
  // After the last suspension: what the operator may do now, whatever it was at the login.
  const auto found = keys_.operators.find(claims->access_key);
  if (found == keys_.operators.end()) return over();
  if (!was_begun_with(*claims, found->second.secret_key, keys_)) return over();
  return Caller{.name = claims->access_key,
                .role = found->second.role,
                .authorization = "Session " + std::string(token)};
}

}  // namespace keelson::admin

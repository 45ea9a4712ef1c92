// Tested by tests/admin/sessions_test.cc and tests/admin/session_token_test.cc.
#include "admin/login/sessions.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "admin/requests/base64url.h"
#include "admin/requests/json_body.h"
#include "core/date/dates.h"
#include "core/digest/digest.h"
#include "core/http/date.h"
#include "core/kv/key_range.h"
#include "core/kv/spread.h"
#include "core/runtime/knob.h"

namespace keelson::admin {

namespace {

constexpr std::string_view kRows = "sessions/revoked/";
constexpr Knob<std::size_t> kSeenMax{"admin.sessions.seen_max", 1024, 1};
constexpr std::size_t kExpiredAtOnce = 100;

Bytes row_key(std::string_view id) {
  return kv::spread("sessions/revoked") + Bytes(kRows) + Bytes(id);
}

}  // namespace

namespace json = boost::json;

namespace {

constexpr std::string_view kSessionCookie = "admin_session";
constexpr std::string_view kCsrfCookie = "admin_csrf";
constexpr std::string_view kCsrfHeader = "X-Admin-CSRF";
constexpr std::string_view kWrongCredentials = "no such access key, or another secret";
// Without a majority a page should still be told soon what this node knows by itself. A change
// waits until there is a leader again, as it would have to anyway.
constexpr Duration kPatienceOfReads = std::chrono::seconds(1);
constexpr Duration kPatienceOfWrites = std::chrono::seconds(10);
constexpr std::chrono::seconds kProvisionalSpan(60);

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

api::HttpResponse Sessions::log_in(const api::HttpRequest& request, std::string& who,
                                   Deadline deadline) {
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
    return refuse_login(kWrongCredentials);
  }

  const std::string id = to_hex(random_.identifier());
  const SessionState state = revoked_.look_up(id, deadline_of_read(deadline));
  // The operators may have been reloaded during that wait.
  if (!keys_.operators.contains(access_key)) return refuse_login(kWrongCredentials);
  const std::int64_t now = date::to_show(clock_) / 1000;
  const SessionClaims claims{.access_key = access_key,
                             .role = role_of(access_key),
                             .issued_at = now,
                             .expires_at = now + kSeconds,
                             .id = id,
                             .secret_mark = mark_of_secret(id, secret_key, keys_.session_key),
                             .is_provisional = state == SessionState::unknown};
  std::erase_if(provisional_, [this](const auto& each) {
    return clock_.now() - each.second > std::chrono::seconds(kSeconds);
  });
  if (claims.is_provisional) provisional_.emplace(id, clock_.now());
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
  api::HttpResponse response = no_content();
  if (const auto claims = claims_of(cookie_of(request, kSessionCookie))) {
    if (!revoked_.revoke(claims->id, claims->expires_at, deadline)) {
      return leader_unavailable("the session could not be ended everywhere: try again", false);
    }
    if (may_be_trusted_elsewhere(*claims)) {
      response = unavailable("logout_pending",
                             "the session is ended, but the node that began it without a majority "
                             "may let it read for up to a minute");
    }
    provisional_.erase(claims->id);
  }
  response.headers.add("Set-Cookie", cookie(kSessionCookie, "", 0));
  response.headers.add("Set-Cookie", cookie(kCsrfCookie, "", 0));
  return response;
}

bool Sessions::has_cookie(const api::HttpRequest& request) {
  return !cookie_of(request, kSessionCookie).empty();
}

std::optional<SessionClaims> Sessions::claims_of(std::string_view token) const {
  return verify_session(token, keys_, date::to_show(clock_) / 1000);
}

// A read goes on without the store's answer, and needs most of its time for itself.
Deadline Sessions::deadline_of_read(Deadline of_request) const {
  return Deadline::in(clock_, std::min(kPatienceOfReads, (of_request.at - clock_.now()) / 4));
}

bool Sessions::is_trusted_here(const std::string& id) const {
  const auto begun = provisional_.find(id);
  return begun != provisional_.end() && clock_.now() - begun->second < kProvisionalSpan;
}

// The dates of two nodes may differ a little.
bool Sessions::may_be_trusted_elsewhere(const SessionClaims& claims) const {
  const std::chrono::milliseconds age(date::to_show(clock_) - claims.issued_at * 1000);
  return claims.is_provisional && !provisional_.contains(claims.id) &&
         age < kProvisionalSpan + std::chrono::milliseconds(date::kSmallMs);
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
  return recognise(token, is_write, is_write ? deadline : deadline_of_read(deadline));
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
  const bool is_trusted = state == SessionState::valid || is_trusted_here(claims->id);
  return Caller{.name = claims->access_key,
                .role = found->second.role,
                .authorization = "Session " + std::string(token),
                .may_have_logged_out = !is_trusted};
}

SessionState RevokedSessions::look_up(const std::string& id, Deadline deadline) {
  if (revoked_.contains(id)) return SessionState::revoked;
  const auto rows = store_.get({row_key(id)}, deadline);
  if (rows && rows->front()) remember(id);
  // Somebody may have logged out here while this call was waiting.
  if (revoked_.contains(id)) return SessionState::revoked;
  return rows ? SessionState::valid : SessionState::unknown;
}

void RevokedSessions::remember(const std::string& id) {
  if (revoked_.size() >= kSeenMax()) revoked_.clear();
  revoked_.insert(id);
}

Result<void> RevokedSessions::revoke(const std::string& id, std::int64_t expires_at,
                                     Deadline deadline) {
  Bytes value;
  append_u64(value, static_cast<std::uint64_t>(expires_at));
  kv::Batch batch{.token = kv::own_token(random_.identifier())};
  batch.mutations.push_back({row_key(id), std::move(value)});
  const Bytes first = row_key("");
  const auto rows =
      store_.scan({.from = first, .to = kv::end_of(first), .rows_limit = kExpiredAtOnce}, deadline);
  // One fast clock must not bring an ended session back.
  const auto now = static_cast<std::uint64_t>(date::to_delete_by(clock_, store_.now()) / 1000);
  for (const kv::ScannedRow& row : rows ? rows->rows : std::vector<kv::ScannedRow>()) {
    const bool is_ours = row.key != row_key(id) && row.value.value.size() == sizeof(std::uint64_t);
    // A day more, in case a clock goes wrong.
    if (is_ours && read_u64(row.value.value) + 86'400 < now) {
      batch.mutations.push_back({row.key, std::nullopt});
    }
  }
  const auto done = store_.execute(std::move(batch), deadline);
  if (!done) return done.error();
  remember(id);
  return {};
}

namespace {

constexpr std::string_view kJwtHeader = R"({"alg":"HS256","typ":"JWT"})";
constexpr std::size_t kSessionBytesMax = 2048;

std::optional<SessionClaims> parse_claims(BytesView text) {
  const auto object = parse_object(text, 2);
  if (!object) return std::nullopt;
  SessionClaims claims{.access_key = text_in(*object, "sub"),
                       .role = text_in(*object, "role") == name_of(AdminRole::full)
                                   ? AdminRole::full
                                   : AdminRole::read_only,
                       .issued_at = static_cast<std::int64_t>(number_in(*object, "iat")),
                       .expires_at = static_cast<std::int64_t>(number_in(*object, "exp")),
                       .id = text_in(*object, "jti"),
                       .secret_mark = text_in(*object, "sec"),
                       .is_provisional = flag_in(*object, "provisional")};
  if (claims.access_key.empty() || claims.id.empty()) return std::nullopt;
  return claims;
}

bool is_signed_with(std::string_view signed_text, BytesView signature, BytesView key) {
  return !key.empty() && equal_in_constant_time(hmac_sha256(key, signed_text), signature);
}

}  // namespace

std::string_view name_of(AdminRole role) {
  return role == AdminRole::full ? "full" : "read_only";
}

std::string sign_session(const SessionClaims& claims, BytesView key) {
  CHECK(key.size() == kSessionKeyBytes);
  json::object members{{"sub", claims.access_key},
                       {"role", name_of(claims.role)},
                       {"iat", claims.issued_at},
                       {"exp", claims.expires_at},
                       {"jti", claims.id}};
  if (!claims.secret_mark.empty()) members["sec"] = claims.secret_mark;
  if (claims.is_provisional) members["provisional"] = true;
  const std::string text = json::serialize(members);
  const std::string token = base64url_encode(kJwtHeader) + '.' + base64url_encode(text);
  return token + '.' + base64url_encode(hmac_sha256(key, token));
}

std::optional<SessionClaims> verify_session(std::string_view token, const AdminKeys& keys,
                                            std::int64_t now_seconds) {
  const std::size_t first = token.find('.');
  const std::size_t last = token.rfind('.');
  if (token.size() > kSessionBytesMax || first == std::string_view::npos || first == last) {
    return std::nullopt;
  }
  if (token.substr(0, first) != base64url_encode(kJwtHeader)) return std::nullopt;
  const std::string_view signed_text = token.substr(0, last);
  const auto signature = base64url_decode(token.substr(last + 1));
  if (!signature || !(is_signed_with(signed_text, *signature, keys.session_key) ||
                      is_signed_with(signed_text, *signature, keys.previous_session_key))) {
    return std::nullopt;
  }
  const auto text = base64url_decode(token.substr(first + 1, last - first - 1));
  auto claims = text ? parse_claims(*text) : std::nullopt;
  if (!claims || now_seconds >= claims->expires_at) return std::nullopt;
  return claims;
}

std::string mark_of_secret(std::string_view session_id, std::string_view secret, BytesView key) {
  return base64url_encode(hmac_sha256(key, "secret " + sha256(secret) + std::string(session_id)));
}

bool was_begun_with(const SessionClaims& claims, std::string_view secret, const AdminKeys& keys) {
  const auto fits = [&](const Bytes& key) {
    return !key.empty() &&
           equal_in_constant_time(claims.secret_mark, mark_of_secret(claims.id, secret, key));
  };
  return claims.secret_mark.empty() || fits(keys.session_key) || fits(keys.previous_session_key);
}

std::string csrf_token(std::string_view session_id, BytesView key) {
  return base64url_encode(hmac_sha256(key, "csrf " + std::string(session_id)));
}

}  // namespace keelson::admin

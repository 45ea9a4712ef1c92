// Tested by tests/admin/session_token_test.cc.
#include "admin/login/session_token.h"

#include <boost/json.hpp>

#include "admin/requests/base64url.h"
#include "admin/requests/json_members.h"
#include "core/digest/digest.h"

namespace keelson::admin {

namespace json = boost::json;

namespace {

constexpr std::string_view kHeader = R"({"alg":"HS256","typ":"JWT"})";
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
                       .secret_mark = text_in(*object, "sec")};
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
  const std::string text = json::serialize(members);
  const std::string token = base64url_encode(kHeader) + '.' + base64url_encode(text);
  return token + '.' + base64url_encode(hmac_sha256(key, token));
}

std::optional<SessionClaims> verify_session(std::string_view token, const AdminKeys& keys,
                                            std::int64_t now_seconds) {
  const std::size_t first = token.find('.');
  const std::size_t last = token.rfind('.');
  if (token.size() > kSessionBytesMax || first == std::string_view::npos || first == last) {
    return std::nullopt;
  }
  if (token.substr(0, first) != base64url_encode(kHeader)) return std::nullopt;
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

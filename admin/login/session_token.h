// SessionToken: a JSON Web Token (RFC 7519) signed with HMAC-SHA256, which says who has logged in
// to the admin listener, and until when.
//
//   token   = base64url(header) "." base64url(claims) "." base64url(signature)
//   header  = {"alg":"HS256","typ":"JWT"}, and no other: a token cannot choose how it is checked
//   claims  = {"sub":ACCESS_KEY,"role":"full"|"read_only","iat":SECONDS,"exp":SECONDS,"jti":ID,
//              "sec":MARK}
//
// The role is for clients to read. What a session may do is looked up anew with every request.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/node/admin_keys.h"

namespace keelson::admin {

struct SessionClaims {
  std::string access_key;
  AdminRole role = AdminRole::read_only;
  std::int64_t issued_at = 0;    // Seconds since 1970-01-01 UTC, and so is the next.
  std::int64_t expires_at = 0;   // Not valid from then on.
  std::string id;                // Letters and digits; no other session has it.
  std::string secret_mark = {};  // Empty in a token that an earlier release has issued.
};

std::string sign_session(const SessionClaims& claims, BytesView key);

// The claims, if one of the keys has signed them and they hold at that time.
std::optional<SessionClaims> verify_session(std::string_view token, const AdminKeys& keys,
                                            std::int64_t now_seconds);

// What a page must repeat in X-Admin-CSRF when it writes in the name of that session. Made of the
// session, so that a value planted in somebody's browser is worth nothing.
std::string csrf_token(std::string_view session_id, BytesView key);

// Ties a session to the secret that began it. Without `key` the mark says nothing about the secret.
std::string mark_of_secret(std::string_view session_id, std::string_view secret, BytesView key);
// Returns false if the session was begun with another secret.
bool was_begun_with(const SessionClaims& claims, std::string_view secret, const AdminKeys& keys);

// "full" or "read_only".
std::string_view name_of(AdminRole role);

}  // namespace keelson::admin

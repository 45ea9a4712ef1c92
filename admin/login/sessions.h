// Sessions: people log in with an access key and its secret, and get two cookies.
//
//   admin_session   the signed token; pages cannot read it
//   admin_csrf      what a page must repeat in X-Admin-CSRF when it writes
//
// No node keeps a session: each checks the signature, looks up the role in its configuration, and
// asks the store whether somebody has logged out.
//
// A node that cannot read the store cannot know of a logout. But an operator must be able to take a
// partial backup there. So a session that begins at such a node is provisional: for one minute,
// that node alone trusts it without the store. Other nodes confirm no logout of it meanwhile.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "admin/login/login_limits.h"
#include "admin/requests/caller.h"
#include "core/http/http.h"
#include "core/kv/store.h"
#include "core/node/admin_keys.h"
#include "core/runtime/random.h"

namespace keelson::admin {

// SessionToken: a JSON Web Token (RFC 7519) signed with HMAC-SHA256, which says who has logged in
// to the admin listener, and until when.
//
//   token   = base64url(header) "." base64url(claims) "." base64url(signature)
//   header  = {"alg":"HS256","typ":"JWT"}, and no other: a token cannot choose how it is checked
//   claims  = {"sub":ACCESS_KEY,"role":"full"|"read_only","iat":SECONDS,"exp":SECONDS,"jti":ID,
//              "sec":MARK,"provisional":true}
//
// The role is for clients to read. What a session may do is looked up anew with every request.

struct SessionClaims {
  std::string access_key;
  AdminRole role = AdminRole::read_only;
  std::int64_t issued_at = 0;    // Seconds since 1970-01-01 UTC, and so is the next.
  std::int64_t expires_at = 0;   // Not valid from then on.
  std::string id;                // Letters and digits; no other session has it.
  std::string secret_mark = {};  // Empty in a token that an earlier release has issued.
  bool is_provisional = false;   // The token has this claim only if it is true.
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

enum class SessionState {
  valid,
  revoked,
  unknown,  // The store cannot be read now, and this node has not heard of a logout.
};

// RevokedSessions: which sessions were ended by a logout, on all nodes of the cluster.
//
//   key   = spread("sessions/revoked") "sessions/revoked/" id
//   value = u64: the second since 1970 when it expires
//
// The row is there until the session would have expired anyway. Each request reads it, so no node
// accepts a session once its logout was answered.
class RevokedSessions {
 public:
  // The references outlive this object.
  RevokedSessions(const Clock& clock, RandomSource& random, kv::Store& store)
      : clock_(clock), random_(random), store_(store) {}

  SessionState look_up(const std::string& id, Deadline deadline);

  // Takes rows of expired sessions away, too. Errors: unavailable (the session goes on), timed_out
  // (nobody knows).
  Result<void> revoke(const std::string& id, std::int64_t expires_at, Deadline deadline);

 private:
  void remember(const std::string& id);

  const Clock& clock_;
  RandomSource& random_;
  kv::Store& store_;
  std::set<std::string> revoked_;  // It is bounded, and counts while the store cannot be read.
};

class Sessions {
 public:
  static constexpr std::int64_t kSeconds = 3600;

  // The references outlive this object; `keys` may change at any time. With `is_insecure` browsers
  // send the cookies over plain HTTP to other machines, too.
  Sessions(const Clock& clock, RandomSource& random, kv::Store& store, const AdminKeys& keys,
           bool is_insecure)
      : clock_(clock),
        random_(random),
        revoked_(clock, random, store),
        keys_(keys),
        is_insecure_(is_insecure),
        limits_(clock) {}

  // Whether anybody can log in.
  bool are_offered() const { return !keys_.operators.empty(); }
  // REQUIRES: there is such an operator.
  AdminRole role_of(const std::string& access_key) const {
    return keys_.operators.at(access_key).role;
  }

  // POST auth/login: 200 {role, expires_at} with the cookies, or 400, 401 invalid_credentials, 415,
  // 429 rate_limited. `who` is the access key that was given, for the audit.
  api::HttpResponse log_in(const api::HttpRequest& request, std::string& who, Deadline deadline);

  // POST auth/logout: 204, and the session is over on every node; 503 if that cannot be written,
  // and 503 logout_pending if another node may still trust the session as provisional.
  api::HttpResponse log_out(const api::HttpRequest& request, Deadline deadline);

  // Whether the request comes with a session's cookie, good or bad.
  static bool has_cookie(const api::HttpRequest& request);
  // Who sent it. REQUIRES: has_cookie(). The refusal: 401 unauthenticated, 403 csrf_missing or
  // csrf_mismatch, 503.
  Result<Caller, api::HttpResponse> admit(const api::HttpRequest& request, Deadline deadline);

  // Whose token it is, for another node that was shown it. A write needs to know that nobody has
  // logged out; for a read it is enough not to know that somebody has.
  Result<Caller, api::HttpResponse> recognise(std::string_view token, bool is_write,
                                              Deadline deadline);

 private:
  api::HttpResponse refuse_login(std::string_view message) const;
  std::string cookie(std::string_view name, std::string_view value, std::int64_t seconds) const;
  std::optional<SessionClaims> claims_of(std::string_view token) const;
  Deadline deadline_of_read(Deadline of_request) const;
  bool is_trusted_here(const std::string& id) const;
  bool may_be_trusted_elsewhere(const SessionClaims& claims) const;
  // The refusal, unless the page has proved that it belongs to the session.
  std::optional<api::HttpResponse> refuse_forgery(const api::HttpRequest& request,
                                                  const std::string& session_id) const;

  const Clock& clock_;
  RandomSource& random_;
  RevokedSessions revoked_;
  const AdminKeys& keys_;
  const bool is_insecure_;
  LoginLimits limits_;
  std::map<std::string, Instant> provisional_;  // It has the beginnings of those that began here.
};

}  // namespace keelson::admin

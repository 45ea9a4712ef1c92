// Sessions: people log in with an access key and its secret, and get two cookies.
//
//   admin_session   the signed token (admin/login/session_token.h); pages cannot read it
//   admin_csrf      what a page must repeat in X-Admin-CSRF when it writes
//
// No node keeps a session: each checks the signature, looks up the role in its configuration, and
// asks the store whether somebody has logged out (admin/login/revoked_sessions.h).
#pragma once

#include <string_view>

#include "admin/login/login_limits.h"
#include "admin/login/revoked_sessions.h"
#include "admin/login/session_token.h"
#include "admin/requests/caller.h"
#include "core/http/http.h"

namespace keelson::admin {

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
  api::HttpResponse log_in(const api::HttpRequest& request, std::string& who);

  // POST auth/logout: 204, and the session is over on every node; 503 if that cannot be written.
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
  // The refusal, unless the page has proved that it belongs to the session.
  std::optional<api::HttpResponse> refuse_forgery(const api::HttpRequest& request,
                                                  const std::string& session_id) const;

  const Clock& clock_;
  RandomSource& random_;
  RevokedSessions revoked_;
  const AdminKeys& keys_;
  const bool is_insecure_;
  LoginLimits limits_;
};

}  // namespace keelson::admin

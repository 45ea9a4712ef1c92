// Authenticator: who may use the admin API, and as whom.
//
//   Authorization: Bearer TOKEN   the admin token (--admin-token-file): full
//   the cookies of a session      the operator who has logged in: the role that the configuration
//                                 gives today (admin/login/sessions.h)
//   nothing                       full, if there are neither a token nor operators. On loopback the
//                                 request must then name the machine itself as its Host: a page in
//                                 an operator's browser speaks for another (DNS rebinding). It must
//                                 not have come through a proxy, or from a page of another origin.
//                                 A node that has lost its access keys admits nobody in this way
//
// What a node forwards for somebody goes with a proof, "Bearer TOKEN" or "Session TOKEN", which the
// other node checks by itself.
#pragma once

#include <functional>
#include <string_view>

#include "admin/login/sessions.h"
#include "admin/requests/caller.h"
#include "core/http/browsers.h"
#include "core/http/http.h"

namespace keelson::admin {

struct OperatorAccess {
  Bytes token = {};          // Of "Authorization: Bearer"; empty: there is none.
  bool is_loopback = false;  // The listener is reached from this machine alone.
  // Further tokens, which may change at any time. Null: none. They outlive the listener.
  const std::vector<Bytes>* tokens = nullptr;
  api::TrustedPages pages = {};  // Their hosts are the names under which a browser may come.
  // True while the node refuses all clients, because its cluster requires keys and it has none.
  std::function<bool()> lacks_keys = [] { return false; };
};

class Authenticator {
 public:
  // `sessions` outlives this object.
  Authenticator(Sessions& sessions, OperatorAccess access)
      : sessions_(sessions), access_(std::move(access)) {}

  // The refusal: 401 unauthenticated, 403, 503.
  Result<Caller, api::HttpResponse> admit(const api::HttpRequest& request, Deadline deadline) const;

  // Whose proof it is that another node has passed on.
  Result<Caller, api::HttpResponse> recognise(std::string_view authorization, bool is_write,
                                              Deadline deadline) const;

 private:
  bool has_token() const;
  bool is_open() const { return !has_token() && !sessions_.are_offered(); }
  Result<Caller, api::HttpResponse> admit_without_secret(const api::HttpRequest& request) const;
  bool is_token(std::string_view authorization) const;

  Sessions& sessions_;
  const OperatorAccess access_;
};

}  // namespace keelson::admin

// AdminListener: everything that answers on the admin listener of one node. START HERE.
//
//   AdminListener -> AdminApi -> Authenticator -> Sessions
//        |               |-> OperatorApi ........ orders .............. LeaderRequests
//   StaticBundle         |-> DataForwarding ..... BucketsApi, TablesApi, QueuesApi: LeaderRequests
//                        '-> Overview, AuditApi, HeatApi ............... PeerQuestions to all nodes
//
// Which path is answered by what, in this order:
//
//   1. /admin/healthz and below     the probes (core/probe/probe.h), which stand before the router;
//                                   what is no probe is 404
//   2. /admin/api/v1/...            the JSON API; what is no endpoint is 404 unknown_endpoint
//   3. /admin/api and below         404
//   4. /admin/assets/...            a file of the console
//   5. /admin and below             the console's page, which routes by itself; but a path that
//                                   resembles a probe is 404
//   6. everything else              404
//
// Judged on the percent-decoded path, which must be free of empty, "." and ".." segments (else
// 404). Of the first step, nothing but the exact probes may ever answer 200: a balancer that asks
// for "/admin/healthz/leader/" by mistake must not get the console's page and take it for a yes.
// The probes therefore claim every other spelling of their paths, too, and answer it 404.
#pragma once

#include <string>
#include <string_view>

#include "admin/admin_api.h"
#include "admin/static_bundle.h"
#include "core/http/http.h"

namespace keelson::admin {

class AdminListener : public api::HttpHandler {
 public:
  // Without a console steps 4 and 5 are 404.
  AdminListener(const AdminGround& ground, AdminSettings settings)
      : api_(ground, std::move(settings)), console_(ground.console) {}

  api::HttpHandler& handler() { return *this; }
  // What the admin listener of a peer asks of this one.
  Bytes serve_peer(NodeId from, BytesView request) { return api_.serve_peer(from, request); }

  api::HttpResponse handle(const api::HttpRequest& request, Deadline deadline) override;
  bool streams_body(const api::HttpRequest& head) const override;
  std::size_t body_limit(const api::HttpRequest& head) const override;
  api::HttpResponse refusal(const api::HttpRequest& head, int status,
                            std::string_view message) const override;

 private:
  // `path` is all of it, known to be /admin or below.
  api::HttpResponse handle_console(const api::HttpRequest& request, std::string_view path) const;

  AdminApi api_;
  const StaticBundle* const console_;
};

}  // namespace keelson::admin

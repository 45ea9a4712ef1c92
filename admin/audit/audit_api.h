// AuditApi: GET /admin/api/v1/audit, the latest records of all nodes, the newest first.
//
//   {records:[{at, node, who, role, method, path, status, from, ms, target?, id?,
//   forwarded_from?}],
//    silent:[NODE]}
//
// Of a request that was forwarded two nodes have a record; the one of the node that has carried it
// out is shown. `id` is what the answer to the request had as X-Request-Id.
//
// ?who is a whole name, ?operation a part of "METHOD PATH"; ?after and ?before are times as `at`
// has them; ?limit is 100, at most 1000. The nodes that did not answer are `silent`.
// ?name is a part of `target` (audit_trail.h); the case of ASCII letters does not matter.
#pragma once

#include <string>
#include <string_view>

#include "admin/audit/audit_trail.h"
#include "admin/cluster/cluster_view.h"
#include "admin/cluster/peer_questions.h"

namespace keelson::admin {

class AuditApi {
 public:
  // The references outlive this object.
  AuditApi(const AuditTrail& trail, const ClusterView& view, PeerQuestions& peers);

  // REQUIRES: the caller's role is full.
  api::HttpResponse handle(const api::HttpRequest& request, const Caller& caller,
                           Deadline deadline);

 private:
  // The records of this node that the query asks for, as a JSON array.
  std::string select(std::string_view query) const;

  const AuditTrail& trail_;
  const ClusterView& view_;
  PeerQuestions& peers_;
};

}  // namespace keelson::admin

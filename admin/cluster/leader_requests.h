// LeaderRequests: what the admin API leaves to the leader of a group: operators' orders about
// groups and shards (operator_api.h), and requests about data (data_forwarding.h). Any node may be
// asked. It has the leader answer, here or one hop away over the peer connection, by the rules of
// core/coordinator/ask_leader.h.
//
//   what came of it                  what the client is told
//   the leader has answered          that
//   there was no leader in time      503 leader_unavailable: nothing has changed
//   nobody knows                     503 leader_unavailable with "outcome":"unknown"
//
// Why the leader carries out even what the store would take from any node: one node then judges all
// operators, by its own list of roles, and a quorum has just confirmed that node. A node that was
// cut off, or does not know yet that a role was taken away, changes nothing. And two nodes have a
// record of each write in their audit, so that one may be lost.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "admin/audit/audit_trail.h"
#include "admin/cluster/cluster_control.h"
#include "admin/cluster/cluster_view.h"
#include "admin/login/authenticator.h"
#include "core/coordinator/ask_leader.h"

namespace keelson::admin {

class LeaderRequests {
 public:
  // The references outlive this object.
  LeaderRequests(const Clock& clock, const ClusterView& view, ClusterControl& control,
                 const Authenticator& authenticator, AuditTrail& audit)
      : clock_(clock),
        view_(view),
        control_(control),
        authenticator_(authenticator),
        audit_(audit) {}

  // The two ways to have a request answered.
  struct Ways {
    // By this node. Nothing: it does not lead, and nothing has happened.
    std::function<std::optional<api::HttpResponse>()> here;
    // By that node. Errors: not_leader, and those of ClusterControl::call().
    std::function<Result<api::HttpResponse>(NodeId leader)> there;
  };
  api::HttpResponse ask(GroupId group, kv::Effect effect, const Ways& ways, Deadline deadline);

  // A request that a peer has passed on.
  struct Forwarded {
    NodeId from;
    std::string authorization;  // The proof of whoever sent it to that node.
    std::string id;             // Names it in the audit.
    // As it was sent there, at least its method and its path.
    api::HttpRequest request = {};
  };
  // Answers it here, if the caller may have that done, and leaves a record of a write. Nothing:
  // this node does not lead, and nothing has happened. It is never passed on once more.
  std::optional<api::HttpResponse> serve(
      const Forwarded& forwarded,
      const std::function<std::optional<api::HttpResponse>(const Caller& caller)>& here,
      Deadline deadline);

 private:
  const Clock& clock_;
  const ClusterView& view_;
  ClusterControl& control_;
  const Authenticator& authenticator_;
  AuditTrail& audit_;
};

}  // namespace keelson::admin

// DataForwarding: which node answers a request about data (tables, buckets, queues).
//
//   metadata is read                  whichever is asked
//   content is read, all is written   the leader of the default group (leader_requests.h)
//
// The leader writes only after a quorum has confirmed that it leads. What is passed on has a token
// (admin/data/write_tokens.h), so that it can be sent again when an answer was lost. A client may
// give a token of its own, as "Idempotency-Key", and then try again through any node.
//
//   409 token_reused         the token was sent with another request
//
// Between nodes, as PeerQuestions::forward() has it, with bodies as octets:
//   question = {"method","target","from","id","token","headers","step_us"?}; answer = {"status",
//   "headers","size"?}, or {} from a node that does not lead. Headers are written as in a query.
//   With "step_us" the body follows by itself (forwarded_bodies.h), and each step with it may
//   take so long. With "size" the body is longer than what has come: the rest is asked for in
//   ranges.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "admin/cluster/forwarded_bodies.h"
#include "admin/cluster/leader_requests.h"
#include "admin/cluster/peer_questions.h"
#include "admin/data/write_tokens.h"

namespace keelson::admin {

// All outlive it.
struct DataForwardingParts {
  const Clock& clock;
  Scheduler& scheduler;
  RandomSource& random;
  kv::Store& store;
  const ClusterView& view;
  ClusterControl& control;
  PeerQuestions& peers;
  LeaderRequests& leaders;
};

class DataForwarding {
 public:
  // Answers a request on this node. `endpoint` is the path behind "/admin/api/v1/".
  using Answer =
      std::function<api::HttpResponse(const api::HttpRequest& request, const Caller& caller,
                                      std::string_view endpoint, Deadline deadline)>;

  DataForwarding(const DataForwardingParts& parts, Answer answer);

  // Everything of the API that is for a known caller may come this way: what is not about data is
  // answered here.
  api::HttpResponse handle(const api::HttpRequest& request, const Caller& caller,
                           std::string_view endpoint, Deadline deadline);

 private:
  struct Asked {
    api::HttpRequest request;
    const Caller& caller;
    std::string endpoint;
    std::string token;
  };

  // Nothing when this node does not lead: then nothing has happened.
  std::optional<api::HttpResponse> try_here(const Asked& asked, Deadline deadline);
  Result<api::HttpResponse> forward(NodeId leader, Asked& asked, Deadline deadline);
  Result<PeerQuestions::Message> send(NodeId leader, const Asked& asked, Deadline deadline,
                                      ForwardedBodies::Progress& progress);
  PeerQuestions::Message serve(NodeId from, const std::string& authorization,
                               PeerQuestions::Message question, Deadline deadline);
  bool leads() const;
  GroupId default_group() const { return parts_.view.status().groups.front().group_id; }

  const DataForwardingParts parts_;
  const Answer answer_;
  WriteTokens tokens_;
  ForwardedBodies bodies_;
};

}  // namespace keelson::admin

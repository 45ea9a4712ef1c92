// OperatorApi: what is below /admin/api/v1/cluster/, for operators and keelsonctl.
//
//   GET  groups/{g}           the group as its leader sees it, by a quorum round
//   POST groups/{g}/VERB      operator_request.h; 200 {group_id, configuration_index} or, of
//                             transfer, {group_id, leader_id}
//   POST groups/{g}/snapshot  this node cuts its logs; 200 {group_id, node_id, snapshot_index}
//   GET  shards               the shard map as its leader sees it, by a quorum round; keys are
//                             percent-encoded (admin/requests/key_text.h), the last `to` is empty
//   POST shards/VERB          200 {version}; a move has begun then, and goes on by itself
//   POST drain                this node ends in good order; 202 {node_id, draining}. Not while a
//                             group needs it for a majority, unless {"forced": true}
//   GET  backup               admin/backup/backup_format.h, made while it is sent. Waits until
//                             no shard moves; 503 unavailable if one still does then, with
//                             that `move` and its `obstacle`. 503 groups_down if a group with keys
//                             has no majority; ?partial=true leaves it out instead
//
// What is a matter of the group's leader is carried out there (admin/cluster/leader_requests.h).
//
//   400 invalid_body      the message names the field       404 unknown_endpoint, unknown_group
//   409 configuration_changed, shard_map_changed  compare-and-set lost: look again
//   409 unsupported_version               409 shard_moving  one move at a time
//   409 majority_needed
//   503 unavailable       nothing has happened, and it may work later: the message says why
//   503 leader_unavailable     no leader; with "outcome":"unknown" it may have happened. Asking
//                         again does no harm: a change that has happened is a 409 then.
#pragma once

#include <boost/json/fwd.hpp>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "admin/cluster/leader_requests.h"
#include "admin/cluster/operator_request.h"

namespace keelson::admin {

class OperatorApi {
 public:
  // The references outlive this object.
  OperatorApi(const Clock& clock, const ClusterView& view, ClusterControl& control,
              LeaderRequests& leaders)
      : clock_(clock), view_(view), control_(control), leaders_(leaders) {}

  // `endpoint` is the path behind "/admin/api/v1/cluster/". Everybody who is known may read; all
  // else is for callers whose role is full: 403 forbidden.
  api::HttpResponse handle(const api::HttpRequest& request, const Caller& caller,
                           std::string_view endpoint, Deadline deadline);

  // What the OperatorApi of a peer asks of this one; see operator_api.cc for the bytes.
  Bytes serve_forwarded(NodeId from, BytesView request);

 private:
  using Response = api::HttpResponse;
  struct MapLabel {
    std::uint64_t version = 0;
    bool is_moving = false;
  };
  // What a group's leader is asked.
  struct Order {
    GroupId group;
    const std::string& verb;
    const std::string& body;
    const GroupOperation& operation;  // What the two say.
  };

  // "groups/g0", "groups/g0/remove", "shards" and "shards/split".
  Response handle_order(const api::HttpRequest& request, const Caller& caller,
                        std::string_view endpoint, Deadline deadline);
  Response snapshot(GroupId group);
  Response drain(const api::HttpRequest& request, const Caller& caller);
  Response backup(const api::HttpRequest& request, const Caller& caller, Deadline deadline);
  Result<std::unique_ptr<api::BodySource>> open_backup(const Caller& caller, Deadline deadline);
  Result<std::uint64_t> shards_at_rest(const Caller& caller, Deadline deadline);
  std::optional<Response> refuse_for_move(const Caller& caller);
  Result<MapLabel> read_map(const Caller& caller, Deadline deadline);
  // The leader's answer to a question that a caller's request comes down to.
  Result<boost::json::object> look_up(GroupId group, const char* verb, const Caller& caller,
                                      Deadline deadline);

  // Has the group's leader carry the order out.
  Response carry_out(const Order& order, const Caller& caller, Deadline deadline);
  Result<Response> forward(NodeId leader, const Order& order, const Caller& caller,
                           Deadline deadline);
  // Nothing when this node does not lead: then nothing has happened.
  std::optional<Response> try_here(const Order& order, Deadline deadline);
  std::optional<Response> describe_shards(GroupId group, Deadline deadline);
  std::optional<Response> change_shards(GroupId group, const ChangeShards& change,
                                        Deadline deadline);
  Result<void> catch_up(GroupId group, Deadline deadline);
  GroupId default_group() const { return view_.status().groups.front().group_id; }

  const Clock& clock_;
  const ClusterView& view_;
  ClusterControl& control_;
  LeaderRequests& leaders_;
};

}  // namespace keelson::admin

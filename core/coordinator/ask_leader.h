// ask_leader(): how every request reaches the leader of a group, a client's to the store
// (group_client.h) and an operator's to the admin API (admin/cluster/leader_requests.h). It asks
// whoever leads as far as this node knows, and after each attempt decides whether another may
// follow:
//
//   the attempt                        a read, or a write   a write that acts
//                                      that acts once       each time it is sent
//   surely did nothing: there is no    ask again            ask again
//     leader, it leads no more, or
//     nothing was sent
//   may have been carried out, and     ask again            over: timed_out
//     nobody has answered
//   was answered, or refused           over                 over
//
// Each attempt may take all the time that is left. A leader that falls silent loses its connection
// after TransportOptions::idle_timeout, which ends the attempt and leaves time for the next leader.
#pragma once

#include <functional>
#include <optional>

#include "core/base/result.h"
#include "core/raft/types.h"
#include "core/runtime/clock.h"

namespace keelson::kv {

// What a request changes.
enum class Effect {
  none,       // It reads.
  once,       // It acts once, however often it is sent.
  each_time,  // It acts each time that it is sent.
};

// Who leads the groups, as far as this node knows.
class LeaderView {
 public:
  virtual ~LeaderView() = default;
  // This node, another one, or nobody.
  virtual std::optional<NodeId> leader_of(GroupId group) const = 0;
  // Suspends until that may have changed. Returns false when no attempt can follow: the deadline is
  // too close, the leader has been out of reach for long, or this node will not be told who leads.
  virtual bool wait_for_leader(GroupId group, Deadline deadline) = 0;
  // An attempt at this node has failed, so leader_of() may be wrong. May suspend.
  virtual void correct(GroupId /*group*/, NodeId /*asked*/, ErrorCode /*why*/, Deadline) {}
};

// Says who corrects the view after a failed attempt.
enum class Correction {
  by_view,     // ask_leader() calls LeaderView::correct().
  by_attempt,  // The reply has a hint, which the attempt has already given to the view.
};

// Makes one attempt at that leader; there may be none. Returns nothing when the request was
// answered, and otherwise why it was not.
using Attempt = std::function<std::optional<ErrorCode>(std::optional<NodeId> leader)>;

// Whether a request that ended like this may have been carried out.
bool may_have_happened(ErrorCode code);

// Returns nothing when an attempt was answered. Otherwise timed_out: the request may have changed
// something; unavailable: there was no leader in time, and nothing has changed; any other code is
// that of the refusal.
std::optional<ErrorCode> ask_leader(LeaderView& view, GroupId group, Effect effect,
                                    const Attempt& attempt, Deadline deadline,
                                    Correction correction = Correction::by_view);

}  // namespace keelson::kv

// What a Transport knows of one peer. Only the transport's own sources include this.
#pragma once

#include "core/runtime/sync.h"
#include "core/transport/transport.h"

namespace keelson::raft {

struct Transport::Peer {
  Peer(Scheduler& scheduler, NodeId peer_id, Address peer_address)
      : id(peer_id),
        address(std::move(peer_address)),
        changed(scheduler),
        outgoing_changed(scheduler),
        retirement_ended(scheduler),
        session(scheduler) {}

  const NodeId id;
  Address address;   // Empty while no configuration names it: it may dial, and is not dialled.
  Address fallback;  // Where other members say that it is; may be empty.
  Address must_know_us_at;      // See Transport::set_fallback_if_known_at().
  bool tries_fallback = false;  // Changes with each attempt that fails.
  bool was_refused = false;     // One side has refused the other after the handshake.
  RunId namesake;               // The last process that was refused because this peer answered.
  Instant left_at;              // The last session ended then.
  // The other cluster that its data directory was of when it was last heard; 0: it was of ours.
  ClusterIdentity foreign;
  // The last dial that met a release which cannot run beside this one gave this reason, at this
  // time. A session empties the reason.
  std::string other_release;
  Instant other_release_at;
  WaitQueue changed;  // Its address has changed, or a session has begun or ended.
  // The session in use; a newer one takes its place. Null when not connected.
  Connection* connection = nullptr;
  Incarnation incarnation;           // That the peer speaks for in this session.
  RunId run;                         // It names the process in this session.
  std::uint32_t version = 0;         // Agreed for it.
  bool is_sealed = false;            // The session's frames have seals.
  std::uint64_t session_number = 0;  // Counts connections used.
  Outbox outgoing;                   // Not yet handed to the connection.
  WaitQueue outgoing_changed;
  KeyUse key_use = KeyUse::untold;
  bool may_use_leases = true;
  // The number of the session that is being replaced. New calls wait meanwhile.
  std::optional<std::uint64_t> retiring_session;
  bool has_retired = false;  // The peer awaits no more replies in that session.
  WaitQueue retirement_ended;
  TaskGroup session;  // The fiber of an accepted connection.
};

}  // namespace keelson::raft

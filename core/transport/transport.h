// Transport: one connection to each peer, shared by all Raft groups and by forwarded requests.
//
// Of two nodes the one with the smaller id dials, or the other if it does not in time. Peers are
// those named at start and those that configurations name while it runs (set_peer). A session
// begins with a handshake (handshake.h) and is given up when nothing was heard for `idle_timeout`;
// each side pings at least once in each interval. Raft messages are sent if they can be and
// dropped if they cannot: Raft repeats what matters. What waits to be written waits in lanes
// (outbox.h), so that a large message does not hold up a small one, whichever of them was there
// before. What is too large for one frame travels in parts (parts.h).
//
// An id belongs to one process at a time. A second one with a connected peer's id, a namesake, is
// refused for as long as that peer answers, and while it may only be restarting.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>

#include "core/date/majority_clock.h"
#include "core/raft/message_sender.h"
#include "core/raft/types.h"
#include "core/runtime/env.h"
#include "core/runtime/task_group.h"
#include "core/transport/handshake.h"
#include "core/transport/heartbeats.h"
#include "core/transport/outbox.h"
#include "core/transport/peer_tls.h"
#include "core/transport/refusal_log.h"

namespace keelson::raft {

// A raft frame's body. Errors: corrupt.
Result<GroupMessage> parse_raft_body(BytesView body);

struct TransportOptions {
  NodeId self;
  Incarnation incarnation;  // Of this node's data directory.
  std::string cluster_id;
  ClusterIdentity cluster = {};  // 0 while the node is in none: enter_cluster() says when it is.
  std::map<NodeId, Address> peers;  // Named by the operator; never forgotten. Without `self`.
  TlsContext* tls = nullptr;  // Outlives the transport; null: streams are not encrypted.
  Bytes secret;  // Of the cluster; empty when it has none.
  std::uint32_t version_max = kProtocolVersionMax;  // Less, to be as the previous release.
  Duration ping_interval = std::chrono::seconds(1);
  Duration idle_timeout = std::chrono::seconds(4);
  Duration redial_interval = std::chrono::milliseconds(100);
  // How often a node dials an absent peer with a smaller id. Zero: once per idle_timeout.
  Duration call_back_interval = {};
  std::size_t frame_bytes_max = 16 << 20;
  std::size_t outgoing_bytes_max = 32 << 20;  // Queued to one peer; beyond, messages are dropped.
  std::size_t greetings_max = 64;           // Connections that have not said who they are.
  std::size_t incoming_calls_max = 256;     // Served at once; more wait, or are refused.
  std::size_t peers_max = 1000;               // Nodes of the cluster that have ever been known.
  std::size_t body_bytes_max = 256 << 20;     // Limits a message, call or reply that has parts.
  std::uint64_t bootstrapped_ms = 0;          // Goes with `cluster`; see Hello.
  std::vector<Bytes> other_secrets = {};      // A peer may prove one of these instead of `secret`.
  bool may_use_leases = true;                 // Peers are told (core/raft/early_election.cc).
  // Pings have a body only with these two, which outlive the transport. Both or none are null.
  PeerMarks* marks = nullptr;
  date::MajorityClock* clock = nullptr;
};

// Handlers for messages that arrive. All are called on the transport's fibers.
class TransportHandler {
 public:
  virtual ~TransportHandler() = default;

  // Must not suspend. The peer speaks for this data directory of its.
  virtual void on_message(NodeId from, Incarnation incarnation, GroupId group,
                          const Message& message) = 0;
  // May suspend; runs on a fiber of its own. The reply goes back to the caller.
  virtual Bytes on_call(NodeId from, Bytes request) = 0;
  // A peer was refused because its data directory is of another cluster. Must not suspend.
  virtual void on_foreign_peer() {}
  // A session with this peer has begun. Must not suspend.
  virtual void on_connected(NodeId) {}
  // A connection to this peer was refused. The other arguments are from the hello of its last
  // session. Must not suspend.
  virtual void on_refused(NodeId, Incarnation, bool /*may_use_leases*/) {}
  // Returns the data directory that the cluster has recorded for this member, or 0 if the node is
  // no member. Must not suspend.
  virtual Incarnation directory_of_member(NodeId) const { return {}; }
  // A node of another cluster has called this node as one of its members, and is refused. Must not
  // suspend.
  virtual void on_claimed(const Session&) {}
  // The witness has shown that another node with this node's id is running. Must not suspend.
  virtual void on_namesake(NodeId /*witness*/) {}
  // The witness has shown that this node's disk was rolled back. The node has no sessions until
  // Transport::renew_incarnation(). Must not suspend.
  virtual void on_rolled_back(NodeId /*witness*/) {}
  // Must not suspend.
  virtual Outlook outlook() const { return {}; }
  // An error refuses the peer. Otherwise a witness, which recalls batches that this node's log
  // lacks, causes on_rolled_back(). Must not suspend.
  virtual Result<void> check_timeline(const Session&, bool /*is_witness*/) { return {}; }
  // Each session tells the peer this at its beginning, and whenever it has changed. Only a peer
  // that was accepted hears it. Neither must suspend.
  virtual BytesView timeline_news() const { return {}; }
  virtual void on_timeline_news(BytesView) {}
};

class Transport : public MessageSender {
 public:
  // `env` and `handler` outlive this object.
  Transport(Env& env, TransportOptions options, TransportHandler& handler);
  ~Transport() override;

  // Listens and dials until stop(). Errors: invalid_argument (address).
  Result<void> start(const Address& listen_address);
  // Ends every connection and call at once.
  void stop();

  // The node was in no cluster, and is in this one from now on. Sessions begin anew: what they were
  // begun with did not keep other clusters out.
  void enter_cluster(ClusterIdentity cluster, std::uint64_t bootstrapped_ms = 0);
  // The peers whose data directories were of another cluster when they were last heard, and of
  // which.
  std::map<NodeId, ClusterIdentity> foreign_peers() const;
  // The peers that run, but are refused because their releases are too old or too new. Each has a
  // clause that names it and its release.
  std::map<NodeId, std::string> peers_of_other_releases() const;
  // The cluster that each node named in its latest handshake, whether or not the node is a known
  // peer. Nodes that are in no cluster are left out.
  const std::map<NodeId, ClusterIdentity>& clusters_heard() const { return clusters_heard_; }

  // Replaces the cluster's secrets: the first seals, and all are accepted. If they have changed,
  // the sessions are renewed. REQUIRES: the list is empty only if there was no secret.
  void renew_secrets(std::vector<Bytes> secrets);
  // Makes every peer prove itself in a new session. Calls that are under way get time to finish.
  void renew_sessions();
  // REQUIRES: the handler has heard of a rollback, and the new incarnation is durable.
  void renew_incarnation(Incarnation incarnation);

  // Sets what this node's hellos say from now on.
  void tell_key_use(KeyUse use) { key_use_ = use; }
  // Returns `untold` for a peer that is not connected.
  KeyUse key_use_of(NodeId peer) const;

  void send(NodeId to, GroupId group, const Message& message) override;
  void send_entries(NodeId to, GroupId group, AppendEntries message,
                    const EntryViews& entries) override;
  void set_peer(NodeId id, const Address& address) override;
  void forget_peer(NodeId id) override;
  // Gives a peer a second address, which is dialled when the first is missing or fails. An empty
  // address removes it.
  void set_fallback(NodeId id, const Address& address);
  // Does the same. But at any address other than its configured one, the peer then gets a session
  // only if it knows this node at `own`. It would know a copy of this node at another address.
  void set_fallback_if_known_at(NodeId id, const Address& address, const Address& own);
  // From now on no address of set_peer() is dialled, but only the configured ones and fallbacks.
  void ignore_logged_addresses() { ignores_logged_addresses_ = true; }
  // Returns the node that listens at this address, after a handshake. Errors: those of
  // Network::connect() and dial_with_secrets().
  Result<NodeId> identify(const Address& address, Deadline deadline);
  std::optional<std::uint32_t> version_of(NodeId peer) const override;

  // Asks a peer and waits for its reply. Errors: unavailable (it was not sent, or refused),
  // timed_out and connection_lost (it may have been carried out), invalid_argument (too large).
  Result<Bytes> call(NodeId to, BytesView request, Deadline deadline);
  // Returns the size of the largest request or reply. An empty reply is sent in the place of a
  // larger one.
  std::size_t call_bytes_max() const { return options_.body_bytes_max - sizeof next_request_id_; }
  // Replies are never dropped. True while they have filled the queue to the peer twice over.
  bool is_congested(NodeId peer) const;

  bool is_connected(NodeId peer) const;
  // Returns 0 if the peer is not connected, or is in no cluster yet.
  RunId run_of(NodeId peer) const;
  // Where it listens. REQUIRES: started.
  Address address() const { return listener_->address(); }

 private:
  struct Peer;
  struct PendingCall;
  struct IncomingCall {
    Peer* peer = nullptr;
    std::uint64_t session_number = 0;
    std::uint64_t id = 0;
    Instant arrived;
    Bytes request;
  };

  void accept_loop();
  void dial_loop(Peer& peer);
  void dial(Peer& peer);
  Address address_to_dial(const Peer& peer) const;
  Address configured_address(NodeId machine) const;
  void greet(std::unique_ptr<Connection> connection);
  void run_session(Peer& peer, Session session);
  void read_loop(Peer& peer, Session& session);
  void write_loop(Peer& peer, Session& session);
  Result<void> dispatch(Peer& peer, const Frame& frame);
  void on_ping(const Session& session, BytesView body);
  Result<void> on_heartbeats(Peer& peer, BytesView body);
  void on_request(Peer& peer, BytesView body);
  void serve_waiting_calls();
  void serve_call(IncomingCall call);
  void refuse_call(const IncomingCall& call);
  void on_reply(const Frame& frame);
  Hello make_hello(std::optional<NodeId> dialled = {});
  Result<std::unique_ptr<Connection>> connect(const Address& address,
                                              std::optional<NodeId> expected, Deadline deadline);
  Result<Session> begin_dialled(const Address& address, std::optional<NodeId> expected,
                                Deadline deadline);
  Result<Session> begin_accepted(std::unique_ptr<Connection> connection, Deadline deadline);
  Result<void> check_dialling_peer(const Hello& theirs) const;
  Result<void> check_no_namesake(Session& session, Deadline deadline);
  Result<void> check_cluster(const Session& session, ClusterIdentity ours);
  Result<void> check_no_renewal_since(std::uint64_t renewals) const;
  Result<void> recall_marks(Session& session, const Hello& ours, Deadline deadline);
  Result<void> compare_marks(const Session& session, const Hello& ours);
  Result<void> check_is_current(const Hello& ours) const;
  void begin_retiring(Peer& peer);
  void end_when_idle(Peer& peer, std::uint64_t session);
  bool has_calls_to(NodeId peer) const;
  void start_dialling(Peer& peer);
  // Returns null if a message to the peer is to be dropped.
  Peer* find_receiver(NodeId id, Outbox::Lane lane);
  // Every body but a heartbeat's is queued here. `room` is as in Outbox::put().
  void enqueue(Peer& peer, Outbox::Lane lane, FrameKind kind, Bytes body, std::size_t room = 0);
  // Nothing when it was never heard of.
  Peer* find(NodeId id) const;
  Peer& find_or_add(NodeId id);

  Env& env_;
  TransportOptions options_;
  TransportHandler& handler_;
  ClusterIdentity cluster_;
  std::vector<Bytes> secrets_;
  std::uint64_t renewals_ = 0;  // Counts the calls of renew_sessions(), and rollbacks.
  bool is_rolled_back_ = false;
  bool ignores_logged_addresses_ = false;
  KeyUse key_use_ = KeyUse::untold;
  std::uint64_t bootstrapped_ms_ = options_.bootstrapped_ms;
  std::map<NodeId, ClusterIdentity> clusters_heard_;
  std::unique_ptr<Listener> listener_;
  std::map<NodeId, std::unique_ptr<Peer>> peers_;  // One that was known once stays here.

  // Calls that wait for a reply, by request id; each lives on its caller's stack.
  std::map<std::uint64_t, PendingCall*> pending_calls_;
  std::uint64_t next_request_id_ = 1;
  std::deque<IncomingCall> waiting_calls_;  // Each gets the next fiber of calls_ that is done.
  std::size_t waiting_bytes_ = 0;

  RefusalLog refusals_;
  TaskGroup calls_;      // Incoming calls being served.
  TaskGroup greetings_;  // Accepted connections whose hello is awaited.
  TaskGroup fibers_;     // Accepting, dialling, the sessions dialled.
};

}  // namespace keelson::raft

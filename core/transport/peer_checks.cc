// Which nodes get a session: the checks of a peer's id, data directory and cluster.
// Tested by tests/core/transport/transport_test.cc.
#include <fmt/format.h>

#include "core/runtime/address.h"
#include "core/transport/eager_connect.h"
#include "core/transport/transport_peer.h"

namespace keelson::raft {

namespace {

// Whoever has a certificate of this cluster's must not speak for another node.
Result<void> check_certificate(const TlsConnection* secured, NodeId id) {
  if (secured == nullptr || secured->certifies(id)) return {};
  return Error{ErrorCode::invalid_argument,
               fmt::format("its certificate does not name {}", to_string(machine_of(id)))};
}

// A copy of a data directory has the incarnation of its original, but another run.
bool are_two_processes(RunId one, RunId other) {
  return one != RunId() && other != RunId() && one != other;
}

}  // namespace

Hello Transport::make_hello(std::optional<NodeId> dialled) {
  const bool has_marks = options_.marks != nullptr && cluster_.value != 0;
  return {.version_max = options_.version_max,
          .id = options_.self,
          .incarnation = options_.incarnation,
          .has_secret = !options_.secret.empty(),
          .nonce = env_.random.identifier(),
          .cluster_id = options_.cluster_id,
          .cluster = cluster_,
          .bootstrapped_ms = bootstrapped_ms_,
          .calls_member = dialled && handler_.directory_of_member(*dialled).value != 0,
          .key_use = key_use_,
          .may_use_leases = options_.may_use_leases,
          .run = has_marks ? options_.marks->own().run : RunId()};
}

// A namesake gets through the handshake, so that it can be told why it is refused.
Result<void> Transport::check_dialling_peer(const Hello& theirs) const {
  const NodeId id = theirs.id;
  if (id == options_.self && theirs.incarnation == options_.incarnation) {
    return Error{ErrorCode::invalid_argument, fmt::format("{} is this node", to_string(id))};
  }
  const Peer* const peer = find(id);
  if (peer == nullptr && peers_.size() >= options_.peers_max) {
    return Error{ErrorCode::invalid_argument,
                 fmt::format("{} is no peer, and too many nodes are known", to_string(id))};
  }
  const Peer* const machine = find(machine_of(id));
  if (!theirs.known_at.empty() && (machine == nullptr || machine->fallback != theirs.known_at)) {
    return Error{ErrorCode::unavailable, to_string(id) + " is not known at " + theirs.known_at};
  }
  const bool is_same_life = peer != nullptr && peer->incarnation == theirs.incarnation &&
                            !are_two_processes(peer->run, theirs.run);
  if (is_same_life && is_connected(id) && options_.self < id) {
    return Error{ErrorCode::unavailable, fmt::format("{} is connected", to_string(id))};
  }
  return {};
}

// The connected directory may be that of a process which has died unnoticed. So it is called: an
// answer proves that both run at once. The directory that the cluster has recorded always gets in
// before another one.
//
// A known namesake must not slip in while the real node restarts. One that brings a recovery would
// overwrite this cluster, so it never gets in.
Result<void> Transport::check_no_namesake(Session& session, Deadline deadline) {
  const NodeId id = session.peer;
  Error refused{ErrorCode::invalid_argument,
                fmt::format("it claims to be {}, which is running with another data directory",
                            to_string(id))};
  if (id == options_.self) return refused;
  Peer* const peer = find(id);
  if (peer == nullptr) return {};
  const auto is_taken = [&] {
    if (peer->connection == nullptr) return false;
    if (peer->incarnation == session.incarnation) return are_two_processes(peer->run, session.run);
    return handler_.directory_of_member(id) != session.incarnation;
  };
  if (is_taken() && call(id, {}, deadline)) {
    peer->namesake = session.run;
  } else {
    if (is_taken()) return refused;
    if (session.run == RunId() || session.run != peer->namesake) return {};
    const bool may_restart = env_.clock.now() < peer->left_at + 3 * options_.idle_timeout;
    const bool is_recovered = session.outlook && session.outlook->epoch > handler_.outlook().epoch;
    if (!may_restart && !is_recovered) return {};
  }
  Bytes frame;
  append_frame(frame, FrameKind::namesake, {}, {}, session.sending.get());
  if (!session.connection->write(frame, deadline)) return refused;
  // A close with unread input is a reset, which may overtake the frame.
  for (char unread[256]; true;) {
    const auto count = session.connection->read(unread, deadline);
    if (!count || *count == 0) return refused;
  }
}

// Names are chosen by people, who may call a test cluster as they call the real one. A node that
// has the other one's directory must neither get entries nor vote nor lead: its log would replace
// ours.
// `ours` is what this node's hello has said. Asked when the peer has proved who it is.
Result<void> Transport::check_cluster(const Session& session, ClusterIdentity ours) {
  clusters_heard_.erase(session.peer);
  if (session.cluster.value != 0 && clusters_heard_.size() < options_.peers_max) {
    clusters_heard_.emplace(session.peer, session.cluster);
  }
  if (ours != cluster_) {
    return Error{ErrorCode::unavailable, "this node has joined its cluster meanwhile"};
  }
  const bool is_foreign = ours.value != 0 && session.cluster.value != 0 && session.cluster != ours;
  if (Peer* const peer = find(session.peer)) {
    peer->foreign = is_foreign ? session.cluster : ClusterIdentity();
  }
  if (!is_foreign) return {};
  SOMETIMES(env_.marks, "transport: data directory of another cluster refused");
  handler_.on_foreign_peer();
  if (session.calls_member) handler_.on_claimed(session);
  return Error{ErrorCode::invalid_argument,
               fmt::format("the data directory of {} is of another cluster that is called '{}', "
                           "too: its identity is {}, and this one's {}",
                           to_string(session.peer), options_.cluster_id, to_string(session.cluster),
                           to_string(ours))};
}

// A slow handshake must not carry a secret or an authority past its replacement.
Result<void> Transport::check_no_renewal_since(std::uint64_t renewals) const {
  if (renewals == renewals_) return {};
  return Error{ErrorCode::unavailable, "this node's secrets were replaced during the handshake"};
}

Result<void> Transport::recall_marks(Session& session, const Hello& ours, Deadline deadline) {
  TRY(check_is_current(ours));
  if (ours.run == RunId()) session.run = {};
  if (session.run == RunId()) return {};
  TRY(session.recalled, exchange_marks(session, options_.marks->recall(session.incarnation),
                                       deadline, handler_.outlook()));
  return {};
}

// The node that has forgotten refuses the session itself, before it reads or writes any message.
// This check comes last, so that no namesake and no other cluster can take a node's votes.
Result<void> Transport::compare_marks(const Session& session, const Hello& ours) {
  TRY(check_is_current(ours));
  if (session.run == RunId()) return {};
  const bool is_witness = options_.marks->has_forgotten(session.recalled);
  if (auto checked = handler_.check_timeline(session, is_witness); !checked) {
    if (Peer* const peer = find(session.peer)) peer->was_refused = true;
    return checked;
  }
  if (!is_witness) return {};
  is_rolled_back_ = true;
  ++renewals_;  // Other handshakes must not end in a session either.
  for (const auto& [id, peer] : peers_) {
    if (peer->connection != nullptr) peer->connection->reset();
  }
  handler_.on_rolled_back(session.peer);
  return check_is_current(ours);
}

Result<void> Transport::check_is_current(const Hello& ours) const {
  if (!is_rolled_back_ && ours.incarnation == options_.incarnation) return {};
  return Error{ErrorCode::unavailable, "this node's disk was rolled back"};
}

void Transport::renew_incarnation(Incarnation incarnation) {
  CHECK(is_rolled_back_ && incarnation != options_.incarnation);
  options_.incarnation = incarnation;
  is_rolled_back_ = false;
}

Result<Session> Transport::begin_accepted(std::unique_ptr<Connection> connection,
                                          Deadline deadline) {
  const std::uint64_t renewals = renewals_;
  const std::vector<Bytes> secrets = secrets_;
  const TlsConnection* secured = nullptr;
  if (options_.tls != nullptr) {
    TRY(auto under_tls, options_.tls->accept(std::move(connection), deadline));
    secured = under_tls.get();
    connection = std::move(under_tls);
  }
  const auto check = [this, secured](const Hello& theirs) -> Result<void> {
    TRY(check_dialling_peer(theirs));
    return check_certificate(secured, theirs.id);
  };
  const Hello ours = make_hello();
  TRY(Session session, accept_with_secrets(std::move(connection), ours, secrets, check, deadline));
  TRY(recall_marks(session, ours, deadline));
  TRY(check_no_namesake(session, deadline));
  TRY(check_no_renewal_since(renewals));
  TRY(check_cluster(session, ours.cluster));
  TRY(compare_marks(session, ours));
  return session;
}

Result<std::unique_ptr<Connection>> Transport::connect(const Address& address,
                                                       std::optional<NodeId> expected,
                                                       Deadline deadline) {
  auto connection = connect_eagerly(env_, address, options_.call_back_interval, deadline);
  const bool is_refused = !connection && connection.error().code == ErrorCode::unavailable;
  if (is_refused && expected && !is_connected(*expected)) {
    const Peer& peer = *find(*expected);
    handler_.on_refused(peer.id, peer.incarnation, peer.may_use_leases);
  }
  return connection;
}

Result<Session> Transport::begin_dialled(const Address& address, std::optional<NodeId> expected,
                                         Deadline deadline) {
  TRY(auto connection, connect(address, expected, deadline));
  const std::uint64_t renewals = renewals_;
  const std::vector<Bytes> secrets = secrets_;
  const TlsConnection* secured = nullptr;
  if (options_.tls != nullptr) {
    TRY(auto under_tls, options_.tls->dial(std::move(connection), deadline));
    secured = under_tls.get();
    connection = std::move(under_tls);
  }
  const auto check = [expected, secured](NodeId found) -> Result<void> {
    if (!expected || found == *expected) return check_certificate(secured, found);
    return Error{ErrorCode::invalid_argument,
                 fmt::format("expected {}, found {}", to_string(*expected), to_string(found))};
  };
  Hello ours = make_hello(expected);
  const Peer* const machine = expected ? find(machine_of(*expected)) : nullptr;
  if (machine != nullptr && split_core(address).address != configured_address(machine->id)) {
    ours.known_at = machine->must_know_us_at;
  }
  TRY(Session session, dial_with_secrets(std::move(connection), ours, secrets, check, deadline));
  session.was_dialled = true;
  TRY(recall_marks(session, ours, deadline));
  TRY(check_no_renewal_since(renewals));
  session.calls_member = false;  // The peer has not called.
  if (session.peer == options_.self) {
    handler_.on_namesake(session.peer);
    return Error{ErrorCode::invalid_argument, "a node with this node's id listens there"};
  }
  TRY(check_cluster(session, ours.cluster));
  TRY(compare_marks(session, ours));
  return session;
}

}  // namespace keelson::raft

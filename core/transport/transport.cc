// Tested by tests/core/transport/transport_test.cc.
#include "core/transport/transport.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/check.h"
#include "core/runtime/read_buffer.h"
#include "core/runtime/sync.h"
#include "core/transport/parts.h"
#include "core/transport/transport_peer.h"

namespace keelson::raft {

namespace {

constexpr std::size_t kReadChunk = 64 * 1024;
constexpr std::size_t kReadBufferKept = 4 << 20;
// This many calls may wait for each one that is served.
constexpr std::size_t kWaitingCallsFactor = 4;

Outbox::Lane lane_of(const Message& message) {
  if (std::holds_alternative<InstallSnapshot>(message)) return Outbox::Lane::snapshot;
  const auto* append = std::get_if<AppendEntries>(&message);
  return append != nullptr && !append->entries.empty() ? Outbox::Lane::log : Outbox::Lane::control;
}

// The body of a call or its reply.
Bytes numbered(std::uint64_t request_id, BytesView bytes) {
  Bytes body;
  body.reserve(8 + bytes.size());
  append_u64(body, request_id);
  body.append(bytes);
  return body;
}

}  // namespace

Result<GroupMessage> parse_raft_body(BytesView body) {
  Result<GroupMessage> parsed(std::in_place);
  if (body.size() < 8) {
    parsed = Error{ErrorCode::corrupt, "raft frame without a group"};
  } else if (auto decoded = decode(body.substr(8), parsed->message); !decoded) {
    parsed = std::move(decoded).error();
  } else {
    parsed->group = GroupId(read_u64(body));
  }
  return parsed;
}

struct Transport::PendingCall {
  PendingCall(Transport& owner, NodeId callee)
      : transport(owner), id(owner.next_request_id_++), peer(callee),
        changed(owner.env_.scheduler) {
    transport.pending_calls_.emplace(id, this);
  }
  ~PendingCall() { transport.pending_calls_.erase(id); }

  Transport& transport;
  const std::uint64_t id;
  const NodeId peer;
  bool lost = false;
  std::optional<Result<Bytes>> reply;
  WaitQueue changed;
};

Transport::Transport(Env& env, TransportOptions options, TransportHandler& handler)
    : env_(env), options_(std::move(options)), handler_(handler), cluster_(options_.cluster),
      refusals_(env.log, env.clock), calls_(env.scheduler), greetings_(env.scheduler),
      fibers_(env.scheduler) {
  CHECK(!options_.peers.contains(options_.self));
  if (!options_.secret.empty()) {
    secrets_ = options_.other_secrets;
    secrets_.insert(secrets_.begin(), options_.secret);
  }
  for (const auto& [id, address] : options_.peers) {
    peers_.emplace(id, std::make_unique<Peer>(env.scheduler, id, address));
  }
}

Transport::~Transport() {
  stop();
  CHECK(pending_calls_.empty());  // A caller that ended later would write to freed memory.
}

Result<void> Transport::start(const Address& listen_address) {
  TRY(listener_, env_.network.listen(listen_address));
  fibers_.spawn("peer listener", [this] { accept_loop(); });
  for (const auto& [id, peer] : peers_) start_dialling(*peer);
  return {};
}

void Transport::start_dialling(Peer& peer) {
  fibers_.spawn("peer dialler", [this, &peer] { dial_loop(peer); });
}

void Transport::stop() {
  calls_.stop();
  fibers_.stop();
  greetings_.stop();
  for (const auto& [id, peer] : peers_) peer->session.stop();
}

void Transport::enter_cluster(ClusterIdentity cluster, std::uint64_t bootstrapped_ms) {
  CHECK(cluster_.value == 0 && cluster.value != 0);
  cluster_ = cluster;
  bootstrapped_ms_ = bootstrapped_ms;
  for (const auto& [id, peer] : peers_) {
    if (peer->connection != nullptr) peer->connection->reset();
  }
}

std::map<NodeId, ClusterIdentity> Transport::foreign_peers() const {
  std::map<NodeId, ClusterIdentity> foreign;
  for (const auto& [id, peer] : peers_) {
    if (peer->foreign.value != 0) foreign.emplace(id, peer->foreign);
  }
  return foreign;
}

Transport::Peer* Transport::find(NodeId id) const {
  const auto found = peers_.find(id);
  return found == peers_.end() ? nullptr : found->second.get();
}

bool Transport::is_connected(NodeId id) const {
  const Peer* const peer = find(id);
  return peer != nullptr && peer->connection != nullptr;
}

std::optional<std::uint32_t> Transport::version_of(NodeId id) const {
  return is_connected(id) ? std::optional(find(id)->version) : std::nullopt;
}

RunId Transport::run_of(NodeId id) const {
  return is_connected(id) ? find(id)->run : RunId();
}

KeyUse Transport::key_use_of(NodeId id) const {
  return is_connected(id) ? find(id)->key_use : KeyUse::untold;
}

bool Transport::has_calls_to(NodeId peer) const {
  return std::ranges::any_of(pending_calls_,
                             [peer](const auto& call) { return call.second->peer == peer; });
}

// --- who the peers are ---

void Transport::set_peer(NodeId id, const Address& address) {
  CHECK(!address.empty());
  if (id == options_.self) return;
  Peer& peer = find_or_add(id);
  if (peer.address == address) return;
  const bool has_moved = !peer.address.empty();
  if (has_moved) {
    env_.log.event("transport", fmt::format("{} is at {} now", to_string(id), address));
  }
  peer.address = address;
  peer.changed.notify_all();
  // A peer that moved and dials ends the older connection itself, by dialling again.
  if (has_moved && options_.self < id && peer.connection != nullptr) peer.connection->reset();
}

void Transport::set_fallback(NodeId id, const Address& address) {
  set_fallback_if_known_at(id, address, {});
}

void Transport::set_fallback_if_known_at(NodeId id, const Address& address, const Address& own) {
  if (id == options_.self) return;
  Peer& peer = find_or_add(id);
  const bool had_no_address = peer.address.empty() && peer.fallback.empty();
  peer.fallback = address;
  peer.must_know_us_at = own;
  if (had_no_address) peer.changed.notify_all();
}

Result<NodeId> Transport::identify(const Address& address, Deadline deadline) {
  const auto session = begin_dialled(address, std::nullopt, deadline);
  if (session) return session->peer;
  refusals_.refused(fmt::format("no session with {}: {}", address, session.error().message));
  return session.error();
}

Transport::Peer& Transport::find_or_add(NodeId id) {
  auto& peer = peers_[id];
  if (peer == nullptr) {
    peer = std::make_unique<Peer>(env_.scheduler, id, Address());
    if (listener_ != nullptr) start_dialling(*peer);
  }
  return *peer;
}

void Transport::forget_peer(NodeId id) {
  const auto named = options_.peers.find(id);
  if (named != options_.peers.end()) return set_peer(id, named->second);
  Peer* const peer = find(id);
  if (peer == nullptr || peer->address.empty()) return;
  env_.log.event("transport", fmt::format("{} is a peer no more", to_string(id)));
  peer->address.clear();
  peer->foreign = {};
  if (peer->connection != nullptr) peer->connection->reset();
}

// --- sending ---

// Large calls may fill the queue, and must not cost a leader its heartbeats. The control lane stays
// short, as it is written first and a write that stalls ends the session.
Transport::Peer* Transport::find_receiver(NodeId id, Outbox::Lane lane) {
  Peer* const peer = find(id);
  if (peer == nullptr || peer->connection == nullptr) return nullptr;
  if (lane == Outbox::Lane::control) return peer;
  if (peer->outgoing.bytes() < options_.outgoing_bytes_max) return peer;
  SOMETIMES(env_.marks, "transport: message dropped, queue full");
  return nullptr;
}

bool Transport::is_congested(NodeId id) const {
  return is_connected(id) && find(id)->outgoing.bytes() >= 2 * options_.outgoing_bytes_max;
}

// A peer ends the session at a frame that is too large, and every call on it would fail.
void Transport::enqueue(Peer& peer, Outbox::Lane lane, FrameKind kind, Bytes body,
                        std::size_t room) {
  const std::size_t size = body.size() - room;
  if (size > options_.body_bytes_max) {
    return refusals_.refused(
        fmt::format("drops a message of {} bytes, too large for {}", size, to_string(peer.id)));
  }
  if (size < options_.frame_bytes_max) {
    peer.outgoing.put(lane, kind, std::move(body), room);
  } else {
    put_in_parts(peer.outgoing, lane, kind, BytesView(body).substr(room), options_.frame_bytes_max);
  }
  peer.outgoing_changed.notify_one();
}

void Transport::send_entries(NodeId to, GroupId group, AppendEntries message,
                             const EntryViews& entries) {
  Peer* const peer = find_receiver(to, Outbox::Lane::log);
  if (peer == nullptr) return;
  const std::size_t room = frame_head_size(peer->is_sealed);
  Bytes frame(room + sizeof group.value, '\0');
  FixedInts(group.value).view().copy(&frame[room], sizeof group.value);
  encode(message, entries, frame);
  const std::size_t before = peer->outgoing.bytes();
  enqueue(*peer, Outbox::Lane::log, FrameKind::raft, std::move(frame), room);
  if (peer->outgoing.bytes() > before) peer->outgoing.note_append(group, message);
}

void Transport::send(NodeId to, GroupId group, const Message& message) {
  Peer* const peer = find_receiver(to, lane_of(message));
  if (peer == nullptr) return;
  const auto* const append = std::get_if<AppendEntries>(&message);
  if (append != nullptr && append->entries.empty() && !peer->outgoing.empty()) {
    const auto earlier = peer->outgoing.before_waiting(group, *append);
    if (earlier) return send(to, group, *earlier);
  }
  if (is_heartbeat(message)) {
    peer->outgoing.put_beat(group, message);
    return peer->outgoing_changed.notify_one();
  }
  Bytes body = u64_head(group.value);
  encode(message, body);
  enqueue(*peer, lane_of(message), FrameKind::raft, std::move(body));
}

Result<Bytes> Transport::call(NodeId to, BytesView request, Deadline deadline) {
  Peer* const peer = find(to);
  while (peer != nullptr && peer->retiring_session) {
    if (peer->retirement_ended.wait(deadline)) continue;
    return Error{ErrorCode::unavailable, fmt::format("no new session with {}", to_string(to))};
  }
  if (peer == nullptr || peer->connection == nullptr) {
    return Error{ErrorCode::unavailable, fmt::format("no connection to {}", to_string(to))};
  }
  if (peer->outgoing.bytes() >= options_.outgoing_bytes_max) {
    return Error{ErrorCode::unavailable, fmt::format("too much queued to {}", to_string(to))};
  }
  if (request.size() > call_bytes_max()) {
    return Error{ErrorCode::invalid_argument,
                 fmt::format("a request of {} bytes is too large for {}", request.size(),
                             to_string(to))};
  }
  PendingCall pending(*this, to);
  enqueue(*peer, Outbox::Lane::log, FrameKind::request, numbered(pending.id, request));
  while (!pending.reply && !pending.lost) {
    if (!pending.changed.wait(deadline) && !pending.reply && !pending.lost) {
      return Error{ErrorCode::timed_out, fmt::format("no reply from {}", to_string(to))};
    }
  }
  if (pending.reply) return std::move(*pending.reply);
  return Error{ErrorCode::connection_lost, fmt::format("lost {} in a call", to_string(to))};
}

// --- connections ---

void Transport::accept_loop() {
  while (true) {
    auto accepted = listener_->accept(Deadline::never());
    if (!accepted) {
      env_.log.event("transport", accepted.error().message);
      env_.scheduler.sleep_for(options_.redial_interval);
      continue;
    }
    if (greetings_.size() >= options_.greetings_max) continue;  // Closed without a word.
    greetings_.spawn("peer greeting", [this, connection = *std::move(accepted)]() mutable {
      greet(std::move(connection));
    });
  }
}

void Transport::greet(std::unique_ptr<Connection> connection) {
  auto session =
      begin_accepted(std::move(connection), Deadline::in(env_.clock, options_.idle_timeout));
  if (!session) {
    refusals_.refused("refuses a peer: " + session.error().message);
    return;
  }
  Peer& peer = find_or_add(session->peer);
  // The peer dialled again, so it has given the older connection up.
  peer.session.stop();
  peer.session.spawn("peer session",
                     [this, &peer, renewals = renewals_, session = *std::move(session)]() mutable {
                       if (check_no_renewal_since(renewals)) run_session(peer, std::move(session));
                     });
}

void Transport::run_session(Peer& peer, Session session) {
  // Leaves the peer unconnected however the session ends.
  struct InUse {
    Transport& transport;
    Peer& peer;
    Connection& connection;
    InUse(Transport& t, Peer& p, Connection& c) : transport(t), peer(p), connection(c) {
      if (peer.connection != nullptr) peer.connection->reset();  // Both have dialled.
      peer.outgoing.clear();
      peer.connection = &connection;
      ++peer.session_number;
      peer.changed.notify_all();
    }
    ~InUse() {
      if (peer.connection != &connection) return;
      peer.connection = nullptr;
      peer.left_at = transport.env_.clock.now();
      peer.changed.notify_all();
      peer.outgoing.clear();
      for (const auto& [id, call] : transport.pending_calls_) {
        if (call->peer != peer.id) continue;
        call->lost = true;
        call->changed.notify_all();
      }
    }
  };
  env_.log.event("transport", fmt::format("connected to {}", to_string(peer.id)));
  {
    peer.incarnation = session.incarnation;
    peer.run = session.run;
    peer.other_release.clear();
    if (peer.namesake == session.run) peer.namesake = {};
    // A peer that refuses this node for its marks closes without a word.
    peer.was_refused = session.run != RunId();
    peer.version = session.version;
    peer.key_use = session.key_use;
    peer.may_use_leases = session.may_use_leases;
    peer.is_sealed = session.sending != nullptr;
    const InUse in_use(*this, peer, *session.connection);
    handler_.on_connected(peer.id);
    TaskGroup writer(env_.scheduler);
    writer.spawn("peer writer", [&] { write_loop(peer, session); });
    read_loop(peer, session);
  }
  env_.log.event("transport", fmt::format("disconnected from {}", to_string(peer.id)));
}

void Transport::read_loop(Peer& peer, Session& session) {
  PartReader parts(options_.body_bytes_max);
  const auto take = [&](const Frame& frame) -> Result<void> {
    peer.was_refused = frame.kind == FrameKind::namesake;
    // A newer session may be with another run, so `peer` cannot say whose mark this is.
    if (frame.kind == FrameKind::ping) on_ping(session, frame.body);
    if (frame.kind != FrameKind::part) return dispatch(peer, frame);
    TRY(const auto whole, parts.take(frame.body));
    return whole ? dispatch(peer, {whole->kind, whole->body}) : Result<void>();
  };
  ReadBuffer buffer;
  buffer.put(session.received);
  while (true) {
    while (!buffer.unread().empty()) {
      std::size_t consumed = 0;
      const auto frame = parse_frame(buffer.unread(), options_.frame_bytes_max, consumed,
                                     session.receiving.get());
      if (frame && !*frame) break;
      const Result<void> taken = frame ? take(**frame) : frame.error();
      if (!taken) {
        refusals_.refused(fmt::format("{} sent {}", to_string(peer.id), taken.error().message));
        return;
      }
      buffer.use(consumed);
    }
    buffer.trim(kReadBufferKept);
    // A long frame is read into its place at once.
    const std::size_t missing = octets_missing(buffer.unread(), session.receiving.get());
    const Deadline deadline = Deadline::in(env_.clock, options_.idle_timeout);
    if (!buffer.fill(*session.connection, std::max(kReadChunk, missing), deadline)) return;
  }
}

Result<void> Transport::dispatch(Peer& peer, const Frame& frame) {
  switch (frame.kind) {
    case FrameKind::raft: {
      TRY(const GroupMessage& received, parse_raft_body(frame.body));
      handler_.on_message(peer.id, peer.incarnation, received.group, received.message);
      return {};
    }
    case FrameKind::request:
      on_request(peer, frame.body);
      return {};
    case FrameKind::reply:
    case FrameKind::refusal:
      on_reply(frame);
      return {};
    case FrameKind::heartbeats:
      return on_heartbeats(peer, frame.body);
    case FrameKind::ping:
      return {};
    case FrameKind::retired:
      begin_retiring(peer);
      peer.has_retired = true;
      return {};
    case FrameKind::namesake:
      handler_.on_namesake(peer.id);
      return Error{ErrorCode::invalid_argument,
                   "a refusal: another node with this node's id is running"};
    case FrameKind::part:
    case FrameKind::hello:
    case FrameKind::proof:
    case FrameKind::recall:
      break;
  }
  const auto kind = static_cast<std::uint8_t>(frame.kind);
  if (kind >= kIgnorableKind) return {};
  return Error{ErrorCode::corrupt, fmt::format("a frame of kind {}, which has no place here in "
                                               "version {}",
                                               kind, peer.version)};
}

Result<void> Transport::on_heartbeats(Peer& peer, BytesView body) {
  GroupMessage beat;
  while (!body.empty()) {
    TRY(take_beat(body, beat));
    handler_.on_message(peer.id, peer.incarnation, beat.group, beat.message);
  }
  return {};
}

// --- calls ---

// No call is dropped in silence: its caller would wait for an outcome until its deadline.
void Transport::on_request(Peer& peer, BytesView body) {
  if (body.size() < 8) return;
  IncomingCall call{&peer, peer.session_number, read_u64(body), env_.clock.now(),
                    Bytes(body.substr(8))};
  if (calls_.size() < options_.incoming_calls_max) {
    calls_.spawn("peer call", [this, first = std::move(call)]() mutable {
      serve_call(std::move(first));
      serve_waiting_calls();
    });
    return;
  }
  if (waiting_calls_.size() >= kWaitingCallsFactor * options_.incoming_calls_max ||
      waiting_bytes_ >= options_.outgoing_bytes_max) {
    return refuse_call(call);
  }
  SOMETIMES(env_.marks, "transport: call waited for its turn");
  waiting_bytes_ += call.request.size();
  waiting_calls_.push_back(std::move(call));
}

void Transport::serve_waiting_calls() {
  while (!waiting_calls_.empty()) {
    IncomingCall call = std::move(waiting_calls_.front());
    waiting_calls_.pop_front();
    waiting_bytes_ -= call.request.size();
    const Peer& peer = *call.peer;
    if (peer.connection == nullptr || peer.session_number != call.session_number) continue;
    // The caller may have given up by now, and work for nobody would prolong the overload.
    if (env_.clock.now() - call.arrived > options_.idle_timeout) {
      refuse_call(call);
    } else {
      serve_call(std::move(call));
    }
  }
}

void Transport::refuse_call(const IncomingCall& call) {
  SOMETIMES(env_.marks, "transport: call refused, too many");
  enqueue(*call.peer, Outbox::Lane::control, FrameKind::refusal, u64_head(call.id));
}

void Transport::serve_call(IncomingCall call) {
  Peer& peer = *call.peer;
  Bytes reply = handler_.on_call(peer.id, std::move(call.request));
  // A reply on another connection would find nobody waiting.
  if (peer.connection == nullptr || peer.session_number != call.session_number) return;
  if (reply.size() > call_bytes_max()) {
    refusals_.refused(fmt::format("a reply is too large for {}", to_string(peer.id)));
    reply.clear();
  }
  enqueue(peer, Outbox::Lane::log, FrameKind::reply, numbered(call.id, reply));
}

void Transport::on_reply(const Frame& frame) {
  if (frame.body.size() < 8) return;
  const auto found = pending_calls_.find(read_u64(frame.body));
  if (found == pending_calls_.end()) return;  // The caller has given up.
  PendingCall& pending = *found->second;
  if (frame.kind == FrameKind::refusal) {
    pending.reply = Error{ErrorCode::unavailable, to_string(pending.peer) + " is overloaded"};
  } else {
    pending.reply = Bytes(frame.body.substr(8));
  }
  pending.changed.notify_all();
}

}  // namespace keelson::raft

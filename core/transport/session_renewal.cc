// After a secret has changed, every session begins anew, so that each peer proves itself again.
//
// A call whose session ends has an unknown outcome. So both sides hold new calls back, and each
// sends a frame `retired` when its own calls are answered. Then the session ends, and the held
// calls use the next one. A peer that does not take part gets one ping interval.
// Tested by tests/core/transport/session_renewal_test.cc.
#include <utility>

#include "core/transport/transport_peer.h"

namespace keelson::raft {

namespace {

constexpr Duration kRetirementStep = std::chrono::milliseconds(1);

}  // namespace

void Transport::renew_secrets(std::vector<Bytes> secrets) {
  CHECK(secrets.empty() == secrets_.empty());
  if (secrets == secrets_) return;
  secrets_ = std::move(secrets);
  renew_sessions();
}

void Transport::renew_sessions() {
  ++renewals_;
  for (const auto& [id, peer] : peers_) begin_retiring(*peer);
}

void Transport::begin_retiring(Peer& peer) {
  if (peer.connection == nullptr || peer.retiring_session == peer.session_number) return;
  peer.retiring_session = peer.session_number;
  peer.has_retired = false;
  fibers_.spawn("retire a session", [this, &peer, session = peer.session_number] {
    end_when_idle(peer, session);
    const Instant limit = env_.clock.now() + options_.ping_interval;
    while (peer.session_number == session && env_.clock.now() < limit) {
      env_.scheduler.sleep_for(kRetirementStep);
    }
    if (peer.retiring_session == session) peer.retiring_session.reset();
    peer.retirement_ended.notify_all();
  });
}

void Transport::end_when_idle(Peer& peer, std::uint64_t session) {
  const Instant limit = env_.clock.now() + options_.ping_interval;
  bool has_told = false;
  while (peer.connection != nullptr && peer.session_number == session) {
    const bool is_idle = !has_calls_to(peer.id);
    if ((is_idle && peer.has_retired) || env_.clock.now() >= limit) return peer.connection->reset();
    if (is_idle && !std::exchange(has_told, true)) {
      enqueue(peer, Outbox::Lane::control, FrameKind::retired, {});
    }
    env_.scheduler.sleep_for(kRetirementStep);
  }
}

}  // namespace keelson::raft

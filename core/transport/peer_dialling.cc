// When a node dials a peer, and at which address.
// Tested by tests/core/transport/transport_test.cc and tests/core/node/copies_test.cc.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/runtime/address.h"
#include "core/transport/transport_peer.h"

namespace keelson::raft {

// The node with the larger id gives the other one time to dial. It must not wait for ever: the
// other may not know of it, if it was no member when this one became one.
void Transport::dial_loop(Peer& peer) {
  const bool is_first_to_dial = options_.self < peer.id;
  const Duration late = options_.call_back_interval > Duration::zero()
                            ? std::min(options_.call_back_interval, options_.idle_timeout)
                            : options_.idle_timeout;
  const Duration redial = options_.redial_interval;
  const Duration shortest = is_first_to_dial ? redial / 16 : std::min(redial, 2 * late);
  const Duration longest = is_first_to_dial ? redial : late;
  // Two nodes that dial at once drop each other's connection, which looks like a refusal. With
  // equal pauses they would do so for ever.
  const Duration after_refusals =
      std::max(longest, options_.idle_timeout / 2) * (is_first_to_dial ? 2 : 3) / 2;
  Duration pause = is_first_to_dial ? shortest : longest;
  bool may_dial = is_first_to_dial;
  std::uint64_t sessions = 0;
  Instant due = env_.clock.now();
  while (true) {
    while (peer.address.empty() && peer.fallback.empty()) {
      (void)peer.changed.wait(Deadline::never());
    }
    const bool dials = std::exchange(may_dial, true) && peer.connection == nullptr;
    if (dials) dial(peer);
    while (peer.connection != nullptr) (void)peer.changed.wait(Deadline::never());
    // Both sides dial soon after a session: nodes end their first one when they enter their
    // cluster, and a refused connection shows that the peer's process is gone.
    const bool had_session = std::exchange(sessions, peer.session_number) != peer.session_number;
    const bool was_refused = std::exchange(peer.was_refused, false);
    if (was_refused) {
      pause = std::min(4 * pause, after_refusals);
    } else {
      pause = had_session ? shortest : std::min(2 * pause, longest);
    }
    // A peer that keeps asking who listens here closes without a word too. That must not put this
    // node's own attempt off for ever.
    const Instant planned = env_.clock.now() + pause;
    due = was_refused && !dials ? std::min(due, planned) : planned;
    (void)peer.changed.wait(Deadline{due});
  }
}

// One attempt, and the session if it succeeds.
void Transport::dial(Peer& peer) {
  const Address address = peer.address;
  const Address dialled = address_to_dial(peer);
  if (dialled.empty()) return;
  auto session = begin_dialled(dialled, peer.id, Deadline::in(env_.clock, options_.idle_timeout));
  if (!session) {
    refusals_.refused(fmt::format("no session with {} at {}: {}", to_string(peer.id), dialled,
                                  session.error().message));
  }
  // Only a dialled peer counts. A caller has proved nothing when its hello is refused.
  if (!session && session.error().code == ErrorCode::unsupported) {
    peer.other_release = session.error().message;
    peer.other_release_at = env_.clock.now();
    peer.was_refused = true;
  }
  const bool has_failed = !session;
  // It may have moved meanwhile, or have dialled.
  if (session && peer.address == address && peer.connection == nullptr) {
    run_session(peer, *std::move(session));
  }
  if (has_failed || peer.was_refused) peer.tries_fallback = !peer.tries_fallback;
}

// A single dial may fail for other reasons, or go to the peer's second address. So a refusal counts
// for several of the longest pauses between two dials.
std::map<NodeId, std::string> Transport::peers_of_other_releases() const {
  std::map<NodeId, std::string> refused;
  for (const auto& [id, peer] : peers_) {
    const bool is_recent = env_.clock.now() < peer->other_release_at + 5 * options_.idle_timeout;
    if (!peer->other_release.empty() && is_recent) refused.emplace(id, peer->other_release);
  }
  return refused;
}

Address Transport::configured_address(NodeId machine) const {
  return options_.peers.contains(machine) ? options_.peers.at(machine) : Address();
}

// Returns an empty address if only the log has one, and that is ignored.
Address Transport::address_to_dial(const Peer& peer) const {
  const auto address_of = [this, &peer](const Peer& machine) {
    const Address first =
        ignores_logged_addresses_ ? configured_address(machine.id) : machine.address;
    const bool takes_fallback = first.empty() || (peer.tries_fallback && !machine.fallback.empty());
    return takes_fallback ? machine.fallback : first;
  };
  if (core_of(peer.id) == 0) return address_of(peer);
  // A sibling moves with its machine.
  const Peer* const first = find(machine_of(peer.id));
  const bool has_first = first != nullptr && !address_of(*first).empty();
  const Address of_machine = address_of(has_first ? *first : peer);
  return of_machine.empty() ? of_machine : address_of_core(of_machine, core_of(peer.id));
}

}  // namespace keelson::raft

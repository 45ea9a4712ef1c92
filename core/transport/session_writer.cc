// The writer of a session, and the pings in which it tells the peer of this node's state.
// Tested by tests/core/transport/transport_test.cc and tests/core/node/rollback_test.cc.
#include "core/base/packed.h"
#include "core/date/dates.h"
#include "core/transport/transport_peer.h"

namespace keelson::raft {

// A new mark goes ahead of the promises that rest on it, in the same write. Entries do not take it
// along, because that would cost a copy of them. The timeline's news goes ahead of all messages,
// because a peer needs the forks of a recovery before it hears of the epoch.
void Transport::write_loop(Peer& peer, Session& session) {
  const bool tells = options_.marks != nullptr && session.run != RunId();
  Deadline ping_at = Deadline::in(env_.clock, tells ? Duration::zero() : options_.ping_interval);
  std::uint64_t told = 0;
  Bytes news_told;
  Bytes sending;
  while (true) {
    const bool is_due = env_.clock.now() >= ping_at.at;
    if (!is_due && peer.outgoing.empty()) {
      (void)peer.outgoing_changed.wait(ping_at);
      continue;
    }
    sending.clear();
    const std::uint64_t synced = tells ? options_.marks->own().synced : 0;
    const bool has_news = tells && handler_.timeline_news() != news_told;
    if (is_due || has_news || (synced != told && peer.outgoing.has_control())) {
      const std::int64_t wall_ms = tells ? date::of_machine(options_.clock->machine()) : 0;
      const FixedInts body(synced, static_cast<std::uint64_t>(wall_ms));
      if (has_news) news_told = handler_.timeline_news();
      append_frame(sending, FrameKind::ping, tells ? body.view() : BytesView(),
                   has_news ? BytesView(news_told) : BytesView(), session.sending.get());
      told = synced;
      ping_at = Deadline::in(env_.clock, options_.ping_interval);
    }
    peer.outgoing.take(sending, session.sending.get());
    if (!session.connection->write(sending, Deadline::in(env_.clock, options_.idle_timeout))) {
      session.connection->reset();  // Wakes the reader, which ends the session.
      return;
    }
  }
}

void Transport::on_ping(const Session& session, BytesView body) {
  LogMark mark{.run = session.run};
  std::int64_t wall_ms = 0;
  if (options_.marks == nullptr || !take_packed(body, mark.synced, wall_ms)) return;
  options_.marks->note_peer(session.incarnation, mark);
  options_.clock->note_reading(session.peer, wall_ms);
  if (!body.empty()) handler_.on_timeline_news(body);
}

}  // namespace keelson::raft

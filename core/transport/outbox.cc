// Tested by tests/core/transport/outbox_test.cc.
#include "core/transport/outbox.h"

#include <utility>

namespace keelson::raft {

void Outbox::put(Lane lane, FrameKind kind, Bytes body, std::size_t room) {
  CHECK(room <= body.size());
  bytes_ += 1 + body.size() - room;
  queue(lane).push_back({kind, std::move(body), room});
}

void Outbox::put_beat(GroupId group, const Message& message) {
  const std::size_t before = beats_.size();
  append_beat(beats_, group, message);
  bytes_ += beats_.size() - before;
  if (beats_.size() >= kBeatsBytesMax) close_beats();
}

void Outbox::close_beats() {
  bytes_ += 1;
  queue(Lane::control).push_back({FrameKind::heartbeats, std::exchange(beats_, {})});
}

void Outbox::clear() {
  for (Queue& queue : lanes_) queue.clear();
  beats_.clear();
  bytes_ = 0;
}

void Outbox::take_first(Queue& queue, Bytes& out, FrameSeal* seal) {
  auto& [kind, body, room] = queue.front();
  bytes_ -= 1 + body.size() - room;
  if (out.empty() && room == frame_head_size(seal != nullptr)) {
    out = std::move(body);
    finish_frame(out, 0, kind, seal);
  } else {
    append_frame(out, kind, {}, BytesView(body).substr(room), seal);
  }
  queue.pop_front();
}

void Outbox::take(Bytes& out, FrameSeal* seal) {
  Queue& control = queue(Lane::control);
  while (!control.empty()) take_first(control, out, seal);
  if (!beats_.empty()) {
    append_frame(out, FrameKind::heartbeats, {}, beats_, seal);
    bytes_ -= beats_.size();
    beats_.clear();
  }
  Queue& log = queue(Lane::log);
  Queue& snapshots = queue(Lane::snapshot);
  while (out.size() < kWriteBytes && !(log.empty() && snapshots.empty())) {
    const bool both_wait = !log.empty() && !snapshots.empty();
    const bool takes_snapshot = both_wait ? snapshots_turn_ : log.empty();
    take_first(takes_snapshot ? snapshots : log, out, seal);
    if (both_wait) snapshots_turn_ = !takes_snapshot;
  }
}

}  // namespace keelson::raft

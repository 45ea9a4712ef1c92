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

void Outbox::note_append(GroupId group, const AppendEntries& append) {
  Waiting& last = queue(Lane::log).back();
  last.group = group;
  last.term = append.term;
  last.previous = {append.prev_log_index, append.prev_log_term};
}

std::optional<AppendEntries> Outbox::before_waiting(GroupId group,
                                                    const AppendEntries& heartbeat) const {
  for (const Waiting& frame : lanes_[static_cast<std::size_t>(Lane::log)]) {
    if (frame.group != group || frame.term != heartbeat.term) continue;
    if (frame.previous.index >= heartbeat.prev_log_index) break;
    AppendEntries earlier = heartbeat;
    earlier.prev_log_index = frame.previous.index;
    earlier.prev_log_term = frame.previous.term;
    return earlier;
  }
  return std::nullopt;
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
  auto& [kind, body, room, group, term, previous] = queue.front();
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

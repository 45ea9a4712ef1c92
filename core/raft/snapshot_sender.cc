// Sending a snapshot to a follower (§7): chunk by chunk, each answered before the next, so that
// heartbeats and appends are never stuck behind it.
// Tested by tests/core/node/snapshot_test.cc and the scenario snapshot_catch_up.
#include <fmt/format.h>

#include "core/raft/raft_node_state.h"

namespace keelson::raft {

namespace {

// Sent at once by one node: each holds back what it reads from being written over.
constexpr std::size_t kStreamsMax = 4;

}  // namespace

void RaftNode::begin_snapshots(Group& group, const std::set<NodeId>& followers) {
  for (const NodeId follower : followers) {
    const bool is_under_way = group.snapshot_streams.contains(follower);
    if (is_under_way || sending_snapshots_.size() >= kStreamsMax) continue;
    sending_snapshots_.spawn("snapshot sender",
                     [this, &group, follower] { send_snapshot(group, follower); });
  }
}

void RaftNode::send_snapshot(Group& group, NodeId follower) {
  if (group.snapshot_streams.contains(follower)) return;
  SnapshotStream stream(env_.scheduler, group, follower);
  auto snapshot = state_machine_.open_snapshot(group.id);
  if (!snapshot && snapshot.error().code != ErrorCode::unavailable) {
    end_with_damaged_state(snapshot.error());
  }
  if (!snapshot) {
    env_.log.event("raft", "no snapshot: " + snapshot.error().message);
    return;
  }
  StateLabel label = (*snapshot)->label();
  if (label.configuration.members.empty()) label.configuration = group.founders;
  if (label.index.value == 0) return;  // There is nothing to send.
  stream.id = {.number = snapshot_numbers_->below(UINT64_MAX) + 1,
                 .index = label.index,
                 .term = label.term};
  env_.log.event("raft", fmt::format("{}: sends {} a snapshot at {}/{}", to_string(group.id),
                                     to_string(follower), label.index.value, label.term.value));
  ++snapshot_counts_.sent;
  std::uint64_t number = 0;
  for (;; ++number) {
    const auto chunk = (*snapshot)->read(number);
    if (!chunk) end_with_damaged_state(chunk.error());
    if (!send_chunk(group, stream, label, *chunk) || chunk->is_last) break;
  }
  const bool is_refused = stream.answer && !stream.answer->installed && number > 0 &&
                          stream.answer->next_chunk == 0;
  if (!is_refused) return;
  // The next one may be shorter, as an open snapshot keeps what was deleted since.
  snapshot->reset();
  env_.scheduler.sleep_for(options_.snapshot_patience);
}

// True when the follower has it and wants the next. Otherwise there is no going on: it has what it
// needs, or it has lost what it had, or this node leads no more. A follower that still needs one
// will be sent another.
bool RaftNode::send_chunk(Group& group, SnapshotStream& stream, const StateLabel& label,
                          const SnapshotChunk& chunk) {
  for (std::uint32_t tries = 0; tries < options_.snapshot_tries_max; ++tries) {
    const auto message = group.core.install_snapshot(label, stream.id.number, chunk);
    if (!message) return false;
    stream.answer.reset();
    if (group.observer) group.observer->on_sent(stream.to, *message);
    sender_.send(stream.to, group.id, *message);
    const auto deadline = Deadline::in(env_.clock, options_.snapshot_patience);
    while (!stream.answer && stream.answered.wait(deadline)) {
    }
    if (!stream.answer) {
      SOMETIMES(env_.marks, "raft: snapshot chunk sent again");
      continue;
    }
    if (stream.answer->installed) return false;
    if (stream.answer->next_chunk == chunk.number + 1) return true;
    if (stream.answer->next_chunk != chunk.number) {
      SOMETIMES(env_.marks, "raft: follower lost its staged chunks");
      return false;
    }
    env_.scheduler.sleep_until(deadline.at);  // Maybe a late answer to the chunk before this one.
    // Nothing comes before the first chunk: the follower refuses the snapshot, for instance because
    // it ends before the follower's log begins. It will be sent a newer one.
    if (chunk.number == 0) return false;
  }
  return false;
}

}  // namespace keelson::raft

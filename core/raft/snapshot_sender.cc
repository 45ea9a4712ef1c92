// Sending a snapshot to a follower (§7): chunk by chunk, each answered before the next, so that
// heartbeats and appends are never stuck behind it.
// Tested by tests/core/node/snapshot_test.cc and the scenario snapshot_catch_up.
#include <fmt/format.h>

#include <algorithm>
#include <deque>

#include "core/raft/catch_up.h"
#include "core/raft/raft_node_state.h"
#include "core/runtime/knob.h"

namespace keelson::raft {

namespace {

// Sent at once by one node: each holds back what it reads from being written over.
constexpr Knob<std::size_t> kStreamsMax{"raft.snapshot_sender.streams_max", 4, 1};
// A follower that restarts asks again for the chunks of the value that it was receiving.
constexpr Knob<std::size_t> kRecentChunksMax{"raft.snapshot_sender.recent_chunks_max", 8, 2};

}  // namespace

void RaftNode::CatchUp::begin_snapshots(RaftNode& node, Group& group,
                                        const std::set<NodeId>& followers) {
  for (const NodeId follower : followers) {
    if (group.catch_ups.contains(follower) || node.snapshots_under_way_ >= kStreamsMax()) continue;
    // An open snapshot keeps deleted data on the disk, so none waits for a node that is down.
    if (!node.sender_.version_of(follower)) continue;
    // Its answers count only once its new disk is admitted, and that may need another's snapshot.
    if (group.strangers.contains(follower) && !group.core.may_change_configuration()) continue;
    ++node.snapshots_under_way_;
    start(node, group, follower, Phase::snapshot);
  }
}

// Returns true if the follower has installed it.
bool RaftNode::CatchUp::send_snapshot() {
  Env& env = node_.env_;
  auto snapshot = node_.state_machine_.open_snapshot(group_.id);
  if (!snapshot) {
    env.log.event("raft", "no snapshot: " + snapshot.error().message);
    return false;
  }
  StateLabel label = (*snapshot)->label();
  if (label.configuration.members.empty()) label.configuration = group_.founders;
  if (label.index.value == 0) return false;  // There is nothing to send.
  snapshot_ = {.number = hash64(env.random.identifier_for("raft/snapshots")) | 1,
               .index = label.index,
               .term = label.term};
  env.log.event("raft", fmt::format("{}: sends {} a snapshot at {}/{}", to_string(group_.id),
                                    to_string(follower_), label.index.value, label.term.value));
  ++node_.snapshot_counts_.sent;
  return send_chunks(**snapshot, label);
}

bool RaftNode::CatchUp::send_chunks(Snapshot& snapshot, const StateLabel& label) {
  std::deque<SnapshotChunk> recent;
  for (std::uint64_t wanted = 0;;) {
    if (recent.empty() || wanted > recent.back().number) {
      auto next = snapshot.read(wanted);
      if (!next) return give_up_snapshot(next.error().message);
      if (checked_bytes_ > 0) {
        checked_bytes_ -= std::min<std::uint64_t>(checked_bytes_ - 1, recent.back().data.size());
      }
      CHECK(next->number == wanted);
      snapshot_bytes_ += next->data.size();
      if (recent.size() == kRecentChunksMax()) recent.pop_front();
      recent.push_back(*std::move(next));
    }
    const auto answer = send_chunk(label, recent[wanted - recent.front().number]);
    if (!answer || answer->installed) return answer.has_value();
    if (answer->room_bytes > 0 && checked_bytes_ == 0) {
      if (!check_rest(snapshot, answer->room_bytes)) return false;
      if (answer->next_chunk == 0) continue;  // Now the follower can make room for this chunk.
    }
    wanted = answer->next_chunk;
    // The follower has no room, or its log begins after this snapshot. It will get a newer one.
    was_refused_ = wanted == 0;
    const std::uint64_t last = recent.back().number + (recent.back().is_last ? 0 : 1);
    if (was_refused_ || wanted < recent.front().number || wanted > last) {
      SOMETIMES(node_.env_.marks, "raft: follower lost its staged chunks");
      return false;
    }
    if (backlog_.bytes() > 0 && !has_room_for_backlog(node_)) {
      give_up_backlog("the disk is nearly full");
    }
    if (has_given_up_ && !is_extending_) backlog_.remove();
  }
}

// The follower would have to drop its state, which may turn out to be the last copy.
bool RaftNode::CatchUp::check_rest(Snapshot& snapshot, std::uint64_t room_bytes) {
  CHECK(room_bytes > 0 && checked_bytes_ == 0);
  if (node_.must_keep_replica(group_.id, follower_)) {
    SOMETIMES(node_.env_.marks, "raft: a replica was kept as the second copy");
    return give_up_snapshot("its disk cannot hold two copies, and its old one is still needed");
  }
  const auto needed = snapshot.check_rest(room_bytes);
  if (!needed) return give_up_snapshot(needed.error().message);
  if (*needed > room_bytes) {
    SOMETIMES(node_.env_.marks, "raft: a snapshot could not fit");
    return give_up_snapshot(fmt::format("its disk lacks {} bytes", *needed - room_bytes));
  }
  checked_bytes_ = std::max<std::uint64_t>(*needed, 1);
  return true;
}

bool RaftNode::CatchUp::give_up_snapshot(std::string_view why) {
  node_.env_.log.event("raft", fmt::format("{}: gives up the snapshot for {}: {}",
                                           to_string(group_.id), to_string(follower_), why));
  was_refused_ = true;
  return false;
}

// A snapshot holds only committed entries, so it is as good in a later term. Another leader sends a
// snapshot of its own, though.
bool RaftNode::CatchUp::await_leadership() {
  CHECK(phase_ == Phase::snapshot);
  const Raft& core = group_.core;
  const RaftNodeOptions& options = node_.options_;
  const auto deadline =
      Deadline::in(node_.env_.clock, options.snapshot_patience * options.snapshot_tries_max);
  while (!core.leader() && core.may_stand() && group_.leader_changed.wait(deadline)) {
  }
  // The only voter leads before its vote is durable, and no follower may hear of that term yet.
  while (progress() != nullptr && !core.promises_are_durable()) {
    SOMETIMES(node_.env_.marks, "raft: a snapshot waited for its term to be durable");
    if (node_.env_.clock.now() >= deadline.at) return false;
    node_.env_.scheduler.sleep_for(std::chrono::milliseconds(1));
  }
  if (progress() == nullptr) return false;
  if (core.current_term() == term_) return true;
  SOMETIMES(node_.env_.marks, "raft: a snapshot outlasted an election");
  // Only a leader keeps the entries that follow the snapshot.
  return std::max(kept_to_, snapshot_.index) >= core.log_start().index;
}

// Returns nothing if the follower does not answer, or if this node leads no more.
std::optional<InstallSnapshotReply> RaftNode::CatchUp::send_chunk(const StateLabel& label,
                                                                  const SnapshotChunk& chunk) {
  // An answer that asks for this very chunk is a late one to the chunk before it.
  const auto is_answered = [&] {
    return answer_ &&
           (answer_->installed || answer_->next_chunk != chunk.number || chunk.number == 0);
  };
  for (std::uint32_t tries = 0; tries < node_.options_.snapshot_tries_max; ++tries) {
    if (!await_leadership()) break;
    auto message = group_.core.install_snapshot(label, snapshot_.number, chunk);
    CHECK(message.has_value());  // This node leads.
    std::get<InstallSnapshot>(*message).checked_bytes = checked_bytes_;
    answer_.reset();
    sent_in_term_ = group_.core.current_term();
    if (group_.observer) group_.observer->on_sent(follower_, *message);
    node_.sender_.send(follower_, group_.id, *message);
    const auto deadline = Deadline::in(node_.env_.clock, node_.options_.snapshot_patience);
    while (!is_answered() && changed_.wait(deadline)) {
    }
    if (is_answered()) return answer_;
    SOMETIMES(node_.env_.marks, "raft: snapshot chunk sent again");
  }
  return std::nullopt;
}

}  // namespace keelson::raft

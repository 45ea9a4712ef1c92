// Tested by tests/core/node/snapshot_test.cc, catch_up_test.cc and the scenario liveness.
#include "core/raft/snapshot_receiver.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/raft/raft_node_state.h"

namespace keelson::raft {

template <typename T>
bool RaftNode::SnapshotReceiver::had_space(const Result<T>& result) {
  if (result) return true;
  if (result.error().code != ErrorCode::no_space) node_.end_with_damaged_state(result.error());
  node_.look_for_space(true);
  return false;
}

void RaftNode::SnapshotReceiver::take_chunk() {
  const SnapshotId& id = received_.message.id;
  // Overtaken meanwhile, or not yet to be judged: the leader asks again and is told.
  const bool includes_it = id.index <= group_.last_applied && !group_.core.needs_snapshot();
  if (includes_it || !group_.core.may_install(id)) return;
  if (is_space_low()) make_room(false);
  bool is_taken = take_room();
  while (is_taken && !had_space(stage_and_install())) is_taken = make_room(true);
  if (!is_taken) group_.core.snapshot_staged(received_, 0, room_bytes_);
  node_.wake(group_);
}

// --- room ---

// A short snapshot frees more space on a full disk than it takes.
bool RaftNode::SnapshotReceiver::is_short() const {
  constexpr std::uint64_t kPartOfReserve = 16;
  const SnapshotChunk& chunk = received_.message.chunk;
  // Beside a state that was set aside, the beginnings of refused snapshots would pile up.
  if (group_.core.is_replaced() && group_.core.needs_snapshot() && !chunk.is_last) return false;
  return (chunk.number + 1) * chunk.data.size() <=
         node_.options_.disk_reserve_bytes / kPartOfReserve;
}

// Room is made before the disk counts as full, because that would disturb the node's other groups.
bool RaftNode::SnapshotReceiver::is_space_low() const {
  const auto free = env_.disk.free_bytes();
  const std::uint64_t wanted =
      2 * (node_.options_.disk_reserve_bytes + received_.message.chunk.data.size());
  return free && *free + state_machine_.reusable_bytes() < wanted;
}

// A long snapshot must not use up what is reserved for writing down deletes.
bool RaftNode::SnapshotReceiver::take_room() {
  if (!node_.disk_is_full_ || is_short()) return true;
  const std::uint64_t needed = 2 * received_.message.chunk.data.size();
  if (needed > node_.room_) {
    SOMETIMES(env_.marks, "raft: a full disk refused a snapshot");
    return false;
  }
  node_.room_ -= needed;
  return true;
}

// Returns true if it has freed anything. The state goes last.
bool RaftNode::SnapshotReceiver::make_room(bool ran_out) {
  if (is_short()) return false;
  bool has_freed = reclaim_space();
  if ((is_space_low() || (ran_out && !has_freed)) && must_drop_state(ran_out) && drop_state()) {
    reclaim_space();
    has_freed = true;
  }
  if (has_freed) node_.look_for_space(false);
  return has_freed;
}

bool RaftNode::SnapshotReceiver::reclaim_space() {
  for (bool has_freed = false;; has_freed = true) {
    const auto freed = state_machine_.reclaim_space();
    if (!had_space(freed) || !*freed) return has_freed;
    if (!is_space_low()) return true;
  }
}

// True if the rest of the snapshot is known to be readable, and fits only without the state.
bool RaftNode::SnapshotReceiver::must_drop_state(bool ran_out) {
  const auto free_on_disk = env_.disk.free_bytes();
  // The core does not know of the rows that a recovery has salvaged.
  if (!free_on_disk || (group_.core.needs_snapshot() && !group_.core.is_replaced())) return false;
  const auto stored = state_machine_.stored_bytes(group_.id);
  if (!had_space(stored) || *stored == 0) return false;
  const std::uint64_t free = *free_on_disk + state_machine_.reusable_bytes();
  const std::uint64_t reserve = node_.options_.disk_reserve_bytes;
  const std::uint64_t room = free + *stored - std::min(free + *stored, reserve);
  const std::uint64_t needed = received_.message.checked_bytes;
  if (needed == 0) room_bytes_ = room;
  return needed > 0 && needed <= room && (ran_out || needed + reserve > free);
}

// A crash may leave the cut log or the empty state alone. A restart can go on from either.
bool RaftNode::SnapshotReceiver::drop_state() {
  CHECK(received_.message.checked_bytes > 0);
  Raft& core = group_.core;
  const bool is_salvaged = core.needs_snapshot() && received_.message.term == core.current_term();
  if (!is_salvaged && !core.forget_state_for(received_.message, group_.last_applied)) return false;
  SOMETIMES(env_.marks, "raft: state dropped to make room for a snapshot");
  env_.log.event("raft",
                 fmt::format("{}: the disk cannot hold two copies, so the outdated one is removed",
                             to_string(group_.id)));
  node_.persistence_.compact(group_.id, group_.core.log_start());
  while (!had_space(state_machine_.drop_state(group_.id))) env_.scheduler.sleep_for(kNoSpaceRetry);
  if (node_.observer_ != nullptr) node_.observer_->on_removed(group_.id);
  // Large values lie in the log's segments, which are freed only after the log has given them up.
  if (had_space(node_.compact(true))) had_space(state_machine_.make_durable());
  return true;
}

// --- staging ---

Result<void> RaftNode::SnapshotReceiver::stage_and_install() {
  const SnapshotId& id = received_.message.id;
  const SnapshotChunk& chunk = received_.message.chunk;
  TRY(std::uint64_t wanted, state_machine_.staged(group_.id, id));
  if (chunk.number == wanted) {
    auto staged = state_machine_.stage(group_.id, id, chunk);
    if (!staged && staged.error().code != ErrorCode::invalid_argument) return staged;
    if (!staged) env_.log.event("raft", "a snapshot's chunk is refused: " + staged.error().message);
    if (staged) ++wanted;
  } else {
    SOMETIMES(env_.marks, "raft: snapshot resumed at a later chunk");
  }
  const bool is_whole = chunk.is_last && wanted == chunk.number + 1;
  if (!is_whole) {
    group_.core.snapshot_staged(received_, wanted, room_bytes_);
    return {};
  }
  const StateLabel label{id.index, id.term, received_.message.configuration};
  auto installed = state_machine_.install(group_.id, id, label);
  if (!installed && installed.error().code == ErrorCode::invalid_argument) {
    env_.log.event("raft", "a snapshot is refused: " + installed.error().message);
    group_.core.snapshot_staged(received_, 0);
    return {};
  }
  while (!installed && installed.error().code == ErrorCode::no_space &&
         state_machine_.label(group_.id).index == label.index) {
    SOMETIMES(env_.marks, "raft: snapshot had no space to become durable");
    node_.look_for_space(true);
    env_.scheduler.sleep_until(env_.clock.now() + kNoSpaceRetry);
    const auto durable = state_machine_.make_durable();
    installed = durable ? Result<void>() : Result<void>(durable.error());
  }
  TRY(std::move(installed));
  finish();
  return {};
}

void RaftNode::SnapshotReceiver::finish() {
  const StateLabel label = state_machine_.label(group_.id);
  env_.log.event(
      "raft", fmt::format("{}: state replaced by the snapshot of {} at {}/{}", to_string(group_.id),
                          to_string(received_.from), label.index.value, label.term.value));
  // Entries may have come meanwhile up to the snapshot's last, and be on their way to the disk.
  while (!group_.core.may_install(received_.message.id)) {
    SOMETIMES(env_.marks, "raft: snapshot waited for the log");
    (void)group_.stable_changed.wait(Deadline::never());
  }
  group_.last_applied = label.index;
  ++node_.snapshot_counts_.installed;
  group_.core.snapshot_installed(received_, label);
  if (node_.after_install_) node_.after_install_();
  if (node_.observer_ != nullptr) {
    node_.observer_->on_installed(group_.id, label);
    node_.observer_->on_state_changed(group_.id);
  }
  give_up_proposals_before(group_, label.index.next());
  group_.applied_changed.notify_all();
}

}  // namespace keelson::raft

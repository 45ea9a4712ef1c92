// Compaction (§7) and the space on the disk: when the logs are cut, and what a node does that has
// no room for more.
//
// An entry may go when the state that includes it is durable. A leader keeps it on the disk for
// a follower that lacks it (catch_up.h).
// Tested by tests/core/node/snapshot_test.cc and the scenarios snapshot_catch_up, disk_full.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/raft/raft_node_state.h"
#include "core/runtime/knob.h"

namespace keelson::raft {

namespace {

// A log that is so much shorter than it may be is let alone.
constexpr std::uint64_t kShortLog = 16;
// No disk is written so fast that this much is gone in a second, so it is checked less often.
constexpr std::uint64_t kAmpleBytes = std::uint64_t{16} << 30;
constexpr int kIntervalsWhenAmple = 5;
// The disk has about this much for an entry, beside its data.
constexpr std::uint64_t kEntryOverheadBytes = 32;
// One batch of the log can hold this, beside the writes of other groups.
constexpr std::uint64_t kRewriteBytesMax = 256 << 20;

constexpr Knob<Duration> kIdleTime{"raft.compaction.idle_time", std::chrono::seconds(3),
                                   std::chrono::milliseconds(400)};

// Says when a state has unsaved changes, and has had no new ones for a while. Otherwise the log
// would have the only copy of the last writes, for as long as few more are made.
class IdleWatch {
 public:
  bool is_save_due(std::uint64_t unsaved_changes, Instant now) {
    const bool has_changed = std::exchange(changes_, unsaved_changes) != unsaved_changes;
    const bool is_due = !has_changed && changes_ > 0 && now - since_ >= kIdleTime();
    if (has_changed || is_due) since_ = now;
    return is_due;
  }

 private:
  std::uint64_t changes_ = 0;
  Instant since_;
};

// A log that is merely long keeps its newer half, for followers that were away for a moment.
LogIndex cut_index(const Raft& core, LogIndex durable, bool all_of_it) {
  if (all_of_it) return durable;
  const std::uint64_t start = core.log_start().index.value;
  return std::min(durable, LogIndex(start + (core.last_log_index().value - start + 1) / 2));
}

std::uint64_t bytes_on_disk(const Log& log) {
  return log.bytes() + kEntryOverheadBytes * (log.last_index().value - log.start().index.value);
}

// True if the log has entries, all are intact and durable, and the state has none of them. An entry
// that is being applied must stay where it is, because the state may refer to that place.
bool is_stuck(const Raft& core, LogIndex applied) {
  const Log& log = core.log();
  const LogIndex applicable = core.needs_snapshot() ? applied : core.commit_index();
  return std::max(applied, applicable) <= log.start().index &&
         log.last_index() > log.start().index && log.stable_index() == log.last_index() &&
         log.damaged().empty();
}

}  // namespace

void RaftNode::compact_loop() {
  Backlog::remove_all(env_.disk);
  while (true) {
    gives_back_ = false;
    while (!compaction_is_due()) {
      waits_to_give_back_ = has_given_back_ || state_machine_.may_give_back();
      const auto deadline = waits_to_give_back_
                                ? Deadline::in(env_.clock, options_.give_back_after)
                                : Deadline::never();
      gives_back_ = !compaction_wanted_.wait(deadline);
      if (gives_back_) break;
    }
    waits_to_give_back_ = false;
    const Instant begun = env_.clock.now();
    // It will be tried again: without space there is nothing that could be cut by it.
    if (auto done = compact(false); !done) look_for_space(true);
    env_.scheduler.sleep_until(begun + options_.compaction_interval);
  }
}

bool RaftNode::compaction_is_due() const {
  if (persistence_.bytes() > options_.wal_bytes_max) return true;
  for (const auto& [id, group] : groups_) {
    if (group->core.log_bytes() > options_.log_bytes_max) return true;
  }
  return false;
}

Result<void> RaftNode::compact_now() { return compact(true); }

Result<void> RaftNode::leave_old_parts() { return compact(true, /*moves_stuck_logs=*/true); }

// Errors: no_space. Others end the node.
Result<void> RaftNode::compact(bool everything, bool moves_stuck_logs) {
  const TimedLock::Hold turn = compacting_.take(Deadline::never());
  const auto durable = state_machine_.make_durable();
  if (!durable && durable.error().code == ErrorCode::no_space) return durable.error();
  if (!durable) end_with_damaged_state(durable.error());
  const bool wal_is_long = persistence_.bytes() > options_.wal_bytes_max;
  const bool outweighs = !everything && gives_back_ && log_outweighs_state();
  has_given_back_ = outweighs;
  const std::vector<GroupId> oldest = persistence_.groups_in_oldest();
  for (const auto& [id, start] : *durable) {
    const auto found = groups_.find(id);
    if (found == groups_.end() || found->second->core.needs_snapshot()) continue;
    Group& group = *found->second;
    const bool pins_wal = wal_is_long && std::ranges::count(oldest, id) > 0;
    const bool is_long = group.core.log_bytes() > options_.log_bytes_max;
    if (!everything && !outweighs && !is_long && !pins_wal) continue;
    // A snapshot that is being installed is in the state before the core knows of it.
    const LogIndex durable_index = std::min(start.index, group.last_applied);
    LogIndex wanted = cut_index(group.core, durable_index, everything || pins_wal);
    // If this state proves damaged, a merge takes a peer's rows only at an entry of this log.
    if (group.committed_before_seal >= group.core.log_start().index && !pins_wal && !disk_is_full_)
      wanted = std::min(wanted, *group.committed_before_seal);
    const LogIndex last = CatchUp::keep_for_followers(*this, group, wanted, everything);
    if (last <= group.core.log_start().index) continue;
    SOMETIMES(env_.marks, "raft: log compacted");
    if (!group.core.log().damaged().empty()) wake(group);  // It may stand for election now.
    group.core.compact(last);
    persistence_.compact(id, group.core.log_start());
    if (group.is_log_far_too_long(options_)) continue;
    const auto held = std::exchange(group.held_acknowledgement, std::nullopt);
    if (held) sender_.send(held->to, id, held->message);
  }
  if (everything || outweighs) begin_new_part();
  TRY(give_back_log());
  return rewrite_stuck_logs(moves_stuck_logs);
}

// Errors: no_space. Others end the node.
Result<void> RaftNode::give_back_log() {
  auto given_back = persistence_.write_and_sync(Deadline::never());
  if (given_back) given_back = persistence_.remove_unneeded(Deadline::never());
  if (!given_back && given_back.error().code != ErrorCode::no_space) {
    env_.process.fail_stop("the log cannot be cut: " + given_back.error().message);
  }
  return given_back;
}

// A group without a leader, or without its state, has entries that it can neither apply nor cut.
// They keep the oldest part of the shared log, and with it all that other groups have written
// since. So they are written again at the end, where they replace themselves.
Result<void> RaftNode::rewrite_stuck_logs(bool is_wanted) {
  for (const GroupId id : persistence_.groups_in_oldest()) {
    std::uint64_t needed = 0;
    for (const auto& [other, group] : groups_) needed += bytes_on_disk(group->core.log());
    // Otherwise the same entries could be written again and again, to gain little.
    const bool is_long = persistence_.bytes() > options_.wal_bytes_max;
    const bool needs_room = disk_is_full_ && persistence_.bytes() > options_.disk_reserve_bytes;
    const bool pays = persistence_.bytes() > 2 * needed && (is_long || needs_room);
    const auto found = groups_.find(id);
    // A leader would free any other log, but none comes to a node that has left the group.
    const bool must_move =
        is_wanted && found != groups_.end() && found->second->core.needs_snapshot();
    if (!pays && !must_move) continue;
    if (found == groups_.end() || !is_stuck(found->second->core, found->second->last_applied)) {
      continue;
    }
    const Log& log = found->second->core.log();
    // A batch that finds no space blocks the log of all groups.
    const auto free = env_.disk.free_bytes();
    const std::uint64_t room = std::min(kRewriteBytesMax, free ? *free / 2 : kRewriteBytesMax);
    if (bytes_on_disk(log) > room) continue;
    // A full disk may not be able to begin a new part, and then gains nothing.
    const bool is_for_room = !is_long && (!must_move || disk_is_full_);
    if (is_for_room && std::exchange(found->second->was_rewritten_for_room, true)) continue;
    SOMETIMES(env_.marks, "raft: a stuck log was written again");
    // All go into one batch, because the first of them replaces the others.
    persistence_.append_views(id, std::nullopt,
                              log.view(log.start().index.next(), log.last_index(), SIZE_MAX));
    TRY(give_back_log());
  }
  return {};
}

// A snapshot is the shorter way for a follower then, and most of what the log has was overwritten
// or deleted: it would keep that on the disk as long as nothing else is written.
bool RaftNode::log_outweighs_state() {
  const std::uint64_t bytes = persistence_.bytes();
  if (bytes <= options_.wal_bytes_max / kShortLog) return false;
  const auto is_smaller = state_machine_.is_smaller_than(bytes);
  if (!is_smaller) end_with_damaged_state(is_smaller.error());
  if (*is_smaller) SOMETIMES(env_.marks, "raft: log was longer than the state");
  return *is_smaller;
}

// Begins a new part of the log, so that the present one can be given back as a whole. A disk
// without room for a new part keeps the present one.
void RaftNode::begin_new_part() {
  const auto free = env_.disk.free_bytes();
  if (free && *free < options_.disk_reserve_bytes / kShortLog) return;
  persistence_.begin_new_part();
  for (const auto& [id, group] : groups_) group->was_rewritten_for_room = false;
}

// --- the space on the disk ---

void RaftNode::space_loop() {
  reserved_.open();
  for (IdleWatch idle;;) {
    look_for_space(false);
    if (disk_is_full_) {
      // Deleted data frees its space when the log is cut and the state is durable. On a full disk
      // that may take more than one round.
      if (auto done = compact(true); !done) reserved_.give_back();
    } else {
      reserved_.reserve();
      for (const auto& [id, group] : groups_) group->was_rewritten_for_room = false;
      if (idle.is_save_due(state_machine_.unsaved_changes(), env_.clock.now())) {
        SOMETIMES(env_.marks, "raft: an idle node saved its state");
        if (auto done = compact(false); !done) look_for_space(true);
      }
    }
    const bool has_reserved_all = reserved_.usable_of(room_) == room_;
    const bool is_ample = has_reserved_all && room_ > options_.disk_reserve_bytes + kAmpleBytes;
    env_.scheduler.sleep_for(options_.space_check_interval * (is_ample ? kIntervalsWhenAmple : 1));
  }
}

// A node whose disk is full, or nearly, takes only what frees space, and hands the lead to one that
// can write. If nobody can, this one leads on and serves reads; after a while it asks anew.
void RaftNode::look_for_space(bool ran_out) {
  if (ran_out) reserved_.give_back();
  const auto found = env_.disk.free_bytes();
  const std::uint64_t free = found ? reserved_.usable_of(*found) : UINT64_MAX;
  const std::uint64_t reserve = options_.disk_reserve_bytes;
  // The log needs new space, though the state has some to use again.
  const std::uint64_t reusable = found ? state_machine_.reusable_bytes() : 0;
  const bool is_full = ran_out || free + reusable < reserve || free < reserve / 4;
  // A disk that has just become full still has room for entries that the leader sent before it
  // knew.
  const std::uint64_t kept = is_full ? reserve / 4 : 0;
  room_ = free > kept ? free - kept : 0;
  const Instant now = env_.clock.now();
  if (is_full == disk_is_full_) {
    if (!is_full) return;
    const Duration patience = groups_.begin()->second->options.election_timeout * 20;
    if (now - full_since_ < patience) return;
  } else {
    env_.log.event("raft", is_full ? "the disk is full: only what frees space is taken"
                                   : "there is space again");
    if (!is_full) SOMETIMES(env_.marks, "raft: space returned");
  }
  disk_is_full_ = is_full;
  full_since_ = now;
  for (const auto& [id, group] : groups_) {
    group->core.set_reluctant(is_full, now);
    wake(*group);
  }
}

// True if a leader may accept a command that frees no space. Accepted commands that are not on the
// disk yet count, too: a burst of writes must not use up what is reserved.
bool RaftNode::has_room_for(const Group& group, std::uint64_t bytes) {
  if (disk_is_full_ || group.core.quorum_is_reluctant()) return false;
  const std::uint64_t reserve = options_.disk_reserve_bytes;
  const std::uint64_t needed = 2 * bytes;  // In the log and in the state.
  if (room_ < needed + 2 * reserve) {
    look_for_space(false);
    std::uint64_t pending = 0;
    for (const auto& [id, other] : groups_) pending += other->proposals_bytes;
    if (disk_is_full_ || room_ < pending + needed + reserve / 4) return false;
  }
  room_ -= needed;
  return true;
}

// Selects the entries that a follower with a full disk accepts: those that free space, and others
// only as long as they leave room for these. Otherwise its log would stand still, and with it the
// compaction that gives back space.
AppendEntries RaftNode::what_has_room(const AppendEntries& request) {
  AppendEntries taken = request;
  taken.entries.clear();
  for (const Entry& entry : request.entries) {
    const bool is_free = entry.kind != EntryKind::command || state_machine_.frees_space(entry.data);
    const std::uint64_t needed = is_free ? 0 : 2 * entry.data.size();
    if (needed > room_) {
      SOMETIMES(env_.marks, "raft: a full disk refused an entry");
      taken.cut_at_unknown_kind = true;
      break;
    }
    room_ -= needed;
    taken.entries.push_back(entry);
  }
  return taken;
}

}  // namespace keelson::raft

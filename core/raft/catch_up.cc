// Tested by tests/core/node/catch_up_test.cc and the scenario liveness.
#include "core/raft/catch_up.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/raft/raft_node_state.h"

namespace keelson::raft {

namespace {

// A lost acknowledgement is rare, and a slow link is not. So silence must last this many times the
// snapshot's patience before entries are sent again.
constexpr std::uint32_t kSilencesPerResend = 4;

bool tail_is_within(const Raft& core, LogIndex after, std::uint64_t bytes_max) {
  std::uint64_t bytes = 0;
  for (LogIndex index = core.last_log_index(); index > after; index = index.previous()) {
    bytes += core.log_entry(index).data.size();
    if (bytes > bytes_max) return false;
  }
  return true;
}

AppendEntries entries_between(const Raft& core, LogIndex after, LogIndex last,
                              std::size_t bytes_max) {
  return {.term = core.current_term(),
          .prev_log_index = after,
          .prev_log_term = core.log().term_at(after),
          .entries = core.log().slice(after.next(), last, bytes_max),
          .leader_commit = last,
          .round = {}};
}

}  // namespace

RaftNode::CatchUp::CatchUp(RaftNode& node, Group& group, NodeId follower, Phase phase)
    : node_(node),
      group_(group),
      follower_(follower),
      term_(group.core.current_term()),
      phase_(phase),
      changed_(node.env_.scheduler),
      backlog_(node.env_.disk, group.id, follower),
      kept_to_(phase == Phase::snapshot ? group.last_applied : LogIndex()) {}

RaftNode::CatchUp& RaftNode::CatchUp::start(RaftNode& node, Group& group, NodeId follower,
                                            Phase phase) {
  const auto [place, is_new] = group.catch_ups.try_emplace(follower, node, group, follower, phase);
  CHECK(is_new);
  node.catching_up_.spawn("catch-up", [&group, follower] {
    group.catch_ups.at(follower).run();
    group.catch_ups.erase(follower);
  });
  return place->second;
}

void RaftNode::CatchUp::run() {
  const Instant begun = node_.env_.clock.now();
  if (phase_ == Phase::snapshot) {
    if (!send_snapshot()) has_given_up_ = true;
    --node_.snapshots_under_way_;
    // The new term has sent none of the backlog.
    if (std::exchange(term_, group_.core.current_term()) != group_.core.current_term()) {
      sent_to_ = {};
      sent_in_ = {};
    }
    phase_ = Phase::backlog;
  }
  send_backlog();
  phase_ = Phase::ending;
  while (is_extending_) (void)changed_.wait(Deadline::never());
  backlog_.remove();
  if (!was_refused_) return;
  // A follower without room must not keep the link busy and a snapshot open all the time.
  const Duration patience = node_.options_.snapshot_patience;
  node_.env_.scheduler.sleep_for(std::clamp(node_.env_.clock.now() - begun, patience,
                                            patience * node_.options_.snapshot_tries_max));
}

const Progress* RaftNode::CatchUp::progress() const {
  const bool goes_on = phase_ == Phase::snapshot || group_.core.current_term() == term_;
  return goes_on ? group_.core.progress_of(follower_) : nullptr;
}

void RaftNode::CatchUp::on_message(const Message& message) {
  if (const auto* const staged = std::get_if<InstallSnapshotReply>(&message)) {
    // A follower that knows a later term has not looked at the chunk.
    const bool is_current =
        staged->term == sent_in_term_ && staged->term == group_.core.current_term();
    if (staged->id == snapshot_ && is_current) answer_ = *staged;
  } else if (const auto* const appended = std::get_if<AppendEntriesReply>(&message)) {
    refuses_entries_ = appended->unknown_kind || appended->needs_snapshot;
    // The follower has heard a later round than the entries, and still lacks them.
    if (!appended->success && appended->round > sent_in_) {
      sent_to_ = std::min(sent_to_, appended->match_index);
    }
  }
  changed_.notify_all();
}

// --- keeping entries ---

LogIndex RaftNode::CatchUp::keep_for_followers(RaftNode& node, Group& group, LogIndex last,
                                               bool must_cut) {
  if (group.core.role() != Role::leader) return last;
  for (const NodeId member : group.core.configuration().nodes()) {
    last = keep_for(node, group, member, last, must_cut);
  }
  return last;
}

LogIndex RaftNode::CatchUp::keep_for(RaftNode& node, Group& group, NodeId follower, LogIndex last,
                                     bool must_cut) {
  const Progress* const progress = group.core.progress_of(follower);
  if (progress == nullptr) return last;
  const auto found = group.catch_ups.find(follower);
  CatchUp* const running = found == group.catch_ups.end() ? nullptr : &found->second;
  if (running != nullptr ? running->has_given_up_ : !node.sender_.version_of(follower)) return last;
  const LogIndex first = group.core.log_start().index;
  const LogIndex has =
      std::max(progress->match_index(), running != nullptr ? running->kept_to_ : LogIndex());
  if (has >= last || has < first) return last;
  if (running != nullptr && running->phase_ == Phase::ending) return has;

  // A few entries stay in memory. A follower that is stuck holds back only one compaction.
  const bool has_room = has_room_for_backlog(node);
  const bool may_wait = has_room ? has > first && !must_cut : has > first || running != nullptr;
  if (may_wait && tail_is_within(group.core, has, node.options_.log_bytes_max / 2)) return has;
  if (running != nullptr) {
    running->extend_backlog(last);
  } else if (has_room && !progress->is_reluctant()) {
    start(node, group, follower, Phase::backlog).extend_backlog(last);
  }
  return last;
}

// A backlog never takes the space that clients' writes need.
bool RaftNode::CatchUp::has_room_for_backlog(RaftNode& node) {
  const auto free = node.env_.disk.free_bytes();
  return !node.disk_is_full_ && (!free || *free > 2 * node.options_.disk_reserve_bytes);
}

void RaftNode::CatchUp::extend_backlog(LogIndex last) {
  SOMETIMES(node_.env_.marks, "raft: entries kept in a backlog");
  is_extending_ = true;
  while (!has_given_up_ && progress() != nullptr) {
    kept_to_ = std::max(kept_to_, progress()->match_index());
    if (kept_to_ >= last) break;
    if (!has_room_for_backlog(node_)) {
      give_up_backlog("the disk is nearly full");
      break;
    }
    AppendEntries message =
        entries_between(group_.core, kept_to_, last, group_.options.append_bytes_max);
    kept_to_ = message.entries.back().index;
    const auto pushed = backlog_.push(std::move(message));
    if (!pushed) give_up_backlog(pushed.error().message);
    node_.env_.scheduler.sleep_for(Duration(1));  // Raft gets a turn.
  }
  // The backlog skips the entries that the core has already sent from the log.
  if (progress() != nullptr && progress()->next_index() > sent_to_.next()) {
    sent_to_ = progress()->next_index().previous();
    sent_in_ = group_.core.sent_round();
  }
  is_extending_ = false;
  changed_.notify_all();
}

void RaftNode::CatchUp::give_up_backlog(std::string_view why) {
  if (std::exchange(has_given_up_, true)) return;
  node_.env_.log.event("raft", fmt::format("{}: stops keeping entries for {}: {}",
                                           to_string(group_.id), to_string(follower_), why));
}

// --- sending them ---

void RaftNode::CatchUp::send_backlog() {
  const RaftNodeOptions& options = node_.options_;
  // Beyond this size, a new snapshot is the shorter way.
  const std::uint64_t bytes_max =
      options.wal_bytes_max + 2 * std::max(snapshot_bytes_, backlog_.bytes());
  Deadline deadline = Deadline::in(node_.env_.clock, options.snapshot_patience);
  std::uint32_t silences = 0;
  while (!has_given_up_ && progress() != nullptr) {
    const LogIndex match = progress()->match_index();
    const auto& records = backlog_.records();
    if (records.empty() && !is_extending_) return;
    if (!records.empty() && records.front().last <= match) {
      backlog_.drop_through(match);
      deadline = Deadline::in(node_.env_.clock, options.snapshot_patience);
      silences = 0;
      continue;
    }
    if (!records.empty() && match < records.front().previous) {
      return give_up_backlog("it lacks earlier ones");
    }
    if (backlog_.bytes() > bytes_max) return give_up_backlog("it is slower than the writes");
    if (!has_room_for_backlog(node_)) return give_up_backlog("the disk is nearly full");
    if (const auto sent = fill_window(); !sent) return give_up_backlog(sent.error().message);
    if (progress() == nullptr || progress()->match_index() != match) continue;
    if (changed_.wait(deadline)) continue;
    // After a snapshot it pays to wait for a follower that restarts.
    const bool is_gone = snapshot_bytes_ == 0 && !node_.sender_.version_of(follower_);
    if (is_gone || refuses_entries_ || ++silences == options.snapshot_tries_max) {
      return give_up_backlog("it does not take them");
    }
    if (silences % kSilencesPerResend == 0) sent_to_ = match;
    deadline = Deadline::in(node_.env_.clock, options.snapshot_patience);
  }
}

Result<void> RaftNode::CatchUp::fill_window() {
  const Options& options = group_.options;
  std::uint64_t bytes = 0;
  for (std::size_t i = 0; i < std::min(backlog_.records().size(), options.inflight_appends_max) &&
                          bytes < options.inflight_bytes_max;
       ++i) {
    const Backlog::Record record = backlog_.records()[i];
    bytes += record.size;
    // The core itself sends what is still in the log.
    if (record.previous >= group_.core.log_start().index) break;
    if (record.last <= sent_to_) continue;
    TRY(AppendEntries message, backlog_.read(record));
    if (progress() == nullptr) break;
    SOMETIMES(node_.env_.marks, "raft: entries sent from a backlog");
    const std::vector<Entry> entries = std::exchange(message.entries, {});
    message.term = term_;
    message.round = group_.core.sent_round();
    if (group_.observer) group_.observer->on_sent(follower_, message);
    node_.sender_.send_entries(follower_, group_.id, std::move(message), views_of(entries));
    sent_to_ = record.last;
    sent_in_ = group_.core.sent_round();
  }
  return {};
}

}  // namespace keelson::raft

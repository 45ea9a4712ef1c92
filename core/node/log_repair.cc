// Tested by tests/core/node/damage_table_test.cc and damage_merge_test.cc.
#include "core/node/log_repair.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/node/scrub.h"
#include "core/state/state_damage.h"
#include "core/storage/kept_segments.h"

namespace keelson {

void LogRepair::start() {
  if (config_.scrub_interval > Duration::zero()) {
    scrub_at_ = Deadline::in(env_.clock, std::min(config_.scrub_interval, Scrub::kFirstPassAfter));
  }
  fiber_.spawn("log repair", [this] { run(); });
}

std::string LogRepair::problem() const {
  for (const GroupId group : raft_.groups()) {
    const raft::Raft& core = raft_.core(group);
    if (core.last_applicable() == core.last_log_index()) continue;
    return fmt::format(
        "Entry {} of {} is damaged in its log, and no peer has sent it yet. Start the nodes that "
        "are down. If none is, run `keelsonctl recover`.",
        core.last_applicable().next().value, to_string(group));
  }
  if (!wal_.damaged_segments().empty()) {
    return fmt::format("Segment {} of its log is damaged. It goes once all groups have a leader.",
                       *wal_.damaged_segments().begin());
  }
  return read_error_.empty() ? "" : advice_on_unreadable(read_error_);
}

void LogRepair::run() {
  Duration pause = config_.heartbeat_interval;
  while (true) {
    // The damage to a large value may reach beyond it.
    wal_.note_damage(state_.damage().newest_damaged_segment());
    if (wal_.damaged_segments().empty()) {
      pause = config_.heartbeat_interval;
      env_.clock.now() >= scrub_at_.at ? scrub_slice() : state_.damage().wait(scrub_at_);
      continue;
    }
    for (const GroupId group : raft_.groups()) fetch_entries(group);
    const auto rewrite = [this](GroupId group) { return rewrite_large_entries(group).has_value(); };
    if (is_time_to_cut() && std::ranges::all_of(raft_.groups(), rewrite)) (void)raft_.compact_now();
    env_.scheduler.sleep_for(pause);
    pause = std::min(pause * 5 / 4, 5 * config_.election_timeout);
  }
}

void LogRepair::scrub_slice() {
  constexpr std::uint64_t kLogSliceCostMin = 16 << 10;
  const auto next = wal_.scrub(scrubbed_);
  read_error_ = next ? "" : next.error().message;
  Duration pause = next ? config_.scrub_interval : config_.election_timeout;
  if (next && next->segment != 0) {
    const std::uint64_t bytes = next->position - std::min(next->position, scrubbed_.position);
    pause = std::chrono::microseconds(std::max(bytes, kLogSliceCostMin) * 1'000'000 /
                                      config_.scrub_bytes_per_second);
  }
  if (next) scrubbed_ = *next;
  scrub_at_ = Deadline::in(env_.clock, pause);
}

void LogRepair::fetch_entries(GroupId group) {
  const raft::Raft& core = raft_.core(group);
  std::vector<NodeId> peers = core.configuration().nodes();
  std::erase(peers, config_.node_id);
  // A peer that hangs must not hold up every entry.
  std::set<NodeId> silent;
  const auto call = [&, ask = recovery_.caller(2 * config_.election_timeout)](
                        NodeId peer, const recovery::Request& request) {
    auto reply = ask(peer, request);
    if (!reply) silent.insert(peer);
    return reply;
  };
  while (core.last_applicable() < core.last_log_index() && !core.is_replaced()) {
    const raft::LogIndex index = core.last_applicable().next();
    const auto copy = recovery::fetch_entry(call, peers, group, {index, core.log().term_at(index)});
    if (!copy) return;
    raft_.repair_entry(group, *copy);
    std::erase_if(peers, [&](NodeId peer) { return silent.contains(peer); });
  }
}

// Peers without a leader may still need this node's entries. But an entry that the state includes
// is cut at once, because it keeps this node from becoming their leader. A node with a damaged
// state keeps its log, since it can send no snapshot.
bool LogRepair::is_time_to_cut() const {
  return std::ranges::any_of(raft_.groups(), [this](GroupId group) {
    const raft::Raft& core = raft_.core(group);
    const std::set<raft::LogIndex>& damaged = core.log().damaged();
    return damaged.empty() ? core.leader() && state_.damage().groups().empty()
                           : *damaged.begin() <= raft_.last_applied(group);
  });
}

// Rows refer to large values inside the segment. The cut would drop their good copies from memory.
Result<void> LogRepair::rewrite_large_entries(GroupId group) {
  const raft::Log& log = raft_.core(group).log();
  storage::KeptSegments segments(env_.disk);
  for (raft::LogIndex index = log.last_index(); index > log.start().index;
       index = index.previous()) {
    const auto place = wal_.place_of(group, index);
    if (!place || !wal_.damaged_segments().contains(place->segment)) continue;
    // Behind the stable index, the place may still be that of a replaced entry.
    if (index > log.stable_index() || !log.has_intact(index)) continue;
    const Bytes data = log.at(index).data;
    const auto stored = segments.read(*place, data.size());
    if (!stored && stored.error().code != ErrorCode::corrupt) return stored.error();
    if (stored && *stored == data) continue;
    const auto file = segments.rewrite(*place, data);
    // A failed sync may have dropped a batch of the log.
    if (const auto synced = file ? (*file)->sync(Deadline::never()) : Result<void>(); !synced) {
      env_.process.fail_stop("a repaired entry cannot be synced: " + synced.error().message);
    }
  }
  return {};
}

}  // namespace keelson

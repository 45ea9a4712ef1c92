// Tested by tests/core/node/damage_test.cc and the scenario damaged_pages.
#include "core/recovery/salvage.h"

#include <algorithm>

#include "core/recovery/logged_rows.h"
#include "core/state/set_aside_state.h"
#include "core/state/state_damage.h"

namespace keelson::recovery {

bool Salvage::is_needed(GroupId group) {
  kv::StateStore::SetAside& old = state_.set_aside_state();
  if (old.missing(group)) return true;
  const auto labels = old.labels();
  const raft::Raft& core = raft_.core(group);
  // A state that cannot be read now may have the group.
  if (!labels) return core.needs_snapshot();
  if (!labels->contains(group)) return false;
  const bool is_stuck = core.last_applicable() < core.last_log_index();
  return core.needs_snapshot() || (is_stuck && core.last_applicable() < labels->at(group).index);
}

Result<std::vector<kv::KeyRange>> Salvage::run(GroupId group, Deadline deadline) {
  return run(group, {}, deadline);
}

Result<std::vector<kv::KeyRange>> Salvage::run(GroupId group, Work work, Deadline deadline) {
  if (state_.damage().is_corrupt(group) && is_needed(group)) return refuse_for_damage(group);
  Error busy{ErrorCode::timed_out, "it is still saving the rows of " + to_string(group)};
  (void)fibers_.join(deadline);
  if (fibers_.size() > 0) return busy;
  const std::uint64_t number = ++runs_;
  // The caller's fiber ends with its client, and must not end inside a transaction.
  fibers_.spawn("salvage", [this, group, work = std::move(work)] {
    auto done = begin_merge(group);
    if (done && work) done = work(merges_.at(group));
    // If the new database is damaged, too, the next start makes another and keeps the old one.
    if (const auto& failure = state_.set_aside_state().write_failure()) {
      raft_.end_with_damaged_state(*failure);
    }
    if (done) {
      if (observer_) observer_(merges_.at(group));
      result_ = merges_.at(group).lost();
    } else {
      result_ = done.error();
    }
  });
  (void)fibers_.join(deadline);
  if (fibers_.size() > 0 || runs_ != number) return busy;
  return result_;
}

Result<void> Salvage::begin_merge(GroupId group) {
  const raft::Raft& core = raft_.core(group);
  const bool is_applying =
      !core.needs_snapshot() && raft_.last_applied(group) < core.last_applicable();
  if (!core.is_sealed() || core.leader() || is_applying) {
    return Error{ErrorCode::conflict, to_string(group) + " is not sealed"};
  }
  if (merges_.contains(group) && merges_.at(group).is_current()) return {};
  merges_.erase(group);
  std::optional<std::vector<kv::KeyRange>> missing(std::in_place);
  std::optional<kv::UnsureRows> unsure;
  if (is_needed(group)) {
    SOMETIMES(env_.marks, "recovery: rows were salvaged");
    TRY(unsure, unsure_rows(group));
    TRY(state_.set_aside_state().salvage(group, unsure ? &*unsure : nullptr));
    missing = state_.set_aside_state().missing(group);
  }
  if (!missing) return Error{ErrorCode::io_error, "the saved rows cannot be read"};
  TRY(const std::vector<kv::KeyRange> earlier, stored_doubts(group, core, state_));
  missing->insert(missing->end(), earlier.begin(), earlier.end());
  Merge merge(group, core, state_, *missing, call_, env_.log);
  TRY(merge.take_logged_rows(unsure.value_or(kv::UnsureRows())));
  merges_.emplace(group, std::move(merge));
  return {};
}

// A state that does not know its last checkpoint goes by the log, which is cut after one.
Result<std::optional<kv::UnsureRows>> Salvage::unsure_rows(GroupId group) {
  TRY(const auto oldest, state_.set_aside_state().oldest(group));
  TRY(auto labels, state_.set_aside_state().labels());
  const raft::Log& log = raft_.core(group).log();
  return rows_written(log, oldest.value_or(log.start().index),
                      {labels[group].index, labels[group].term});
}

Result<std::vector<kv::KeyRange>> Salvage::doubted(GroupId group) const {
  if (fibers_.size() > 0) return Error{ErrorCode::unavailable, "it is still saving its rows"};
  const auto merge = merges_.find(group);
  if (merge != merges_.end() && merge->second.is_current()) return merge->second.doubted();
  if (raft_.core(group).needs_snapshot()) return std::vector<kv::KeyRange>(1);
  return stored_doubts(group, raft_.core(group), state_);
}

// A bad sector may become readable, so a result is renewed, in a tenth of the time at most. A
// result from before the state was found damaged says too little, and is never given out.
std::optional<std::vector<kv::KeyRange>> Salvage::examine(GroupId group) {
  const Instant begun = env_.clock.now();
  Examination& last = examined_.try_emplace(group, Examination{{}, begun}).first->second;
  const bool is_damaged = state_.damage().is_corrupt(group);
  if (is_damaged && !last.was_damaged) {
    last.missing.reset();
    if (last.repeat_at != Deadline::never().at) last.repeat_at = begun;
  }
  if (begun < last.repeat_at) return last.missing;
  last.repeat_at = Deadline::never().at;
  examinations_.spawn("examination", [this, group, begun, is_damaged, &last] {
    const auto missing = find_missing(group);
    const auto lost = missing ? make_forecast(group, Doubts(*missing)) : missing;
    last.was_damaged = is_damaged;
    last.missing = missing ? std::optional(*missing) : std::nullopt;
    // A log with its first entry makes the state anew. The forecast does not count on that, because
    // the node may cut the log before an operator gives the order.
    if (raft_.core(group).log_start().index == raft::LogIndex()) last.missing.emplace();
    last.forecast = lost ? *lost : std::vector<kv::KeyRange>(1);
    last.repeat_at = env_.clock.now() + std::chrono::seconds(5) + 10 * (env_.clock.now() - begun);
  });
  return last.missing;
}

Result<std::vector<kv::KeyRange>> Salvage::find_missing(GroupId group) {
  if (!is_needed(group)) {
    if (state_.damage().groups().empty()) return std::vector<kv::KeyRange>();
    TRY(const auto missing, state_.damage().examine(group));
    return Doubts(missing).ranges();
  }
  TRY(const auto unsure, unsure_rows(group));
  if (!unsure) return std::vector<kv::KeyRange>(1);
  TRY(const auto missing, state_.set_aside_state().examine(group));
  // The log may have these rows.
  Doubts doubts(missing);
  for (const auto& [key, version] : unsure->versions) doubts.remove(range_of_key(key));
  for (const Bytes& key : unsure->removed) doubts.remove(range_of_key(key));
  return doubts.ranges();
}

void Salvage::add_forecast(Replica& replica) const {
  replica.is_forecast = true;
  replica.forecast = examined_.at(replica.group).forecast;
  const auto merge = merges_.find(replica.group);
  if (merge != merges_.end() && merge->second.is_current())
    replica.merge_loss = merge->second.lost();
}

// A merge applies the log to the saved rows, and a write that depends on a doubt spreads it.
Result<std::vector<kv::KeyRange>> Salvage::make_forecast(GroupId group, Doubts doubts) {
  std::vector<kv::KeyRange> everything(1);
  const raft::Log& log = raft_.core(group).log();
  raft::LogIndex saved = state_.set_aside_state().saved_in_use(group);
  if (is_needed(group)) {
    TRY(const auto unsure, unsure_rows(group));
    TRY(auto labels, state_.set_aside_state().labels());
    saved = labels[group].index;
    if (!unsure || saved < log.start().index) return everything;
    for (const auto& [key, version] : unsure->versions) doubts.add(range_of_key(key));
    TRY(const auto old_doubts, set_aside_doubts(group, raft_.core(group), state_));
    for (const kv::KeyRange& range : old_doubts) doubts.add(range);
  }
  TRY(const std::vector<kv::KeyRange> earlier, stored_doubts(group, raft_.core(group), state_));
  for (const kv::KeyRange& range : earlier) doubts.add(range);
  for (auto index = log.start().index.next(); index <= log.last_index(); index = index.next()) {
    if (log.at(index).kind != raft::EntryKind::command) continue;
    const auto stamped = kv::decode_command(log.at(index).data);
    if (index <= saved) {
      if (stamped) doubts.note_applied(stamped->command);
    } else if (!stamped) {
      return everything;
    } else {
      log.has_intact(index) ? doubts.follow(*stamped, {}) : doubts.add_writes_of(stamped->command);
    }
  }
  return doubts.has_unknown_writes() ? everything : doubts.ranges();
}

// Large groups take longer than one attempt of a recovery, so a long check also serves the next
// attempts. A short one is made again, because it may find new damage.
Result<void> Salvage::check_pages(const std::vector<GroupId>& groups, Deadline deadline) {
  constexpr Duration kLongCheck = std::chrono::milliseconds(500);
  constexpr Duration kLifeOfCheck = std::chrono::minutes(10);
  Error busy{ErrorCode::timed_out, "it is still checking its pages"};
  if (!checks_.join(deadline)) return busy;
  std::map<GroupId, raft::Term> logs;
  for (const GroupId group : groups) {
    if (raft_.has_group(group)) logs[group] = raft_.core(group).last_log_term();
  }
  if (env_.clock.now() >= check_expires_ || !std::ranges::includes(checked_, logs)) {
    checked_.clear();
    check_result_ = {};
    checks_.spawn("page check", [=, this, begun = env_.clock.now()] {
      // A snapshot has its own cache, and notes the damage that it meets. Large values are left
      // out, because their checksums find a copy in any epoch.
      for (const auto& [group, term] : logs) {
        const auto snapshot = state_.open_snapshot(group);
        const auto read = snapshot ? (*snapshot)->check_rest(0) : snapshot.error();
        if (read) continue;
        check_result_ = Error{ErrorCode::unavailable,
                              "it cannot check " + to_string(group) + ": " + read.error().message};
      }
      if (env_.clock.now() - begun >= kLongCheck) checked_ = logs;
      check_expires_ = env_.clock.now() + kLifeOfCheck;
    });
    if (!checks_.join(deadline)) return busy;
  }
  check_expires_ = env_.clock.now() + kLifeOfCheck;
  for (const GroupId group : groups) {
    if (state_.damage().is_corrupt(group)) return refuse_for_damage(group);
  }
  if (!check_result_) checked_.clear();
  return check_result_;
}

Error Salvage::refuse_for_damage(GroupId group) {
  // The next attempt restarts only the nodes that have not set the group aside yet.
  if (is_needed(group)) restart_soon();
  return Error{ErrorCode::unavailable, "it has found damage in " + to_string(group) +
                                           ": look at the plan again, and repeat the recovery"};
}

void Salvage::restart_soon() {
  fibers_.spawn("restart", [this] {
    env_.scheduler.sleep_for(std::chrono::milliseconds(200));
    raft_.end_with_damaged_state({ErrorCode::corrupt, "a recovery will save its readable rows"});
  });
}

std::vector<kv::KeyRange> common_ranges(const std::vector<kv::KeyRange>& some,
                                        const std::vector<kv::KeyRange>& others) {
  Doubts only_some;
  for (const kv::KeyRange& range : some) only_some.add(range);
  Doubts common = only_some;
  for (const kv::KeyRange& range : others) only_some.remove(range);
  for (const kv::KeyRange& range : only_some.ranges()) common.remove(range);
  return common.ranges();
}

}  // namespace keelson::recovery

// The end of an epoch and the beginning of the next, in the core and in the loop around it.
// Tested by tests/core/raft/epoch_test.cc and the scenario lost_majority.
#include "core/raft/epoch.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/raft/raft_node_state.h"

namespace keelson::raft {

namespace {

// Returns the term of the sender's log, as far as a request shows it.
std::optional<Term> log_term_in(const Message& message) {
  if (const auto* vote = std::get_if<RequestVote>(&message)) return vote->last_log_term;
  if (const auto* append = std::get_if<AppendEntries>(&message)) return append->prev_log_term;
  if (const auto* install = std::get_if<InstallSnapshot>(&message)) return install->id.term;
  return std::nullopt;
}

}  // namespace

Epoch epoch_after(Term term, LogIndex index, NodeId chooser) {
  constexpr std::uint64_t kChoosers = 1024;
  const std::uint64_t least = (std::max(term.value, index.value) >> kBitsInEpoch) + kChoosers;
  const std::uint64_t own = machine_of(chooser).value % kChoosers;
  return Epoch(least + (kChoosers + own - least % kChoosers) % kChoosers);
}

// --- the core ---

bool Raft::is_replaced() const {
  return epoch_of(log_.last_term()) < epoch_of(persistent_.current_term);
}

bool Raft::is_sealed() const {
  return is_replaced() && promises_are_durable();
}

bool Raft::may_begin_epoch(Epoch epoch, LogIndex applied) const {
  const bool has_applied_all = needs_snapshot_ || applied == last_applicable();
  return epoch_of(persistent_.current_term) == epoch && is_sealed() && has_applied_all;
}

bool Raft::must_ignore(const Message& message) const {
  const Epoch epoch = epoch_of(term_of(message));
  if (epoch == Epoch()) return false;
  const std::optional<Term> log_term = log_term_in(message);
  if (!log_term) return false;
  // An earlier release does not know the rule of epoch.h, and stands with an old log.
  if (epoch_of(*log_term) < epoch) return true;
  // Two recoveries did not know of each other, and this log has grown into the other's indexes.
  return epoch_of(log_.last_term()) < epoch && log_.last_index() >= first_index_of(epoch);
}

void Raft::enter_epoch(Epoch epoch, Instant now) {
  if (epoch <= epoch_of(persistent_.current_term)) return;
  SOMETIMES(marks_, "raft: heard of a later epoch");
  become_follower(first_term_of(epoch), now);
  wait_.release();
  // A removed replica keeps what it has not deleted yet: the recovery may need it.
  is_removed_ = is_removed_ && needs_snapshot_;
  after_input(now);
}

void Raft::set_frozen(bool frozen, Instant now) {
  is_frozen_ = frozen;
  become_follower(persistent_.current_term, now);
  reset_election_timer(now);
  after_input(now);
}

bool Raft::extend_sealed_log(const AppendEntries& tail, Instant now) {
  const auto is_old = [this](const Entry& entry) {
    return epoch_of(entry.term) == epoch_of(log_.last_term());
  };
  if (!is_sealed() || leader_ || needs_snapshot_ || !std::ranges::all_of(tail.entries, is_old) ||
      tail.prev_log_index != log_.last_index() || tail.prev_log_term != log_.last_term()) {
    return false;
  }
  append_after_conflicts(tail.entries);
  CHECK(is_replaced());
  after_input(now);
  return true;
}

void Raft::commit_whole_log(Instant now) {
  CHECK(is_replaced() && promises_are_durable());
  commit_index_ = log_.last_index();
  after_input(now);
}

void Raft::begin_epoch(const StateLabel& label, Instant now) {
  CHECK(role_ == Role::follower && label.index > log_.last_index());
  CHECK(is_replaced());
  const LogStart start{.index = label.index, .term = label.term};
  log_.restart(start);
  restart_to_write_ = start;
  configurations_.clear();
  base_configuration_ = label.configuration;
  commit_index_ = handed_out_index_ = label.index;
  needs_snapshot_ = is_removed_ = false;
  // No lease of this epoch can exist yet. But equal replicas begin together, and must not all stand
  // at once.
  const Duration spread = (election_timeout_drawn_ - options_.election_timeout) / 4;
  if (!leader_) election_deadline_ = configuration().voters_count() > 1 ? now + spread : now;
  after_input(now);
}

// --- the loop ---

void RaftNode::enter_epoch(GroupId id, Epoch epoch) {
  Group& group = find(id);
  group.core.enter_epoch(epoch, env_.clock.now());
  wake(group);
}

void RaftNode::set_frozen(GroupId id, bool frozen) {
  Group& group = find(id);
  if (group.core.is_frozen() == frozen) return;
  group.core.set_frozen(frozen, env_.clock.now());
  // An observer begins with what is stored. The present one stays if a write is still due.
  if (group.core.promises_are_durable()) observe(group);
  wake(group);
}

Result<void> RaftNode::seal(GroupId id, Deadline deadline) {
  Group& group = find(id);
  const Raft& core = group.core;
  Error late{ErrorCode::timed_out, to_string(id) + ": the disk is too slow, or full"};
  // A restart must find the new term before the state has an entry that was never committed.
  while (!core.promises_are_durable()) {
    if (!group.stable_changed.wait(deadline)) return late;
  }
  // A snapshot is in the state before the core knows of it, and a salvage would replace it.
  while (core.needs_snapshot() && group.chunks_queued > 0) {
    if (env_.clock.now() >= deadline.at) return late;
    env_.scheduler.sleep_for(std::chrono::milliseconds(1));
  }
  to_apply_.push_back({&group, CommitLog{}});
  to_apply_changed_.notify_one();
  while (!core.needs_snapshot() && group.last_applied < core.last_applicable()) {
    if (!group.applied_changed.wait(deadline)) return late;
  }
  return {};
}

bool RaftNode::extend_sealed_log(GroupId id, const AppendEntries& tail) {
  Group& group = find(id);
  wake(group);
  return group.core.extend_sealed_log(tail, env_.clock.now());
}

// The applier does this, so that a snapshot of the old leader is installed before, or never.
void RaftNode::commit_log(Group& group) {
  if (!group.core.is_sealed()) return;
  if (group.committed_before_seal < group.core.log_start().index)
    group.committed_before_seal = group.core.commit_index();
  group.core.commit_whole_log(env_.clock.now());
  wake(group);
}

Result<void> RaftNode::refound(GroupId id, Epoch epoch, std::map<NodeId, Member> members,
                               std::vector<Bytes> commands, Deadline deadline) {
  Group& group = find(id);
  const Configuration first{first_index_of(epoch), std::move(members), {}};
  BeginEpoch work;
  if (!group.core.needs_snapshot()) work.after = group.last_applied;
  work.entries.push_back(
      {id, {first_term_of(epoch), first.index, EntryKind::configuration, encode(first)}});
  for (Bytes& command : commands) {
    const LogIndex index = work.entries.back().entry.index.next();
    work.entries.push_back(
        {id, {first_term_of(epoch), index, EntryKind::command, std::move(command)}});
  }
  ++group.chunks_queued;  // It replaces the state as a snapshot does.
  to_apply_.push_back({&group, std::move(work)});
  to_apply_changed_.notify_one();
  while (epoch_of(group.core.log_start().term) < epoch) {
    if (group.applied_changed.wait(deadline)) continue;
    return Error{ErrorCode::timed_out, to_string(id) + " did not begin its new epoch in time"};
  }
  return {};
}

// Until a second member has the new epoch, the one with the highest id keeps its old replica. Every
// leader and every group chooses alike, so a restart changes nothing, and no two groups block each
// other. If the third voter is gone, it takes another recovery to go on (core/recovery/survey.cc).
bool RaftNode::must_keep_replica(GroupId id, NodeId member) const {
  const Group& group = find(id);
  const Raft& core = group.core;
  const Epoch epoch = epoch_of(core.current_term());
  const bool has_committed = core.log().term_at(core.commit_index()) > first_term_of(epoch);
  if (epoch == Epoch() || (has_committed && core.configuration().voters_count() > 1)) return false;
  bool has_other = false;
  for (const auto& [other, copied] : core.match_indexes()) {
    if (other == member || other == group.options.id) continue;
    if (copied >= first_index_of(epoch)) return false;
    const bool takes_part = core.configuration().is_voter(other) ||
                            (has_committed && sender_.version_of(other).has_value());
    if (!takes_part) continue;
    if (other > member && !group.empty_logs.contains(other)) return false;
    has_other = true;
  }
  return has_other;
}

// The state comes first. A restart that finds it beside the old log discards that log, as it does
// after a snapshot.
void RaftNode::begin_epoch(Group& group, const BeginEpoch& work) {
  Raft& core = group.core;
  const Term term = work.entries.front().entry.term;
  // This node may just have voted for an equal replica that was quicker.
  while (!core.promises_are_durable() && !disk_is_full_)
    (void)group.stable_changed.wait(Deadline::in(env_.clock, kNoSpaceRetry));
  if (!core.may_begin_epoch(epoch_of(term), group.last_applied)) return;
  if (work.after && (core.needs_snapshot() || group.last_applied != *work.after)) return;
  if (observer_ != nullptr)
    observer_->on_appointed(group.id, *decode_configuration(work.entries.front().entry.data));
  const auto until_there_is_space = [this](const auto& step) {
    for (auto done = step(); !done; done = step()) {
      if (done.error().code != ErrorCode::no_space) end_with_damaged_state(done.error());
      look_for_space(true);
      env_.scheduler.sleep_for(kNoSpaceRetry);
    }
  };
  until_there_is_space([&] { return state_machine_.apply(work.entries); });
  until_there_is_space([&] { return state_machine_.make_durable(); });
  const StateLabel label = state_machine_.label(group.id);
  env_.log.event("raft", fmt::format("{}: recovered from this replica, which ended at index {}",
                                     to_string(group.id), group.last_applied.value));
  group.last_applied = label.index;
  core.begin_epoch(label, env_.clock.now());
  if (observer_ != nullptr) observer_->on_installed(group.id, label);
  group.applied_changed.notify_all();
  wake(group);
}

}  // namespace keelson::raft

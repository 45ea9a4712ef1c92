// The applier: committed entries into the state machine, and the chunks of snapshots beside it.
// Tested by tests/core/node/*_test.cc and every scenario.
#include <fmt/format.h>

#include <utility>

#include "core/raft/raft_node_state.h"
#include "core/raft/snapshot_receiver.h"
#include "core/runtime/knob.h"

namespace keelson::raft {

namespace {

// Of one call of StateMachine::apply().
constexpr Knob<std::size_t> kApplyEntriesMax{"raft.apply.apply_entries_max", 256, 1};
constexpr Knob<std::size_t> kApplyBytesMax{"raft.apply.apply_bytes_max", 4 << 20, 256};
// On a full disk, what is applied at once must fit into what little the state may still write.
constexpr std::size_t kApplyEntriesFull = 1;

}  // namespace

void RaftNode::apply_loop() {
  while (true) {
    while (to_apply_.empty()) (void)to_apply_changed_.wait(Deadline::never());
    if (std::holds_alternative<Entry>(to_apply_.front().what)) {
      apply_entries();
      continue;
    }
    const ToApply work = std::move(to_apply_.front());
    to_apply_.pop_front();
    if (const auto* const chunk = std::get_if<ReceivedChunk>(&work.what)) {
      SnapshotReceiver(*this, *work.group, *chunk).take_chunk();
      CHECK(work.group->chunks_queued > 0);
      --work.group->chunks_queued;
      wake(*work.group);
    } else if (const auto* const epoch = std::get_if<BeginEpoch>(&work.what)) {
      begin_epoch(*work.group, *epoch);
      --work.group->chunks_queued;
      wake(*work.group);
    } else if (std::holds_alternative<CommitLog>(work.what)) {
      commit_log(*work.group);
    } else {
      remove_state(*work.group);
    }
  }
}

// The entries at the front of the queue, without those that a snapshot has brought meanwhile.
std::vector<Committed> RaftNode::take_entries() {
  std::vector<Committed> entries;
  std::size_t bytes = 0;
  const std::size_t most = disk_is_full_ ? kApplyEntriesFull : kApplyEntriesMax();
  entries.reserve(std::min(most, to_apply_.size()));
  while (!to_apply_.empty() && entries.size() < most && bytes < kApplyBytesMax()) {
    auto* const entry = std::get_if<Entry>(&to_apply_.front().what);
    if (entry == nullptr) break;
    const Group& group = *to_apply_.front().group;
    bytes += entry->data.size();
    to_apply_bytes_ -= entry->data.size();
    if (entry->index > group.last_applied) entries.push_back({group.id, std::move(*entry)});
    to_apply_.pop_front();
  }
  return entries;
}

void RaftNode::apply_entries() {
  const std::vector<Committed> entries = take_entries();
  for (const GroupId id : std::exchange(waiting_for_applier_, {})) wake(find(id));
  if (entries.empty()) return;
  while (true) {
    auto results = state_machine_.apply(entries);
    if (results) {
      CHECK(results->size() == entries.size());
      for (std::size_t i = 0; i < entries.size(); ++i) {
        finish_applying(entries[i], std::move((*results)[i]));
      }
      break;
    }
    if (results.error().code != ErrorCode::no_space) end_with_damaged_state(results.error());
    SOMETIMES(env_.marks, "raft: state had no space");
    look_for_space(true);
    env_.scheduler.sleep_until(env_.clock.now() + kNoSpaceRetry);
  }
  std::set<GroupId> changed;
  for (std::size_t i = 0; i < entries.size(); ++i) {
    if (i == 0 || entries[i].group != entries[i - 1].group) changed.insert(entries[i].group);
  }
  for (const GroupId id : changed) {
    if (observer_ != nullptr) observer_->on_state_changed(id);
    find(id).applied_changed.notify_all();
  }
  if (compaction_is_due() || (!waits_to_give_back_ && state_machine_.may_give_back())) {
    compaction_wanted_.notify_one();
  }
}

void RaftNode::finish_applying(const Committed& committed, Bytes result) {
  Group& group = find(committed.group);
  const Entry& entry = committed.entry;
  CHECK(entry.index == group.last_applied.next());  // State machine safety starts here.
  group.last_applied = entry.index;
  if (observer_ != nullptr) {
    observer_->on_applied(group.id, entry);
    observer_->on_result(group.id, entry, result);
  }
  give_up_proposals_before(group, entry.index);
  if (group.proposals.empty() || group.proposals.front().index != entry.index) return;
  Proposal& proposal = group.proposals.front();
  proposal.result = std::move(result);
  // An entry of another term at this index: ours can never be committed (§5.3, log matching).
  proposal.decide(entry.term == proposal.term ? Proposal::Outcome::applied
                                              : Proposal::Outcome::replaced);
}

// A snapshot or a new epoch has passed over their entries, so their results are not known here.
void RaftNode::give_up_proposals_before(Group& group, LogIndex index) {
  while (!group.proposals.empty() && group.proposals.front().index < index) {
    group.proposals.front().decide(Proposal::Outcome::unknown);
  }
}

void RaftNode::end_with_damaged_state(const Error& error) {
  // Only what is surely lost: after io_error the same state may be read at the next start, and what
  // the log has forgotten is nowhere else on this node.
  if (is_setting_aside_) {
    SOMETIMES(env_.marks, "raft: the end of a node waited until its state was set aside");
    // Every other use of the state fails meanwhile. Ending for that would cut the renaming off, in
    // the same way at each start.
    env_.scheduler.sleep_for(std::chrono::seconds(10));
  } else if (error.code == ErrorCode::corrupt) {
    is_setting_aside_ = true;
    if (auto aside = state_machine_.set_aside(); !aside) {
      env_.log.event("raft", "the damaged state cannot be put aside: " + aside.error().message);
    }
  }
  env_.process.fail_stop("the state cannot be used: " + error.message);
  CHECK(false && "fail_stop has returned");
}

// The group goes on without this node, which frees the space for others.
void RaftNode::remove_state(Group& group) {
  CHECK(group.core.needs_snapshot());
  env_.log.event("raft", fmt::format("{}: does not belong to it any more: its data is removed",
                                     to_string(group.id)));
  while (true) {
    const auto removed = state_machine_.remove_group(group.id);
    if (removed) break;
    if (removed.error().code != ErrorCode::no_space) end_with_damaged_state(removed.error());
    look_for_space(true);
    env_.scheduler.sleep_until(env_.clock.now() + kNoSpaceRetry);
  }
  if (observer_ != nullptr) observer_->on_removed(group.id);
  compaction_wanted_.notify_one();
  group.applied_changed.notify_all();
}

}  // namespace keelson::raft

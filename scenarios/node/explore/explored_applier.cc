// Tested by the scenario raft_walk.
#include "scenarios/node/explore/explored_applier.h"

#include <algorithm>
#include <utility>

namespace keelson::scenarios {

ExploredApplier::ExploredApplier(const VoterSets& founders)
    : state_{{}, LogSummary(founders)}, saved_(state_) {}

bool ExploredApplier::can_work(const raft::Raft& core) const {
  if (!is_installing_) return !queue_.empty();
  return core.may_install(std::get<raft::ReceivedChunk>(queue_.front()).message.id);
}

ExploredApplier::Outcome ExploredApplier::work(raft::Raft& core, Instant now, bool has_room) {
  const Work& next = queue_.front();
  Outcome outcome;
  if (const auto* const entry = std::get_if<raft::Entry>(&next)) {
    outcome = apply(*entry);
  } else if (const auto* const received = std::get_if<raft::ReceivedChunk>(&next)) {
    outcome = take_chunk(*received, core, has_room);
  } else if (const auto* const epoch = std::get_if<BeginEpoch>(&next)) {
    outcome = begin_epoch(epoch->first, core, now);
  } else if (std::holds_alternative<CommitLog>(next)) {
    if (core.is_sealed()) core.commit_whole_log(now);
  } else {
    if (!core.needs_snapshot()) outcome.damage = "deletes a state that its core relies on";
    delete_state();
  }
  if (!is_installing_) queue_.erase(queue_.begin());
  return outcome;
}

ExploredApplier::Outcome ExploredApplier::apply(const raft::Entry& entry) {
  if (entry.index <= applied_) return {};
  if (entry.index != state_.label.index.next()) {
    return {.damage = "applies an entry that does not follow its state"};
  }
  include(entry);
  return {};
}

void ExploredApplier::include(const raft::Entry& entry) {
  applied_ = state_.label.index = entry.index;
  state_.label.term = entry.term;
  state_.entries.put(entry);
  if (!is_configuration(entry.kind)) return;
  state_.label.configuration = *raft::decode_configuration(entry.data);
}

ExploredApplier::Outcome ExploredApplier::take_chunk(const raft::ReceivedChunk& received,
                                                     raft::Raft& core, bool has_room) {
  const raft::InstallSnapshot& message = received.message;
  if (std::exchange(is_installing_, false)) {
    applied_ = message.id.index;
    core.snapshot_installed(received, state_.label);
    return {};
  }
  const bool includes_it = message.id.index <= applied_ && !core.needs_snapshot();
  if (includes_it || !core.may_install(message.id)) return {};
  const bool makes_room =
      !has_room && received.is_from_leader && core.forget_state_for(message, applied_);
  if (makes_room) delete_state();
  if (message.chunk.is_last) {
    state_.label = {message.id.index, message.id.term, message.configuration};
    state_.entries.assign(message.chunk.data);
    save();
    is_installing_ = true;
  } else {
    core.snapshot_staged(received, 1);
  }
  return {.has_cut_log = makes_room};
}

ExploredApplier::Outcome ExploredApplier::begin_epoch(const raft::Entry& first, raft::Raft& core,
                                                      Instant now) {
  if (!core.may_begin_epoch(raft::epoch_of(first.term), applied_)) return {};
  const bool is_at_damage = core.log().damaged().contains(state_.label.index.next());
  if (!core.needs_snapshot() && state_.label.index != core.last_log_index() && !is_at_damage) {
    return {.damage = "begins an epoch from a state that lacks a part of its log"};
  }
  include(first);
  save();
  core.begin_epoch(state_.label, now);
  return {.first_of_epoch = first};
}

void ExploredApplier::delete_state() {
  state_.label = {};
  state_.entries.cut_after({});
  save();
}

void ExploredApplier::restart() {
  state_ = saved_;
  applied_ = state_.label.index;
  queue_.clear();
  is_installing_ = false;
}

// The beginning of an epoch counts as one, because it also replaces the state.
std::size_t ExploredApplier::chunks_queued() const {
  return static_cast<std::size_t>(std::ranges::count_if(queue_, [](const Work& each) {
    return std::holds_alternative<raft::ReceivedChunk>(each) ||
           std::holds_alternative<BeginEpoch>(each);
  }));
}

}  // namespace keelson::scenarios

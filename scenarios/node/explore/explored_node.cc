// Tested by tests/scenarios/node/explore/explored_cluster_test.cc.
#include "scenarios/node/explore/explored_node.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/base/check.h"
#include "core/raft/entry_repair.h"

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

namespace {

constexpr int kTriesMax = 8;  // Then the sender gives a snapshot up, and opens a newer one.

// Returns the length of the part that was right already, or nothing if all was.
std::optional<std::size_t> copy_prefixes(const LogSummary& log, std::vector<std::uint64_t>& to) {
  std::size_t common = std::min(log.length(), to.size());
  while (common > 0 && log.at(common).prefix != to[common - 1]) --common;
  if (common == log.length() && common == to.size()) return std::nullopt;
  to.resize(common);
  while (to.size() < log.length()) to.push_back(log.at(to.size() + 1).prefix);
  return common;
}

void append_entries(Bytes& out, const std::vector<raft::Entry>& entries) {
  append_u64(out, entries.size());
  for (const raft::Entry& entry : entries) {
    append_u64(out, entry.term.value);
    append_u64(out, entry.index.value);
    append_u64(out, hash64(entry.data, static_cast<std::uint64_t>(entry.kind)));
  }
}

void append_hard_state(Bytes& out, const raft::HardState& state) {
  append_u64(out, state.current_term.value);
  append_u64(out, state.voted_for ? state.voted_for->value : 0);
}

}  // namespace

ExploredNode::ExploredNode(const NodeMaterial& material, NodeId id, Incarnation incarnation)
    : material_(&material),
      id_(id),
      log_(VoterSets::of(material.founders)),
      durable_summary_(log_),
      applier_(log_.last().voters) {
  CHECK(material.random != nullptr && material.marks != nullptr);
  CHECK(is_walked() || material.options.lease == Duration::zero());  // A search trusts no clock.
  observed_.node = id;
  observed_.incarnation = incarnation;
  start();
}

void ExploredNode::start() {
  raft::Options options = material_->options;
  options.id = id_;
  if (material_->without_leases.contains(id_)) options.lease = Duration::zero();
  options.incarnation = observed_.incarnation;
  raft::StateLabel state = applier_.state().label;
  // A node that is added later is told of the members by the log.
  if (state.configuration.members.empty() && material_->founders.find(id_) != nullptr) {
    state.configuration = material_->founders;
  }
  raft::Recovered recovered{hard_state_, durable_start_, durable_log_, state};
  for (raft::Entry& entry : recovered.log) {
    if (!damaged_.contains(entry.index)) continue;
    entry.data = "damaged";
    recovered.damaged.insert(entry.index);
  }
  core_.emplace(options, std::move(recovered), *material_->random, *material_->marks, now());
  if (core_->needs_snapshot() && state.index.value > 0) ask_applier(ExploredApplier::RemoveState{});
  log_ = durable_summary_;
  observe();
  skip_to(std::max(state.index, durable_start_.index));
  effects_.commit_before = core_->commit_index();
  effects_.is_restart = true;
  for (const NodeId peer : core_->configuration().nodes()) {
    if (has_just_restarted_ && peer != id_) core_->peer_connected(peer, now());
  }
  after_input();
}

void ExploredNode::step(NodeId from, const raft::Message& message) {
  core_->step(from, message, now());
  const auto* const answer = std::get_if<raft::InstallSnapshotReply>(&message);
  if (answer != nullptr && (answer->installed || answer->next_chunk == 0)) snapshots_.erase(from);
  after_input();
}

bool ExploredNode::has_timer() const { return core_->next_deadline() < Deadline::never().at; }

void ExploredNode::timeout() {
  CHECK(has_timer());
  has_just_restarted_ = false;
  now_ = core_->next_deadline();
  core_->tick(now());
  after_input();
}

void ExploredNode::propose(const Bytes& command) {
  (void)core_->propose(command, now());
  after_input();
}

void ExploredNode::propose_members(const std::map<NodeId, raft::Member>& members) {
  (void)core_->propose_configuration(members, now());
  after_input();
}

void ExploredNode::transfer(NodeId target) {
  (void)core_->transfer_leadership(target, now());
  after_input();
}

std::optional<raft::ReadToken> ExploredNode::probe() {
  const auto token = core_->read_index(now());
  after_input();
  return token;
}

void ExploredNode::complete_write() {
  finish_write();
  after_input();
}

void ExploredNode::crash_and_restart() {
  writes_.clear();
  has_just_restarted_ = material_->restarts_are_quick;
  snapshots_.clear();
  applier_.restart();
  start();
}

void ExploredNode::lose_state_and_restart() {
  applier_.delete_state();
  crash_and_restart();
}

void ExploredNode::restart_as_image(Incarnation renewed) {
  crash_and_restart();
  observed_.incarnation = renewed;
  effects_.has_new_durable_log = true;
  core_->renew_incarnation(renewed, now());
  after_input();
}

bool ExploredNode::damage_command(std::uint64_t nth) {
  for (auto entry = durable_log_.rbegin(); entry != durable_log_.rend(); ++entry) {
    if (entry->kind != raft::EntryKind::command || nth-- > 0) continue;
    return damaged_.insert(entry->index).second;
  }
  return false;
}

void ExploredNode::call(const std::function<void(raft::Raft&)>& input) {
  input(*core_);
  after_input();
}

void ExploredNode::attend() {
  if (core_->has_ready()) carry_out(core_->take_ready());
  if (!core_->forget_if_removed(applier_.chunks_queued())) return;
  write_cut();
  ask_applier(ExploredApplier::RemoveState{});
  effects_.has_left_group = true;
}

void ExploredNode::apply(bool has_room) {
  const ExploredApplier::Outcome outcome = applier_.work(*core_, now(), has_room);
  effects_.damage = outcome.damage;
  if (outcome.has_cut_log) write_cut();
  after_input();
  if (outcome.first_of_epoch) {
    if (raft::epoch_of(hard_state_.current_term) != observed_.epoch()) {
      effects_.damage = "begins an epoch that its disk is not in";
    }
    skip_to({});
    effects_.applied.push_back(*outcome.first_of_epoch);
  } else if (applier_.applied() > handed_out_) {
    skip_to(applier_.applied());
  }
}

void ExploredNode::compact(std::uint64_t kept) {
  applier_.save();
  const std::uint64_t applied = applier_.applied().value;
  if (core_->needs_snapshot() || applied <= core_->log_start().index.value + kept) return;
  core_->compact(raft::LogIndex(applied - kept));
  write_cut();
}

void ExploredNode::send_chunks(bool are_last) {
  std::erase_if(snapshots_, [this](const auto& entry) {
    const auto& [follower, open] = entry;
    return open.tries == kTriesMax || open.term != core_->current_term() ||
           core_->progress_of(follower) == nullptr;
  });
  for (auto& [follower, open] : snapshots_) {
    ++open.tries;
    raft::StateLabel& label = open.state.label;
    if (label.configuration.members.empty()) label.configuration = material_->founders;
    auto message = core_->install_snapshot(
        label, 1, {.is_last = are_last, .data = open.state.entries.to_bytes()});
    CHECK(message.has_value());
    effects_.sent.push_back({follower, *std::move(message)});
  }
}

bool ExploredNode::fetch_snapshot(const ExploredNode& donor) {
  const auto& [label, entries] = donor.applier_.state();
  const raft::InstallSnapshot snapshot{
      .term = donor.core().current_term(),
      .id = {1, label.index, label.term},
      .configuration =
          label.configuration.members.empty() ? material_->founders : label.configuration,
      .chunk = {.is_last = true, .data = entries.to_bytes()},
      .round = {}};
  if (!raft::EntryRepair::may_give_snapshot(donor.core()) ||
      !raft::EntryRepair::may_take_snapshot(*core_, snapshot, now())) {
    return false;
  }
  ask_applier(raft::ReceivedChunk{donor.id_, snapshot, /*is_from_leader=*/false});
  return true;
}

ExploredNode::Effects ExploredNode::effects() {
  Effects effects = std::exchange(effects_, {});
  effects_.commit_before = core_->commit_index();
  return effects;
}

ExploredNode::Effects ExploredNode::report_to(Facts& facts,
                                              const std::vector<const Observed*>& others) {
  Effects seen = effects();
  if (seen.damage != nullptr) facts.on_damage(observed_, seen.damage);
  if (seen.is_restart) facts.on_restart(id_);
  if (seen.has_new_durable_log) facts.on_durable(observed_);
  if (seen.has_new_log) facts.on_log(observed_, others);
  facts.on_role(observed_);
  for (const raft::Outgoing& each : seen.sent) facts.on_sent(observed_, each.message, each.to);
  facts.check_lease(observed_);
  for (const Observed* const other : others) facts.check_lease(*other);
  if (seen.has_new_durable_log || observed_.commit_index != seen.commit_before) {
    facts.check_who_could_win(observed_, others);
  }
  facts.on_commit(observed_, seen.commit_before, observed_.voters);
  for (const raft::Entry& entry : seen.applied) {
    facts.on_applied(observed_, entry);
    note_applied(entry);
  }
  for (const raft::ReadResult& read : seen.reads) facts.on_probe_answer(observed_, read);
  return seen;
}

void ExploredNode::after_input() {
  if (is_walked()) return observe();
  while (core_->has_ready()) {
    carry_out(core_->take_ready());
    while (!material_->disks_are_slow && has_write()) finish_write();
  }
  CHECK(core_->log_start().index.value == 0);  // hash() knows nothing of snapshots.
  pass_time();
  observe();
}

void ExploredNode::carry_out(raft::Ready ready) {
  std::ranges::move(ready.messages, std::back_inserter(effects_.sent));
  core_->reuse(std::move(ready.messages));
  if (ready.write) {
    writes_.push_back({.id = ready.write,
                       .hard_state = ready.hard_state,
                       .start = ready.log_restart,
                       .entries = std::move(ready.entries),
                       .after_sync = std::move(ready.after_sync),
                       .chunks = std::move(ready.snapshot_chunks)});
  }
  if (ready.log_restart) writes_.back().restarted.emplace(log_).cut_after(ready.log_restart->index);
  for (raft::Entry& entry : ready.committed) {
    if (is_walked()) ask_applier(entry);
    effects_.applied.push_back(std::move(entry));
  }
  for (const raft::ReadResult& read : ready.reads) effects_.reads.push_back(read);
  for (const NodeId follower : ready.snapshots_wanted) {
    if (snapshots_.contains(follower) || applier_.state().label.index.value == 0) continue;
    snapshots_.emplace(follower, OpenSnapshot{core_->current_term(), applier_.state()});
  }
}

// A restart of the log that the core has not handed out yet must reach the disk first.
void ExploredNode::write_cut() {
  if (core_->has_ready(false)) carry_out(core_->take_ready(false));
  writes_.push_back({.start = core_->log_start()});
}

void ExploredNode::finish_write() {
  CHECK(has_write());
  Write write = std::move(writes_.front());
  writes_.erase(writes_.begin());
  if (write.hard_state) hard_state_ = *write.hard_state;
  if (write.restarted) durable_summary_ = *write.restarted;
  if (write.start) {
    durable_start_ = *write.start;
    std::erase_if(durable_log_, [&](const raft::Entry& entry) {
      return write.restarted || entry.index <= durable_start_.index;
    });
  }
  for (raft::Entry& entry : write.entries) {
    durable_summary_.put(entry);
    damaged_.erase(entry.index);
    durable_log_.resize(entry.index.value - durable_start_.index.value - 1);
    durable_log_.push_back(std::move(entry));
  }
  if (write.id) core_->persisted(*write.id, now());
  std::ranges::move(write.after_sync, std::back_inserter(effects_.sent));
  for (raft::ReceivedChunk& chunk : write.chunks) ask_applier(std::move(chunk));
}

void ExploredNode::pass_time() {
  if (core_->leader()) has_just_restarted_ = false;
  if (leads() || has_just_restarted_) return;
  const Instant almost{core_->next_deadline().ns - 1};
  if (!has_timer()) {
    now_ = now_ + material_->options.election_timeout;  // Its patience ends without a timer, too.
  } else if (now_ < almost) {
    now_ = almost;
  }
}

void ExploredNode::observe() {
  observed_.durable = hard_state_;
  if (!log_.holds(core_->log_start())) log_ = applier_.state().entries;
  log_.follow(core_->log());
  if (const auto common = copy_prefixes(log_, observed_.log)) {
    effects_.has_new_log = true;
    std::vector<raft::Term>& terms = observed_.terms;
    terms.resize(*common);
    while (terms.size() < log_.length()) terms.push_back(log_.at(terms.size() + 1).term);
  }
  if (copy_prefixes(durable_summary_, observed_.durable_log)) effects_.has_new_durable_log = true;
  observed_.voters = log_.last().voters;
  observed_.last_durable = durable_summary_.last();
  observed_.commit_index = core_->commit_index();
  observed_.term = core_->current_term();
  observed_.leads = leads();
}

// The core hands out no entry that a saved state or a snapshot includes.
void ExploredNode::skip_to(raft::LogIndex included) {
  handed_out_ = included;
  observed_.applied = length_at(included);
  observed_.applied_prefix = log_.at(observed_.applied).prefix;
}

void ExploredNode::note_applied(const raft::Entry& entry) {
  handed_out_ = entry.index;
  observed_.applied = length_at(entry.index);
  observed_.applied_prefix = hash_of_prefix(observed_.applied_prefix, entry);
}

raft::Configuration ExploredNode::configuration() const {
  const raft::Configuration& latest = core_->configuration();
  return latest.members.empty() ? material_->founders : latest;
}

std::uint64_t ExploredNode::hash() const {
  Bytes bytes;
  bytes.reserve(512);
  core_->append_state(bytes, now_);
  if (has_just_restarted_) bytes += 'r';
  append_hard_state(bytes, hard_state_);
  append_entries(bytes, durable_log_);
  append_u64(bytes, writes_.size());
  for (const Write& write : writes_) {
    append_u64(bytes, write.hard_state ? 1 : 0);
    if (write.hard_state) append_hard_state(bytes, *write.hard_state);
    append_entries(bytes, write.entries);
    append_u64(bytes, write.after_sync.size());
    for (const raft::Outgoing& message : write.after_sync) {
      append_u64(bytes, message.to.value);
      encode(message.message, bytes);
    }
  }
  return hash64(bytes, id_.value);
}

std::string ExploredNode::describe() const {
  std::string text = fmt::format("{}: {} of term {}, log", to_string(id_),
                                 name_of(core_->role()), core_->current_term().value);
  for (const raft::Term term : observed_.terms) text += fmt::format(" {}", term.value);
  text += fmt::format(", committed {}", core_->commit_index().value);
  if (has_write()) text += fmt::format(", {} writes under way", writes_.size());
  return text;
}

}  // namespace keelson::scenarios

// The loop, the log writer, and what callers wait for. The other loops: apply.cc, compaction.cc,
// catch_up.cc; admission.cc.
// Tested by tests/core/coordinator/coordinator_test.cc and every scenario.
#include "core/raft/raft_node.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/raft/raft_node_state.h"
#include "core/runtime/knob.h"

namespace keelson::raft {

namespace {

// Commands proposed and not yet applied, of one group; more are refused.
constexpr Knob<std::size_t> kProposalsMax{"refusal.raft.proposals_max", 4096, 8};
constexpr std::size_t kProposalsBytesMax = 64 << 20;
constexpr Knob<std::size_t> kUnappliedBytesMax{"raft.unapplied_bytes_max", kToApplyBytesMax, 256};
constexpr std::uint64_t kReservedMost = 16 << 20;

}  // namespace

RaftNode::RaftNode(Env& env, const RaftNodeOptions& options, Persistence& persistence,
                   StateMachine& state_machine, MessageSender& sender, RaftObserver* observer)
    : env_(env),
      options_(options),
      persistence_(persistence),
      state_machine_(state_machine),
      sender_(sender),
      observer_(observer),
      work_(env.scheduler),
      writes_changed_(env.scheduler),
      to_apply_changed_(env.scheduler),
      compaction_wanted_(env.scheduler),
      compacting_(env.scheduler),
      reserved_(env.disk, std::min(options.disk_reserve_bytes / 4, kReservedMost)),
      catching_up_(env.scheduler),
      fibers_(env.scheduler) {}

RaftNode::~RaftNode() { stop(); }

void RaftNode::add_group(GroupId group, const Options& options, Recovered recovered,
                         const Configuration& founders) {
  if (observer_ != nullptr && !founders.members.empty()) observer_->on_founded(group, founders);
  if (recovered.state.configuration.members.empty()) recovered.state.configuration = founders;
  const bool is_new = groups_
                          .emplace(group, std::make_unique<Group>(env_, group, options,
                                                                  std::move(recovered), founders))
                          .second;
  CHECK(is_new);
  const Raft& core = find(group).core;
  observe(find(group));
  // A restart forgets which entries only a seal has committed.
  if (core.is_replaced()) find(group).committed_before_seal = core.log_start().index;
  if (core.needs_snapshot()) {
    SOMETIMES(env_.marks, "raft: state lost, asks for a snapshot");
    env_.log.event("raft",
                   fmt::format("{}: the state is lost, the log begins after {}: waiting for "
                               "a snapshot",
                               to_string(group), core.log_start().index.value));
  }
  // A removal cuts the log and deletes the state. A crash between the two leaves a state that the
  // log cannot continue, and nothing else would delete it.
  if (core.needs_snapshot() && last_applied(group) > LogIndex()) {
    SOMETIMES(env_.marks, "raft: a start deleted a state that its log cannot continue");
    to_apply_.push_back({&find(group), RemoveState{}});
    to_apply_changed_.notify_one();
  }
  if (fibers_.size() > 0) start_group(find(group));
}

void RaftNode::observe(Group& group) {
  auto* const source = dynamic_cast<ReplicaObserverSource*>(observer_);
  if (source == nullptr) return;
  group.observer =
      source->observe({group.id, group.options, group.core, env_.clock, group.core.hard_state()});
}

void RaftNode::start_group(Group& group) {
  if (disk_is_full_) group.core.set_reluctant(true, env_.clock.now());
  deadlines_.emplace(group.deadline, group.id);
  wake(group);
}

void RaftNode::start() {
  for (const auto& [id, group] : groups_) start_group(*group);
  fibers_.spawn("raft loop", [this] { run(); });
  fibers_.spawn("log writer", [this] { write_loop(); });
  fibers_.spawn("applier", [this] { apply_loop(); });
  fibers_.spawn("compaction", [this] { compact_loop(); });
  fibers_.spawn("disk space", [this] { space_loop(); });
  if (options_.balance_interval > Duration::zero()) {
    fibers_.spawn("balance", [this] { balance_loop(); });
  }
}

void RaftNode::stop() {
  catching_up_.stop();
  fibers_.stop();
  for (const auto& [id, group] : groups_) {
    while (!group->proposals.empty()) group->proposals.front().decide(Proposal::Outcome::unknown);
    while (!group->reads.empty()) group->reads.front().decide(std::nullopt);
  }
}

RaftNode::Group& RaftNode::find(GroupId group) const {
  const auto found = groups_.find(group);
  CHECK(found != groups_.end());
  return *found->second;
}

const Raft& RaftNode::core(GroupId group) const { return find(group).core; }
LogIndex RaftNode::last_applied(GroupId group) const { return find(group).last_applied; }

const Configuration& RaftNode::founders(GroupId group) const { return find(group).founders; }

RaftNode::ReadRounds RaftNode::read_rounds(GroupId group) const {
  return find(group).read_rounds;
}

std::vector<GroupId> RaftNode::groups() const {
  std::vector<GroupId> ids;
  ids.reserve(groups_.size());
  for (const auto& [id, group] : groups_) ids.push_back(id);
  return ids;
}

RaftNode::GroupCounts RaftNode::counts(GroupId id) const {
  const Group& group = find(id);
  return {.elections = group.elections,
          .proposals_failed = group.proposals_failed,
          .pending_proposals = group.proposals.size(),
          .pending_reads = group.reads.size(),
          .handovers = group.handovers};
}

const Histogram& RaftNode::append_latency(GroupId group) const {
  return find(group).append_latency;
}

std::size_t RaftNode::waiting_callers() const {
  std::size_t count = 0;
  for (const auto& [id, group] : groups_) count += group->proposals.size() + group->reads.size();
  return count;
}

// --- the loop ---

void RaftNode::run() {
  std::vector<Group*> attended;
  while (true) {
    while (awake_.empty() && next_turn() > env_.clock.now()) {
      (void)work_.wait(Deadline{next_turn()});
    }
    wake_due();
    attended.swap(awake_);
    for (Group* const group : attended) attend(*group);
    attended.clear();
  }
}

void RaftNode::attend(Group& group) {
  group.is_awake = false;
  const Instant now = env_.clock.now();
  if (group.core.next_deadline() <= now) group.core.tick(now);
  const bool may_apply = to_apply_bytes_ < kUnappliedBytesMax();
  if (group.core.has_ready(may_apply)) carry_out(group, group.core.take_ready_in_place(may_apply));
  const LogIndex log_start = group.core.log_start().index;
  if (group.core.forget_if_removed(group.chunks_queued)) {
    if (group.core.log_start().index > log_start) {
      persistence_.compact(group.id, group.core.log_start());
    }
    to_apply_.push_back({&group, RemoveState{}});
    to_apply_changed_.notify_one();
  }
  notice_leader_change(group);
  notice_configuration_change(group);
  // One take_ready() need not hand out everything; what the applier has no room for waits for it.
  if (group.core.has_ready(may_apply)) {
    wake(group);
  } else if (!may_apply && group.core.has_ready(true)) {
    waiting_for_applier_.insert(group.id);
  }
  const Instant deadline = group.core.next_deadline();
  if (deadline >= group.deadline && group.deadline > now) return;
  deadlines_.erase({group.deadline, group.id});
  group.deadline = deadline;
  deadlines_.emplace(group.deadline, group.id);
}

// After every input to a core.
void RaftNode::wake(Group& group) {
  if (!group.is_awake) {
    group.is_awake = true;
    awake_.push_back(&group);
  }
  work_.notify_one();
}

void RaftNode::wake_due() {
  const Instant now = env_.clock.now();
  for (const auto& [deadline, id] : deadlines_) {
    if (deadline > now) return;
    wake(find(id));
  }
}

Instant RaftNode::next_turn() const {
  const Instant next = deadlines_.empty() ? Deadline::never().at : deadlines_.begin()->first;
  const std::int64_t grain = options_.timer_grain.count();
  if (grain == 0 || next == Deadline::never().at) return next;
  return {(next.ns + grain - 1) / grain * grain};
}

void RaftNode::carry_out(Group& group, Ready ready) {
  if (!disk_is_stalled(group)) send_all(group, ready.messages);
  group.core.reuse(std::move(ready.messages));
  if (ready.write) write_down(group, ready);
  if (!ready.committed.empty()) {
    to_apply_bytes_ += bytes_of(ready.committed);
    for (Entry& entry : ready.committed) to_apply_.push_back({&group, std::move(entry)});
    to_apply_changed_.notify_one();
  }
  if (!ready.reads.empty()) answer_reads(group, ready.reads);
  if (!ready.snapshots_wanted.empty()) {
    CatchUp::begin_snapshots(*this, group, ready.snapshots_wanted);
  }
}

void RaftNode::write_down(Group& group, Ready& ready) {
  if (group.observer) group.observer->on_write(ready);
  const EntryViews& entries = ready.entries_in_log;
  const bool writes_nothing = !ready.hard_state && !ready.log_restart && entries.empty();
  if (ready.log_restart) persistence_.restart(group.id, *ready.log_restart);
  if (ready.hard_state || !entries.empty()) {
    persistence_.append_views(group.id, ready.hard_state, entries);
  }
  PendingWrite write{&group, *ready.write, std::move(ready.after_sync),
                     std::move(ready.snapshot_chunks)};
  if (writes_nothing && writes_.empty() && !writing_since_) {
    finish_writes({std::move(write)});  // Every promise before it is durable already.
  } else {
    writes_.push_back(std::move(write));
    writes_changed_.notify_one();
  }
}

void RaftNode::write_loop() {
  while (true) {
    while (writes_.empty()) (void)writes_changed_.wait(Deadline::never());
    std::vector<PendingWrite> writing = std::exchange(writes_, {});
    writing_since_ = env_.clock.now();
    while (true) {
      const auto synced = persistence_.write_and_sync(Deadline::never());
      if (synced) break;
      if (synced.error().code != ErrorCode::no_space) {
        // What reads of the file show now is not what is durable: no promise may rest on it.
        env_.process.fail_stop("the log cannot be made durable: " + synced.error().message);
      }
      SOMETIMES(env_.marks, "raft: log had no space");
      look_for_space(true);
      env_.scheduler.sleep_until(env_.clock.now() + kNoSpaceRetry);
    }
    sync_latency_.observe(env_.clock.now() - *writing_since_);
    writing_since_.reset();
    finish_writes(std::move(writing));
    if (compaction_is_due()) compaction_wanted_.notify_one();
  }
}

void RaftNode::finish_writes(std::vector<PendingWrite> writes) {
  for (PendingWrite& write : writes) {
    if (write.group->observer) write.group->observer->on_synced(write.write);
    if (write.group->is_log_far_too_long(options_)) {
      write.group->hold_acknowledgements(write.after_sync);
    }
    send_all(*write.group, write.after_sync);
    write.group->core.persisted(write.write, env_.clock.now());
    write.group->stable_changed.notify_all();
    for (ReceivedChunk& chunk : write.chunks) {
      ++write.group->chunks_queued;
      to_apply_.push_back({write.group, std::move(chunk)});
      to_apply_changed_.notify_one();
    }
    wake(*write.group);
  }
}

// A leader whose disk does not answer can commit nothing, so it stops claiming to lead: without its
// heartbeats the others elect one that can.
bool RaftNode::disk_is_stalled(const Group& group) const {
  return writing_since_ && env_.clock.now() - *writing_since_ > group.options.election_timeout;
}

void RaftNode::send_all(Group& group, const std::vector<Outgoing>& messages) {
  for (const auto& [to, message, entries] : messages) {
    if (group.observer) group.observer->on_sent(to, message);
    if (entries.empty()) {
      sender_.send(to, group.id, message);
    } else {
      sender_.send_entries(to, group.id, std::get<AppendEntries>(message), entries);
    }
  }
}

void RaftNode::answer_reads(Group& group, const std::vector<ReadResult>& results) {
  for (const ReadResult& result : results) {
    for (auto next = group.reads.begin(); next != group.reads.end();) {
      PendingRead& read = *next++;
      if (read.token == result.token) read.decide(result.read_index);
    }
  }
}

void RaftNode::notice_leader_change(Group& group) {
  const Raft& core = group.core;
  const bool is_news = core.role() != group.seen_role || core.current_term() != group.seen_term ||
                       core.leader() != group.seen_leader;
  if (!is_news && core.is_transferring() == group.seen_transferring) return;
  if (is_news) {
    env_.log.event("raft",
                   fmt::format("{}: term {} -> {}, {} -> {}, leader {}", to_string(group.id),
                               group.seen_term.value, core.current_term().value,
                               name_of(group.seen_role), name_of(core.role()),
                               core.leader() ? to_string(*core.leader()) : "unknown"));
  } else {
    env_.log.event("raft", fmt::format("{}: {}", to_string(group.id),
                                       core.is_transferring() ? "hands over" : "leads on"));
  }
  const bool stands = core.role() == Role::candidate || core.role() == Role::leader;
  if (stands && core.current_term() != group.seen_term) ++group.elections;
  const bool leads_on = core.role() == Role::leader && core.current_term() == group.seen_term;
  const bool lost_leadership = group.seen_role == Role::leader && !leads_on;
  if (lost_leadership) {
    const Duration grace = (disk_is_stalled(group) ? 0 : 4) * group.options.heartbeat_interval;
    group.lost_lead = {group.seen_term, Deadline::in(env_.clock, grace)};
  }
  if (!core.is_transferring()) {
    group.note_end_of_handover(core.current_term() == group.seen_term, env_.clock.now());
  }
  const bool has_led = leads_on && group.seen_role == Role::leader;
  if (core.role() == Role::leader && !has_led) group.note_new_lead(env_.clock.now());
  group.seen_role = core.role();
  group.seen_term = core.current_term();
  group.seen_leader = core.leader();
  group.seen_transferring = core.is_transferring();
  group.leader_changed.notify_all();
  group.configuration_changed.notify_all();
  group.cannot_read_on.clear();
  if (lost_leadership) give_up_proposals(group);
}

// Another leader may commit what was proposed here, or may not: the honest answer is "unknown".
// Whoever waits for a committed entry is woken, to heed Group::lost_lead.
void RaftNode::give_up_proposals(Group& group) {
  group.applied_changed.notify_all();
  for (Proposal& proposal : group.proposals) proposal.decided.notify_all();
  for (auto next = group.proposals.begin(); next != group.proposals.end();) {
    Proposal& proposal = *next++;
    if (proposal.index <= group.core.commit_index()) continue;
    SOMETIMES(env_.marks, "raft: proposal unknown, leadership lost");
    proposal.decide(Proposal::Outcome::unknown);
  }
}

void RaftNode::notice_configuration_change(Group& group) {
  const Configuration& present = group.core.configuration();
  const bool is_committed = present.index <= group.core.commit_index();
  const bool is_news = present.index != group.seen_configuration;
  if (!is_news && is_committed == group.seen_committed) return;
  group.seen_configuration = present.index;
  group.seen_committed = is_committed;
  env_.log.event("raft", fmt::format("{}: configuration {}, {}: {}", to_string(group.id),
                                     present.index.value, is_committed ? "committed" : "in force",
                                     describe(present)));
  group.configuration_changed.notify_all();
  name_peers();
}

// Tells the sender whom the configurations name, and where.
void RaftNode::name_peers() {
  std::map<NodeId, Address> peers;
  for (const auto& [group_id, group] : groups_) {
    const Configuration& present = group->core.configuration();
    for (const NodeId id : present.nodes()) {
      const Member& member = *present.find(id);
      if (id != group->options.id && !member.address.empty()) peers[id] = member.address;
    }
  }
  for (const auto& [id, address] : peers) sender_.set_peer(id, address);
  for (const auto& [id, address] : named_peers_) {
    if (!peers.contains(id)) sender_.forget_peer(id);
  }
  named_peers_ = std::move(peers);
}

// --- for callers ---

void RaftNode::peer_connected(NodeId peer) {
  for (const auto& [id, group] : groups_) {
    group->core.peer_connected(peer, env_.clock.now());
    wake(*group);
  }
}

void RaftNode::peer_refused(NodeId peer, Incarnation incarnation, bool may_use_leases) {
  for (const auto& [id, group] : groups_) {
    if (speaks_for_another(*group, peer, incarnation)) continue;
    if (!group->core.peer_refused(peer, may_use_leases, env_.clock.now())) continue;
    env_.log.event("raft", fmt::format("{}: the leader {} refuses connections", to_string(id),
                                       to_string(peer)));
    if (group->observer) group->observer->on_leader_suspected();
    wake(*group);
  }
}

void RaftNode::receive(NodeId from, Incarnation incarnation, GroupId group_id,
                       const Message& message) {
  const auto found = groups_.find(group_id);
  if (found == groups_.end() || found->second->core.is_frozen()) return;
  Group& group = *found->second;
  if (is_reply(message) && speaks_for_another(group, from, incarnation)) {
    return note_stranger(group, from, incarnation);
  }
  const LogIndex committed = group.core.commit_index();
  const auto* const appended = std::get_if<AppendEntriesReply>(&message);
  const bool is_refusal = appended != nullptr && !appended->success && !appended->needs_snapshot;
  const LogIndex matched = is_refusal ? group.core.match_indexes()[from] : LogIndex();
  if (appended != nullptr) group.strangers.erase(from);
  if (appended != nullptr && !appended->success) {
    group.empty_logs.erase(from);
    if (appended->match_index == LogIndex()) group.empty_logs.insert(from);
  }
  const auto* const append = std::get_if<AppendEntries>(&message);
  const Term term = group.core.current_term();
  if (append != nullptr && disk_is_full_ && !append->entries.empty()) {
    group.core.step(from, what_has_room(*append), env_.clock.now());
  } else {
    group.core.step(from, message, env_.clock.now());
  }
  const auto* const order = std::get_if<TimeoutNow>(&message);
  if (order != nullptr && order->term == term && group.core.current_term() > term) {
    ++group.handovers;
  }
  if (group.observer) group.observer->on_received(from, incarnation, message);
  if (const auto running = group.catch_ups.find(from); running != group.catch_ups.end()) {
    running->second.on_message(message);
  }
  if (is_refusal && group.core.role() == Role::leader &&
      group.core.match_indexes()[from] < matched) {
    env_.log.event("raft", fmt::format("{}: {} has lost entries that it had acknowledged, and gets "
                                       "them again; was its disk rolled back?",
                                       to_string(group_id), to_string(from)));
  }
  if (appended != nullptr && appended->unknown_kind && !appended->is_reluctant &&
      !appended->needs_snapshot && group.cannot_read_on.insert(from).second) {
    env_.log.event("raft", fmt::format("{}: {} is of an older version and cannot read on after {}",
                                       to_string(group_id), to_string(from),
                                       appended->match_index.value));
  }
  promote_if_caught_up(group, from);
  // Most answers only confirm a heartbeat, and leave the leader's loop nothing to do.
  const Raft& core = group.core;
  const bool only_confirms = appended != nullptr && core.role() == Role::leader &&
                             core.commit_index() == committed && !core.has_ready() &&
                             core.is_transferring() == group.seen_transferring;
  if (!only_confirms) wake(group);
}

Result<Bytes> RaftNode::propose(GroupId id, Bytes command, Deadline deadline, Room room) {
  Group& group = find(id);
  Measured measured(env_.clock, group);
  const bool frees_space = room == Room::reserve;
  if (!frees_space && !has_room_for(group, command.size())) {
    return Error{ErrorCode::unavailable, fmt::format("{}: the disk is full", to_string(id))};
  }
  if (disk_is_full_) SOMETIMES(env_.marks, "raft: a full disk took what frees space");
  if (group.proposals.size() >= kProposalsMax() || group.proposals_bytes >= kProposalsBytesMax) {
    return Error{ErrorCode::unavailable, fmt::format("{}: too many proposals", to_string(id))};
  }
  if (group.core.is_transferring()) {
    return Error{ErrorCode::unavailable, fmt::format("{}: handing over", to_string(id))};
  }
  const std::size_t bytes = command.size();
  const auto index = group.core.propose(std::move(command), env_.clock.now());
  if (!index) return Error{ErrorCode::not_leader, fmt::format("not leader of {}", to_string(id))};
  wake(group);
  Proposal proposal(env_.scheduler, group, *index, group.core.current_term(), bytes);
  while (proposal.outcome == Proposal::Outcome::pending) {
    if (!proposal.decided.wait(group.end_of_wait(proposal.term, deadline))) break;
  }
  switch (proposal.outcome) {
    case Proposal::Outcome::applied:
      measured.applied();
      return std::move(proposal.result);
    case Proposal::Outcome::replaced:
      SOMETIMES(env_.marks, "raft: proposal replaced by another leader's entry");
      return Error{ErrorCode::not_leader, fmt::format("lost {} before commit", to_string(id))};
    case Proposal::Outcome::pending:
    case Proposal::Outcome::unknown:
      break;
  }
  return Error{ErrorCode::timed_out, fmt::format("{}: not known to be applied", to_string(id))};
}

Result<LogIndex> RaftNode::confirm_leadership(GroupId id, Deadline deadline) {
  Group& group = find(id);
  const auto token = group.core.read_index(env_.clock.now());
  if (!token) return Error{ErrorCode::not_leader, fmt::format("not leader of {}", to_string(id))};
  wake(group);
  ++(*token > group.last_token ? group.read_rounds.begun : group.read_rounds.shared);
  group.last_token = std::max(group.last_token, *token);
  PendingRead read(env_.scheduler, group, *token);
  while (!read.is_decided()) {
    if (!read.decided.wait(deadline) && !read.is_decided()) {
      return Error{ErrorCode::timed_out, fmt::format("{}: no quorum answered", to_string(id))};
    }
  }
  if (!read.read_index) {
    return Error{ErrorCode::not_leader, fmt::format("lost leadership of {}", to_string(id))};
  }
  return *read.read_index;
}

Result<LogIndex> RaftNode::linearizable_read(GroupId id, Deadline deadline) {
  Group& group = find(id);
  const Term term = group.core.current_term();
  auto read_index = group.core.lease_read_index(env_.clock.now());
  if (read_index) {
    SOMETIMES(env_.marks, "raft: read under a lease");
    if (group.observer) group.observer->on_read_under_lease(*read_index);
  } else {
    TRY(read_index, confirm_leadership(id, deadline));
  }
  while (group.last_applied < *read_index) {
    if (!group.applied_changed.wait(group.end_of_wait(term, deadline))) break;
  }
  if (group.last_applied >= *read_index) {
    TRY(require_state(group, *read_index));
    return *read_index;
  }
  if (env_.clock.now() >= deadline.at)
    return Error{ErrorCode::timed_out, fmt::format("{}: not applied in time", to_string(id))};
  return Error{ErrorCode::not_leader, fmt::format("lost leadership of {}", to_string(id))};
}

Result<void> RaftNode::wait_until_applied(GroupId id, LogIndex index, Deadline deadline) {
  Group& group = find(id);
  while (group.last_applied < index) {
    if (!group.applied_changed.wait(deadline) && group.last_applied < index) {
      return Error{ErrorCode::timed_out, fmt::format("{}: not applied in time", to_string(id))};
    }
  }
  return require_state(group, index);
}

// `last_applied` stays when a node leaves the group, or makes room for a snapshot.
Result<void> RaftNode::require_state(const Group& group, LogIndex index) const {
  if (!group.core.needs_snapshot() || state_machine_.label(group.id).index >= index) return {};
  SOMETIMES(env_.marks, "raft: a wait outlasted the state of its group");
  return Error{ErrorCode::not_leader, "this node has no state of " + to_string(group.id)};
}

bool RaftNode::wait_for_leader_change(GroupId group, Deadline deadline) {
  return find(group).leader_changed.wait(deadline);
}

}  // namespace keelson::raft

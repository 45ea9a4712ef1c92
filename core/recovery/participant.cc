// Every node helps the one that runs a recovery like this. Tested by the scenario lost_majority.
#include <algorithm>
#include <map>
#include <utility>

#include "core/recovery/recovery.h"
#include "core/recovery/replica_state.h"
#include "core/recovery/unapplied.h"
#include "core/runtime/knob.h"
#include "core/state/set_aside_state.h"
#include "core/state/state_damage.h"

namespace keelson::recovery {

namespace {

constexpr Duration kServeTime = std::chrono::seconds(30);

raft::LogStart position_of(const raft::StateLabel& label) {
  return {label.index, label.term};
}

std::vector<NodeId> snapshots_owed_by(const raft::Raft& core) {
  std::vector<NodeId> members;
  for (const NodeId id : core.configuration().nodes()) {
    const raft::Progress* const progress = core.progress_of(id);
    if (progress != nullptr && progress->state() == raft::Progress::State::snapshotting) {
      members.push_back(id);
    }
  }
  return members;
}

// Since its last report, the node may have restarted: without its disk, from an image, with a
// shorter log, with its state set aside, or without the rows that its merge had taken.
bool is_as_planned(const Replica& own, Incarnation incarnation, const RefoundRequest& request) {
  const raft::Member* const member = request.members.find(own.node);
  if (member != nullptr && member->is_voter && member->incarnation != incarnation) return false;
  if (state_of(own) == ReplicaState::damaged) return false;
  if (request.digest != 0) return own.digest == request.digest;
  if (!request.sealed) return true;
  const Replica& sealed = *request.sealed;
  return state_of(own) == state_of(sealed) && own.last_term == sealed.last_term &&
         own.last_index == sealed.last_index && own.applied >= sealed.applied;
}

}  // namespace

Bytes Recovery::serve(BytesView request) {
  const auto decoded = decode_request(request);
  if (!decoded) return encode(Reply{.refusal = decoded.error().message});
  const Deadline deadline = Deadline::in(env_.clock, kServeTime);
  const auto reply =
      std::visit([&](const auto& what) { return carry_out(what, deadline); }, decoded->what);
  return encode(reply ? *reply : Reply{.refusal = reply.error().message});
}

Result<Reply> Recovery::carry_out(const Ping&, Deadline) {
  return Reply();
}

Result<Reply> Recovery::carry_out(const ReportRequest& request, Deadline deadline) {
  if (!request.seal.empty()) options_.take_part(request);
  if (!request.seal.empty()) options_.note_seal(request.epoch);
  std::map<GroupId, Look> before;
  for (const GroupId group : request.seal) {
    if (raft_.has_group(group)) before.emplace(group, look_before_step(group));
    epochs_.enter(group, request.epoch);
  }
  for (const GroupId group : request.seal) {
    if (!raft_.has_group(group)) continue;
    TRY(raft_.seal(group, deadline));
    CHECK(!before.contains(group) ||
          follows_tables(before.at(group), Step::seal, request.epoch, look_after_step(group)));
    // The new epoch begins only when every survivor has answered this.
    CHECK(raft::epoch_of(raft_.core(group).current_term()) >= request.epoch);
  }
  if (request.point.epoch != raft::Epoch())
    TRY(options_.store_point(request.point, begun_epochs(raft_)));
  if (!request.check.empty()) TRY(salvage_.check_pages(request.check, deadline));
  NodeReport report{options_.self, options_.incarnation, coordinator_.now(), coordinator_.shards()};
  report.can_merge = report.can_resume = report.keeps_voters = true;
  report.is_of_image = is_of_image();
  report.has_namesake = options_.has_namesake();
  report.has_successor = options_.has_successor();
  report.connected = epochs_.connected_peers();
  for (const GroupId group : raft_.groups()) {
    TRY(Replica replica, report_on(group, request, deadline));
    if (replica.is_set_aside) report.shards = coordinator_.shards();
    replica.snapshot_bytes = arrivals_.received_bytes(group);
    report.replicas.push_back(std::move(replica));
  }
  add_room(report, request);
  losses_.add_to(report);
  return Reply{.report = std::move(report)};
}

void Recovery::add_room(NodeReport& report, const ReportRequest& request) {
  const auto free = env_.disk.free_bytes();
  report.free_bytes = free ? *free : UINT64_MAX;
  report.reserve_bytes = options_.disk_reserve_bytes;
  if (std::ranges::any_of(report.replicas, &Replica::is_damaged))
    report.bytes_to_salvage = state_.set_aside_state().bytes_to_salvage();
  if (!request.examines && request.seal.empty()) return;
  // The pages may not be counted yet. This also keeps a plan on the safe side of its later check.
  std::uint64_t taken = report.reserve_bytes;
  if (request.examines) taken += report.bytes_to_salvage + state_.sizes().database_bytes;
  const auto fits = state_.is_smaller_than(report.free_bytes - std::min(taken, report.free_bytes));
  report.lacks_room_for_snapshot = fits && !*fits;
}

Result<Replica> Recovery::report_on(GroupId group, const ReportRequest& request,
                                    Deadline deadline) {
  const bool is_set_aside = salvage_.is_needed(group);
  std::optional<std::vector<kv::KeyRange>> missing(std::in_place);
  if (is_set_aside && std::ranges::count(request.seal, group) > 0) {
    // The recovery may not need these rows. If it does, their merge fails in the same way.
    const auto saved = salvage_.run(group, deadline);
    if (!saved && saved.error().code != ErrorCode::no_space) return saved.error();
    // A merge that has saved only the store's own rows must not outrank a replica with users' rows.
    const std::vector<kv::KeyRange> all(1);
    missing = saved && has_rows_beyond(all, *saved) ? *saved : all;
  }
  // A mere survey must also work on a damaged state.
  const auto doubts = stored_doubts(group, raft_.core(group), state_);
  if (!doubts && request.epoch != raft::Epoch()) return doubts.error();
  const bool has_doubts = doubts && !doubts->empty() && !is_set_aside;
  Replica replica = describe(group);
  replica.lacks_entries = replica.lacks_entries || has_doubts;
  if (request.examines &&
      (is_set_aside || replica.lacks_entries || !state_.damage().groups().empty())) {
    missing = salvage_.examine(group);
    if (missing) salvage_.add_forecast(replica);
  }
  if (has_doubts) missing = *doubts;
  replica.is_examined = request.examines && missing;
  if (missing) replica.missing = *std::move(missing);
  // The digest covers the entries, and not what an earlier attempt has salvaged.
  if (doubts && may_take(replica, Step::catch_up) && !state_.set_aside_state().is_kept() &&
      !is_set_aside)
    replica.digest = state_.digest(group);
  if (!is_set_aside) return replica;
  replica.has_data = replica.is_damaged = replica.is_set_aside = true;
  if (const auto labels = state_.set_aside_state().labels(); labels && labels->contains(group)) {
    const raft::Configuration& stored = labels->at(group).configuration;
    if (stored.index > replica.configuration.index) replica.configuration = stored;
  }
  return replica;
}

Replica Recovery::describe(GroupId group) const {
  const raft::Raft& core = raft_.core(group);
  const kv::GroupMemory& memory = state_.memory(group);
  // The core knows nothing of a salvaged state.
  const raft::Configuration stored = state_.label(group).configuration;
  const bool is_salvaged = core.needs_snapshot() && stored.index > core.configuration().index;
  const std::set<raft::LogIndex>& damaged = core.log().damaged();
  return {.group = group,
          .term = core.current_term(),
          .last_term = core.last_log_term(),
          .last_index = core.last_log_index(),
          .has_data = !core.needs_snapshot() && core.last_log_index() != raft::LogIndex(),
          .may_stand = core.may_stand(),
          .is_leader = core.role() == raft::Role::leader,
          .configuration = is_salvaged ? stored : core.configuration(),
          .ownership = memory.ownership,
          .locks = memory.locks.locks(),
          .is_damaged = state_.damage().is_corrupt(group),
          .applied = state_.applied_index(group),
          .lacks_entries = state_.applied_index(group) >= core.log_start().index &&
                           core.last_applicable() < core.last_log_index(),
          .log_start = core.log_start(),
          .snapshots_owed = snapshots_owed_by(core),
          .last_command = last_command_of(core, memory),
          .unreadable_entries = static_cast<std::uint64_t>(
              std::distance(damaged.upper_bound(state_.applied_index(group)), damaged.end())),
          .last_unreadable = damaged.empty() ? raft::LogIndex() : *damaged.rbegin(),
          .term_ends = term_ends_of(core.log()),
          .is_frozen = core.is_frozen()};
}

Look Recovery::look_before_step(GroupId group) const {
  return {describe(group), raft_.core(group).leader().has_value()};
}

// It goes by what the state really has, because the core knows nothing of a merge. A state that is
// not on the log's path cannot take its entries, and the merge has listed those rows as lost.
Look Recovery::look_after_step(GroupId group) const {
  Look look = look_before_step(group);
  Replica& own = look.replica;
  const raft::Raft& core = raft_.core(group);
  const bool follows_log = own.applied >= own.log_start.index &&
                           core.log().contains(own.applied, state_.label(group).term);
  own.has_data = own.applied > raft::LogIndex();
  own.lacks_entries = core.is_replaced() && follows_log && own.applied < own.last_index;
  return look;
}

Result<Reply> Recovery::carry_out(const RowsRequest& request, Deadline) {
  const GroupId group = request.group;
  const auto scan = [&](const kv::KeyRange& range, std::size_t limit) {
    auto rows = state_.scan_with_lost(group, range.from, range.to, limit, kv::kMayBeEmpty);
    // Such a request only serves to name what is affected, which must not fail for the damage.
    if (!rows && request.has_unapplied) rows = std::vector<kv::Row>();
    return rows;
  };
  if (!request.has_unapplied || !raft_.has_group(group)) {
    TRY(std::vector<kv::Row> rows, scan(request.range, request.limit));
    return Reply{.rows = std::move(rows), .at = position_of(state_.label(group))};
  }
  // A row goes from the log to a prepared transaction to the state, and is looked for in this
  // order.
  UnappliedRows unapplied(request.range, state_.memory(group).shards);
  const raft::Raft& core = raft_.core(group);
  for (raft::LogIndex index = std::max(state_.applied_index(group), core.log_start().index).next();
       index <= core.last_log_index(); index = index.next()) {
    const raft::Entry& entry = core.log_entry(index);
    if (entry.kind == raft::EntryKind::command) unapplied.add(entry.data);
  }
  const std::size_t locks = state_.memory(group).locks.locks().size();
  TRY(const std::vector<kv::Row> prepared,
      scan({Bytes(kv::kPreparedRows), kv::end_of(kv::kPreparedRows)}, locks + 1));
  for (const kv::Row& row : prepared) unapplied.add(row.value.value);
  TRY(std::vector<kv::Row> applied, scan(request.range, request.limit));
  return Reply{.rows = std::move(unapplied).merged_with(std::move(applied), request.limit)};
}

Result<Reply> Recovery::carry_out(const RefoundRequest& request, Deadline deadline) {
  if (!raft_.has_group(request.group)) {
    return Error{ErrorCode::invalid_argument, "it does not know " + to_string(request.group)};
  }
  // After a restart since the seal, the node has yet to apply its whole log again.
  if (raft_.core(request.group).is_replaced()) TRY(raft_.seal(request.group, deadline));
  TRY(Replica own, report_on(request.group, {.epoch = request.epoch}, deadline));
  own.node = options_.self;
  if (!is_as_planned(own, options_.incarnation, request)) {
    SOMETIMES(env_.marks, "recovery: a replica had changed since its seal");
    return Error{ErrorCode::conflict, "its replica of " + to_string(own.group) + " has changed"};
  }
  Look before{own, raft_.core(request.group).leader().has_value()};
  Reply reply;
  if (may_take(own, Step::merge)) {
    TRY(reply.missing, finish_merge(before, request, deadline));
    before = look_after_step(request.group);
  }
  const kv::Command reset = kv::ResetGroup{request.group, encode(request.shards), request.at};
  raft::Configuration first = request.members;
  if (first.members.empty()) first = first_members(own, {{own.node, options_.incarnation}});
  TRY(raft_.refound(request.group, request.epoch, first.members, {kv::encode_command(reset)},
                    deadline));
  CHECK(raft::epoch_of(raft_.core(request.group).last_log_term()) >= request.epoch);
  // A start would drop a state that still counts as salvaged.
  const bool is_salvaged = state_.set_aside_state().missing(request.group).has_value();
  Look after = look_after_step(request.group);
  after.replica.is_set_aside = is_salvaged;
  CHECK(follows_tables(before, Step::begin, request.epoch, after));
  if (request.digest != 0) SOMETIMES(env_.marks, "recovery: equal replicas began an epoch");
  losses_.watch();
  return reply;
}

// Returns the ranges that are lost.
Result<std::vector<kv::KeyRange>> Recovery::finish_merge(const Look& before,
                                                         const RefoundRequest& request,
                                                         Deadline deadline) {
  CHECK(request.digest == 0);
  if (raft::epoch_of(before.replica.term) > request.epoch) {
    return Error{ErrorCode::conflict, "a later recovery has sealed " + to_string(request.group)};
  }
  const auto finish = [this, before, request](Merge& merge) -> Result<void> {
    TRY(merge.apply_whole_log(request.donors));
    if (request.has_limit && has_rows_beyond(merge.lost(), request.greatest_loss))
      return beyond_plan(request.group, "rows");
    TRY(merge.finish(options_.holds_data, options_.remains_of));
    // No other recovery can merge between the step and this look.
    const auto doubts = state_.scan(request.group, kDoubtsRow, kv::end_of(kDoubtsRow), 1);
    Look after = look_after_step(request.group);
    if (doubts && !doubts->empty()) after.replica.lacks_entries = true;
    CHECK(!merge.is_current() || follows_tables(before, Step::merge, request.epoch, after));
    return {};
  };
  TRY(auto lost, salvage_.run(request.group, finish, deadline));
  state_.set_aside_state().end_salvage(request.group);
  return lost;
}

Result<Reply> Recovery::carry_out(const TailRequest& request, Deadline) {
  static constexpr Knob<std::size_t> kTailBytes{"recovery.participant.tail_bytes", 1 << 20, 1};
  Reply reply;
  if (!raft_.has_group(request.group)) return reply;
  const raft::Raft& core = raft_.core(request.group);
  const raft::Log& log = core.log();
  const auto [index, term] = request.after;
  if (index < log.start().index || index >= log.last_index() || !log.contains(index, term) ||
      log.damaged().upper_bound(index) != log.damaged().end()) {
    return reply;
  }
  const auto entries = log.slice(index.next(), log.last_index(), kTailBytes());
  raft::encode(raft::AppendEntries{core.current_term(), index, term, entries, {}, {}}, reply.chunk);
  return reply;
}

// A replica that cannot catch up is no error: its digest differs, and it will get a snapshot.
Result<Reply> Recovery::carry_out(const CatchUpRequest& request, Deadline deadline) {
  if (!raft_.has_group(request.group)) return Reply();
  const Look before = look_before_step(request.group);
  const raft::Epoch epoch = raft::epoch_of(before.replica.term);
  while (true) {
    TRY(raft_.seal(request.group, deadline));
    CHECK(follows_tables(before, Step::catch_up, epoch, look_after_step(request.group)));
    TRY(const Replica own, report_on(request.group, {}, deadline));
    const TailRequest next{own.group, {own.last_index, own.last_term}};
    TRY(const Reply reply, call(request.source, {next}, deadline));
    const auto message = raft::decode(reply.chunk);
    const auto* const tail = message ? std::get_if<raft::AppendEntries>(&*message) : nullptr;
    // The log, the -wal file and the database each take the bytes.
    const auto free = env_.disk.free_bytes();
    const bool fits = !free || *free > 3 * reply.chunk.size() + options_.disk_reserve_bytes / 4;
    if (tail == nullptr || own.digest == 0 || !fits || !raft_.extend_sealed_log(own.group, *tail))
      return Reply{.report = {.id = options_.self, .replicas = {own}}};
  }
}

Result<Reply> Recovery::carry_out(const EntryRequest& request, Deadline) {
  if (!raft_.has_group(request.group)) return Reply();
  // A damaged state gives no snapshot.
  const bool is_damaged = state_.damage().is_corrupt(request.group);
  const auto applied = is_damaged ? raft::LogIndex() : raft_.last_applied(request.group);
  Reply reply{.answer = raft::EntryRepair::answer(raft_.core(request.group), applied, request.asker,
                                                  request.entry, env_.clock.now())};
  if (reply.answer.kind == raft::EntryAnswer::Kind::has_entry) reply.at = request.entry;
  reply.entry = std::exchange(reply.answer.data, {});
  return reply;
}

Result<Reply> Recovery::carry_out(const ChunkRequest& request, Deadline) {
  TRY(const raft::Message chunk, snapshots_.serve(request));
  Reply reply;
  raft::encode(chunk, reply.chunk);
  return reply;
}

Result<Reply> Recovery::carry_out(const DoubtsRequest& request, Deadline) {
  if (!raft_.has_group(request.group)) return Reply();
  TRY(std::vector<kv::KeyRange> doubted, salvage_.doubted(request.group));
  return Reply{.at = position_of(state_.label(request.group)), .missing = std::move(doubted)};
}

Result<Reply> Recovery::carry_out(const MergeRequest& request, Deadline deadline) {
  if (!raft_.has_group(request.group)) return Reply();
  const auto advance = [request](Merge& merge) {
    return merge.advance(request.last, request.donors);
  };
  TRY(salvage_.run(request.group, advance, deadline));
  return Reply();
}

Result<Reply> Recovery::carry_out(const RestartRequest&, Deadline) {
  if (!state_.damage().groups().empty()) salvage_.restart_soon();
  return Reply();
}

}  // namespace keelson::recovery

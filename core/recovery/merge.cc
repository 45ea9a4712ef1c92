// Tested by tests/core/recovery/merge_test.cc and tests/core/node/damage_merge_test.cc.
#include "core/recovery/merge.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/kv/lost_value.h"
#include "core/raft/quorum.h"
#include "core/recovery/losses.h"
#include "core/runtime/knob.h"
#include "core/state/set_aside_state.h"

namespace keelson::recovery {

namespace {

// True if so many sealed logs end before the entry that no quorum of `members` can have stored it.
// A peer with a new incarnation may have forgotten it.
Result<bool> was_never_committed(const CallPeer& call, const std::vector<NodeId>& peers,
                                 GroupId group, const raft::Configuration& members,
                                 const raft::Entry& entry) {
  std::set<NodeId> may_have_it;
  for (const NodeId id : members.nodes()) may_have_it.insert(id);
  for (const NodeId peer : peers) {
    TRY(const Reply reply, call(peer, {ReportRequest{}}));
    const raft::Member* const member = members.find(peer);
    if (member == nullptr || member->incarnation != reply.report.incarnation) continue;
    for (const Replica& log : reply.report.replicas) {
      if (log.group == group && raft::epoch_of(log.term) > raft::epoch_of(entry.term) &&
          std::pair(log.last_term, log.last_index) < std::pair(entry.term, entry.index)) {
        may_have_it.erase(peer);
      }
    }
  }
  return !members.members.empty() && !raft::is_quorum(members, may_have_it);
}

// True if the state of a peer includes the entry that this log has at `index`. If that state is
// beyond the end of this log, the start of the peer's log may show it.
Result<bool> is_in_state_of_peer(const CallPeer& call, const std::vector<NodeId>& peers,
                                 GroupId group, const raft::Log& log, raft::LogIndex index) {
  const auto includes_entry = [&](const raft::LogStart& end) {
    return end.index >= std::max(index, log.start().index) && log.contains(end.index, end.term);
  };
  for (const NodeId peer : peers) {
    TRY(const Reply state, call(peer, {DoubtsRequest{group}}));
    if (includes_entry(state.at)) return true;
    if (state.at.index < index) continue;
    TRY(const Reply reply, call(peer, {ReportRequest{}}));
    for (const Replica& replica : reply.report.replicas) {
      if (replica.group == group && includes_entry(replica.log_start)) return true;
    }
  }
  return false;
}

// The log may still name the keys of a transaction whose row is in doubt.
void note_doubtful_transactions(Doubts& doubts, const raft::Raft& core) {
  if (!doubts.intersects({Bytes(kv::kPreparedRows), kv::end_of(kv::kPreparedRows)})) return;
  for (auto index = core.last_log_index(); index > core.log_start().index;
       index = index.previous()) {
    if (core.log_entry(index).kind != raft::EntryKind::command) continue;
    const auto stamped = kv::decode_command(core.log_entry(index).data);
    const auto* const prepare = stamped ? std::get_if<kv::Prepare>(&stamped->command) : nullptr;
    if (prepare != nullptr &&
        doubts.intersects(range_of_key(Bytes(kv::kPreparedRows) + prepare->transaction)))
      doubts.note_prepared(*prepare, kv::Timestamp());
  }
}

// Adds the keys that the entries after `after` may have written, up to the entry `last`.
std::vector<kv::KeyRange> with_writes_between(Doubts keys, const raft::Raft& core,
                                              raft::LogIndex after, raft::LogIndex last) {
  if (after < last) note_doubtful_transactions(keys, core);
  for (auto index = after.next(); index <= last; index = index.next()) {
    if (index <= core.log_start().index || index > core.last_log_index())
      return std::vector<kv::KeyRange>(1);
    const raft::Entry& entry = core.log_entry(index);
    if (entry.kind != raft::EntryKind::command) continue;
    const auto stamped = kv::decode_command(entry.data);
    if (!stamped) return std::vector<kv::KeyRange>(1);
    keys.add_writes_of(stamped->command);
  }
  return keys.has_unknown_writes() ? std::vector<kv::KeyRange>(1) : keys.ranges();
}

// Decodes the row kDoubtsRow of a state that has applied the log up to `applied`.
std::vector<kv::KeyRange> doubts_in(BytesView row, const raft::Raft& core,
                                    const raft::LogStart& applied) {
  raft::LogIndex index;
  if (!take_packed(row, index)) return std::vector<kv::KeyRange>(1);
  // A founder of an earlier release may have copied the row from a donor.
  if (index < raft::first_index_of(raft::epoch_of(applied.term))) return {};
  std::vector<kv::KeyRange> stored = Gaps::of({Bytes(row)}).ranges;
  if (stored == std::vector<kv::KeyRange>(1)) return stored;
  return with_writes_between(Doubts(stored), core, index, applied.index);
}

}  // namespace

Result<raft::Entry> fetch_entry(const CallPeer& call, const std::vector<NodeId>& peers,
                                GroupId group, const raft::LogStart& entry) {
  Error failure{ErrorCode::not_found, "no peer has the entry"};
  for (const NodeId peer : peers) {
    auto reply = call(peer, {EntryRequest{group, entry}});
    if (!reply) failure = reply.error();
    if (!reply || reply->at != entry) continue;
    return raft::Entry{entry.term, entry.index, raft::EntryKind::command, std::move(reply->entry)};
  }
  return failure;
}

Result<std::vector<kv::KeyRange>> stored_doubts(GroupId group, const raft::Raft& core,
                                                kv::StateStore& state) {
  const raft::LogIndex applied = state.applied_index(group);
  if (!core.is_replaced() || applied == raft::LogIndex()) return std::vector<kv::KeyRange>();
  // The state from which these rows were salvaged may have made room for a snapshot since.
  if (!state.set_aside_state().is_kept()) {
    TRY(const auto marks, state.scan(group, kv::kMissingRangesRow, kDoubtsRow, 1));
    if (!marks.empty()) return std::vector<kv::KeyRange>(1);
  }
  TRY(const std::vector<kv::Row> rows, state.scan(group, kDoubtsRow, kv::end_of(kDoubtsRow), 1));
  if (rows.empty()) return std::vector<kv::KeyRange>();
  return doubts_in(rows.front().value.value, core, {applied, state.label(group).term});
}

Result<std::vector<kv::KeyRange>> set_aside_doubts(GroupId group, const raft::Raft& core,
                                                   kv::StateStore& state) {
  if (!core.is_replaced()) return std::vector<kv::KeyRange>();
  TRY(const std::optional<Bytes> row, state.set_aside_state().find_row(group, kDoubtsRow));
  if (!row) return std::vector<kv::KeyRange>();
  TRY(auto labels, state.set_aside_state().labels());
  return doubts_in(*row, core, {labels[group].index, labels[group].term});
}

Merge::Merge(GroupId group, const raft::Raft& core, kv::StateStore& state,
             const std::vector<kv::KeyRange>& missing, CallPeer call, EventLog& log)
    : group_(group),
      core_(core),
      state_(state),
      call_(std::move(call)),
      log_(log),
      at_{state.label(group).index, state.label(group).term},
      doubts_(missing) {}

bool Merge::follows_log() const {
  return at_.index >= core_.log_start().index && core_.log().contains(at_.index, at_.term);
}

std::vector<kv::KeyRange> Merge::doubted() const {
  if (lacks_entry_ || doubts_.has_unknown_writes()) return std::vector<kv::KeyRange>(1);
  return doubts_.ranges();
}

std::vector<kv::KeyRange> Merge::lost() const {
  // The entries in between may have changed any key.
  return at_.index < core_.log_start().index ? std::vector<kv::KeyRange>(1) : doubted();
}

Result<void> Merge::advance(raft::LogIndex last, const std::vector<NodeId>& donors) {
  TRY(replay(last, donors));
  // A peer that has cut a damaged entry can take this replica's rows only once it is as far.
  while (follows_log() && at_.index < std::min(last, core_.last_log_index())) {
    const raft::LogIndex next = at_.index.next();
    TRY(const bool is_saved, is_in_state_of_peer(call_, donors, group_, core_.log(), next));
    if (!is_saved || !follows_log() || next > core_.last_log_index()) break;
    if (!core_.log().has_intact(next)) TRY(pass_over_damaged_entry());
    TRY(replay(last, donors));
  }
  for (const NodeId donor : donors) TRY(take_rows(donor));
  return store_doubts(doubted());
}

// A salvaged state needs no such row, because a start drops it.
Result<void> Merge::store_doubts(const std::vector<kv::KeyRange>& ranges) {
  if (at_.index == raft::LogIndex()) return {};
  const Bytes key(kDoubtsRow);
  std::vector<kv::Row> rows;
  if (!ranges.empty() && !state_.set_aside_state().missing(group_))
    rows.push_back({key, {packed(at_.index) + Gaps{ranges}.to_row().value.value}});
  return state_.set_aside_state().replace_rows(group_, at_.index, range_of_key(key), rows);
}

Result<void> Merge::apply_whole_log(const std::vector<NodeId>& donors) {
  TRY(advance(at_.index, donors));
  TRY(advance(core_.last_log_index(), donors));
  while (follows_log() && at_.index < core_.last_log_index()) {
    const raft::LogIndex index = at_.index.next();
    const raft::Entry blank{core_.log().term_at(index), index, raft::EntryKind::no_op, {}};
    raft::Configuration members = state_.label(group_).configuration;
    if (members.members.empty()) members = core_.configuration();
    TRY(const bool lacked_quorum, was_never_committed(call_, donors, group_, members, blank));
    if (!is_current() || !follows_log()) {
      return Error{ErrorCode::conflict, "another recovery has replaced " + to_string(group_)};
    }
    // The members of a later entry may have committed it.
    const bool is_void = lacked_quorum && core_.configuration().index < index;
    TRY(is_void ? apply(blank) : pass_over_damaged_entry());
    TRY(advance(core_.last_log_index(), donors));
  }
  return {};
}

Result<void> Merge::finish(const std::function<bool(BytesView key)>& holds_data,
                           const RemainsOf& remains_of) {
  CHECK(!follows_log() || at_.index >= core_.last_log_index());
  const kv::VersionedValue undecided{
      packed(kv::LostValue{1, kv::kChecksumOfUndecided}),
      std::max<std::uint64_t>(1, state_.memory(group_).clock.last.value)};
  Doubts gaps(lost());
  const Doubts left(doubts_.ranges());  // Donors may have narrowed a range to one key.
  for (const Bytes& key : left.keys()) {
    if (!kv::is_user_key(key)) continue;
    std::vector<kv::Row> rows{{key, undecided, /*is_lost=*/true}};
    if (holds_data && holds_data(key)) {
      gaps.remove(range_of_key(key));
    } else {
      TRY(rows, find_remains(key, remains_of));
    }
    // No reader may get the old bytes of a row in doubt.
    CHECK((!rows.empty() && rows.front().is_lost) != gaps.intersects(range_of_key(key)));
    TRY(state_.set_aside_state().replace_rows(group_, at_.index, range_of_key(key), rows));
  }
  is_finished_ = true;
  TRY(store_gaps(std::move(gaps), undecided.version));
  return store_doubts({});
}

// A value of which no node has a good copy now leaves nothing.
Result<std::vector<kv::Row>> Merge::find_remains(const Bytes& key, const RemainsOf& remains_of) {
  const auto old = state_.scan(group_, key, key + '\0', 1, kv::kMayBeEmpty);
  if (!old && old.error().code != kv::kValueIsLost && old.error().code != ErrorCode::unavailable) {
    return old.error();
  }
  std::vector<kv::Row> rows;
  if (!old || old->empty() || !remains_of) return rows;
  if (auto remains = remains_of(key, old->front().value.value)) {
    rows.push_back({key, {*std::move(remains), old->front().value.version}});
  }
  return rows;
}

// The gaps of an earlier recovery may not be accepted yet.
Result<void> Merge::store_gaps(Doubts gaps, std::uint64_t version) {
  const kv::KeyRange place = range_of_key(Bytes(kv::kGapsRow));
  // If their list is lost, they may be anywhere.
  if (gaps.intersects(place) && raft::epoch_of(at_.term) != raft::Epoch()) gaps.add({});
  gaps.remove({{}, kv::first_user_key({})});
  if (gaps.is_empty() || at_.index == raft::LogIndex()) return {};
  TRY(const std::vector<kv::Row> earlier, state_.scan(group_, place.from, place.to, 1));
  for (const kv::Row& row : earlier) {
    for (const kv::KeyRange& gap : Gaps::of(row.value).ranges) gaps.add(gap);
  }
  return state_.set_aside_state().replace_rows(group_, at_.index, place,
                                               {Gaps{gaps.ranges(), version}.to_row()});
}

// --- the log ---

Result<void> Merge::replay(raft::LogIndex last, const std::vector<NodeId>& donors) {
  TRY(const std::vector<kv::Row> prepared,
      state_.scan(group_, kv::kPreparedRows, kv::end_of(kv::kPreparedRows), SIZE_MAX,
                  kv::kMayBeEmpty));
  doubts_.note_all_prepared(prepared);
  while (follows_log() && at_.index < std::min(last, core_.last_log_index())) {
    Result<raft::Entry> entry = core_.log_entry(at_.index.next());
    if (!core_.log().has_intact(entry->index)) {
      entry = fetch_entry(call_, donors, group_, {entry->index, entry->term});
    }
    if (!entry) return entry.error().code == ErrorCode::not_found ? Result<void>() : entry.error();
    TRY(apply(*entry));
  }
  return {};
}

Result<void> Merge::apply(const raft::Entry& entry) {
  // A leader of the new epoch may replace the state at any moment.
  if (!is_current() || core_.leader()) {
    return Error{ErrorCode::conflict, "another recovery has replaced " + to_string(group_)};
  }
  CHECK(entry.index == at_.index.next());
  TRY(const std::vector<Bytes> results,
      state_.set_aside_state().note_write(state_.apply({{group_, entry}})));
  at_ = {entry.index, entry.term};
  // Even without doubts it must note each Prepare, since the entry that ends it may be damaged.
  if (entry.kind != raft::EntryKind::command) return {};
  if (const auto stamped = kv::decode_command(entry.data)) doubts_.follow(*stamped, results.at(0));
  return {};
}

// Its data is a summary, which names its keys (core/kv/command_summary.h).
Result<void> Merge::pass_over_damaged_entry() {
  raft::Entry entry = core_.log_entry(at_.index.next());
  CHECK(!core_.log().has_intact(entry.index));
  const auto stamped = kv::decode_command(std::exchange(entry.data, {}));
  entry.kind = raft::EntryKind::no_op;
  // After a restart, the row tells from which entry on the writes are in doubt. So it must exist.
  const std::vector<kv::KeyRange> so_far = doubted();
  TRY(store_doubts(so_far.empty() ? std::vector{range_of_key(Bytes(kDoubtsRow))} : so_far));
  TRY(apply(entry));
  lacks_entry_ = lacks_entry_ || !stamped;
  if (stamped) doubts_.add_writes_of(stamped->command);
  return {};
}

// --- the rows ---

Result<void> Merge::take(const kv::KeyRange& range, const std::vector<kv::Row>& rows) {
  for (const kv::Row& row : rows) TRY(remove_rivals_of(row));
  TRY(state_.set_aside_state().replace_rows(group_, at_.index, range, rows));
  doubts_.remove(range);
  return {};
}

// A replica that lacks a lock may prepare a transaction that the healthy ones have refused.
Result<void> Merge::remove_rivals_of(const kv::Row& row) {
  if (!row.key.starts_with(kv::kPreparedRows)) return {};
  TRY(const kv::StampedCommand stamped, kv::decode_command(row.value.value));
  const auto* const open = std::get_if<kv::Prepare>(&stamped.command);
  if (open == nullptr) return Error{ErrorCode::corrupt, "a prepared transaction's row"};
  while (const kv::Lock* const rival = state_.memory(group_).locks.conflict_with(
             open->conditions, open->mutations, open->transaction)) {
    TRY(take(range_of_key(Bytes(kv::kPreparedRows) + rival->transaction), {}));
  }
  return {};
}

Result<void> Merge::take_logged_rows(const kv::UnsureRows& unsure) {
  CHECK(!lacks_entry_ && !is_finished_);
  std::set<Bytes> wanted = doubts_.keys();
  for (const auto& [key, version] : unsure.versions) wanted.insert(key);
  if (wanted.empty() || !follows_log()) return {};
  LoggedRows logged(wanted, unsure);
  TRY(read_log(logged, unsure.plain_after));
  for (const Bytes& key : wanted) {
    if (const std::vector<kv::Row>* const row = logged.newest(key)) {
      TRY(take(range_of_key(key), *row));
    } else if (!logged.is_untouched(key)) {
      if (kv::is_user_key(key)) TRY(take(range_of_key(key), {}));
      doubts_.add(range_of_key(key));
    }
  }
  return {};
}

Result<void> Merge::read_log(LoggedRows& logged, raft::LogIndex plain_after) {
  std::map<Bytes, std::optional<kv::BatchOutcome>> decided;  // By token.
  kv::Timestamp latest;
  for (auto index = core_.log_start().index.next(); index <= at_.index; index = index.next()) {
    if (!follows_log() || index <= core_.log_start().index) {
      return Error{ErrorCode::conflict, "the log of " + to_string(group_) + " has changed"};
    }
    if (core_.log_entry(index).kind != raft::EntryKind::command) continue;
    const auto stamped = kv::decode_command(core_.log_entry(index).data);
    if (!stamped || !core_.log().has_intact(index)) {
      logged.add_damaged(stamped);
      continue;
    }
    // Every replica has refused a command whose stamp is not the latest.
    if (stamped->stamp.at <= latest) continue;
    latest = std::max(latest, stamped->stamp.at);
    doubts_.note_applied(stamped->command);
    std::optional<kv::BatchOutcome> outcome;
    if (const auto* const batch = std::get_if<kv::Batch>(&stamped->command)) {
      if (!logged.wants(*batch)) continue;
      TRY(outcome, state_.set_aside_state().outcome_of(group_, batch->token));
      const bool is_first = batch->token.empty() || !decided.contains(batch->token);
      if (!is_first) outcome = decided[batch->token];
      if (!outcome && is_first && index > plain_after) {
        outcome = decide_again(*batch, stamped->stamp.at, logged);
      }
      decided[batch->token] = outcome;
    }
    logged.add(*stamped, outcome);
  }
  return {};
}

// Checks the conditions of a batch whose token is lost. Returns nothing if a row is not known.
std::optional<kv::BatchOutcome> Merge::decide_again(const kv::Batch& batch, kv::Timestamp at,
                                                    const LoggedRows& logged) {
  using Kind = kv::Condition::Kind;
  const kv::GroupMemory& memory = state_.memory(group_);
  const kv::KeyRange rules{Bytes(kv::kOwnershipRow), kv::end_of(kv::kPreparedRows)};
  if (doubts_.intersects(rules) || logged.wants(rules) || !memory.locks.is_empty() ||
      !memory.ownership.serves(batch.conditions, batch.mutations)) {
    return std::nullopt;
  }
  for (const kv::Condition& condition : batch.conditions) {
    const kv::KeyRange row = range_of_key(condition.key);
    std::optional<std::uint64_t> version = logged.version_before(row.from, at);
    if (!logged.wants(row) && !doubts_.intersects(row)) {
      const auto found = state_.scan(group_, row.from, row.to, 1, kv::kMayBeEmpty);
      if (found) version = found->empty() ? 0 : found->front().value.version;
    }
    if (!version || condition.kind == Kind::range_is) return std::nullopt;
    const bool exists = *version > 0;
    if (exists == (condition.kind == Kind::absent) ||
        (condition.kind == Kind::version_is && *version != condition.version)) {
      return kv::BatchOutcome();
    }
  }
  return kv::BatchOutcome{.applied = true, .version = at.value};
}

Result<void> Merge::take_rows(NodeId donor) {
  if (doubts_.is_empty()) return {};
  TRY(const Reply theirs, call_(donor, {DoubtsRequest{group_}}));
  const raft::LogStart& other = theirs.at;
  const bool is_in_log =
      other.index >= core_.log_start().index && core_.log().contains(other.index, other.term);
  const bool has_same_history = other.term == at_.term || (is_in_log && follows_log());
  if (other.index == raft::LogIndex()) return refuse(donor, "it has no state");
  const auto refuse_state = [&](const std::string& why) {
    return refuse(donor, fmt::format("its state ends at entry {} of term {}, {}", other.index.value,
                                     other.term.value, why));
  };
  if (!has_same_history) return refuse_state("which this node's log does not have");
  const std::vector<kv::KeyRange> doubted_before = doubts_.ranges();
  Doubts wanted(doubted_before);
  for (const kv::KeyRange& range : theirs.missing) wanted.remove(range);
  if (wanted.is_empty()) return refuse(donor, "it lacks the same rows");
  TRY(const std::vector<kv::KeyRange> outdated, outdated_at(donor, theirs));
  for (const kv::KeyRange& range : outdated) wanted.remove(range);
  for (const kv::KeyRange& range : wanted.ranges()) TRY(take_range(donor, other, range));
  if (doubts_.ranges() != doubted_before) return {};
  return refuse_state("and nothing shows that its rows are those of this node's entry " +
                      std::to_string(at_.index.value));
}

// A refusal is no error, and a later stop of the merge may yet take the donor's rows.
Result<void> Merge::refuse(NodeId donor, const std::string& reason) {
  if (std::exchange(refusals_[donor], reason) == reason) return {};
  log_.event("recovery", fmt::format("{}: takes no rows from {} for now: {}", to_string(group_),
                                     to_string(donor), reason));
  return {};
}

// Returns the keys for which the donor may have an old value. The end of a transaction names no
// keys, so they come from the transactions that the donor has open.
Result<std::vector<kv::KeyRange>> Merge::outdated_at(NodeId donor, const Reply& its_doubts) {
  if (its_doubts.at.index >= at_.index) return std::vector<kv::KeyRange>();
  Doubts written(its_doubts.missing);
  std::vector<kv::Row> prepared;
  const auto keep = [&](const kv::KeyRange&, const std::vector<kv::Row>& rows) {
    prepared.insert(prepared.end(), rows.begin(), rows.end());
    return Result<void>();
  };
  TRY(read_rows(donor, its_doubts.at, {Bytes(kv::kPreparedRows), kv::end_of(kv::kPreparedRows)},
                keep));
  written.note_all_prepared(prepared);
  if (!follows_log()) return std::vector<kv::KeyRange>(1);
  return with_writes_between(std::move(written), core_, its_doubts.at.index, at_.index);
}

Result<void> Merge::take_range(NodeId donor, const raft::LogStart& its_state,
                               const kv::KeyRange& range) {
  // A donor that is ahead tells only of the rows that have not changed since. A transaction may
  // write a row later than its version says, and this replica may have lost its lock.
  const auto is_unchanged = [this](const kv::Row& row) {
    const kv::GroupMemory& memory = state_.memory(group_);
    if (kv::is_user_key(row.key) && doubts_.depends_on_doubt({}, {{row.key, {}}})) return false;
    return kv::Timestamp(row.value.version) <= memory.clock.last &&
           memory.locks.writer_of(row.key, kv::Timestamp(UINT64_MAX)) == nullptr;
  };
  const auto take_part = [&](const kv::KeyRange& part,
                             const std::vector<kv::Row>& rows) -> Result<void> {
    if (its_state.index <= at_.index) return take(part, rows);
    for (const kv::Row& row : rows) {
      if (is_unchanged(row)) TRY(take(range_of_key(row.key), {row}));
    }
    return {};
  };
  return read_rows(donor, its_state, range, take_part);
}

Result<void> Merge::read_rows(NodeId donor, const raft::LogStart& its_state, kv::KeyRange range,
                              const VisitRows& visit) {
  // Each may have 1 MiB.
  static constexpr Knob<std::size_t> kRowsAtOnce{"recovery.merge.rows_at_once", 8, 1};
  while (true) {
    TRY(const Reply reply, call_(donor, {RowsRequest{group_, range, kRowsAtOnce()}}));
    if (reply.at != its_state) {
      return Error{ErrorCode::unavailable, to_string(donor) + " takes part in another recovery"};
    }
    const Bytes end = reply.rows.size() < kRowsAtOnce() ? range.to : reply.rows.back().key + '\0';
    TRY(visit({range.from, end}, reply.rows));
    if (end == range.to) return {};
    range.from = end;
  }
}

}  // namespace keelson::recovery

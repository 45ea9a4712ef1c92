// Tested by tests/core/recovery/doubts_test.cc.
#include "core/recovery/doubts.h"

#include <algorithm>

#include "core/kv/rows.h"
#include "core/state/set_aside_state.h"

namespace keelson::recovery {

namespace {

kv::KeyRange row_under(BytesView prefix, const Bytes& rest = {}) {
  return range_of_key(Bytes(prefix) + rest);
}

}  // namespace

const Bytes* ended_by(const kv::Command& command) {
  if (const auto* const decide = std::get_if<kv::Decide>(&command)) return &decide->transaction;
  if (const auto* const finish = std::get_if<kv::Finish>(&command)) return &finish->transaction;
  return nullptr;
}

const Bytes* surely_ended_by(const kv::Command& command) {
  const auto* const decide = std::get_if<kv::Decide>(&command);
  const bool may_wait = decide != nullptr && decide->kind == kv::Decide::Kind::abort_if_expired;
  return may_wait ? nullptr : ended_by(command);
}

Doubts::Doubts(const std::vector<kv::KeyRange>& missing) {
  for (const kv::KeyRange& range : missing) add(range);
  remove(row_under(kv::kClockRow));
  remove(row_under(kv::kMissingRangesRow));
  remove(row_under(kDoubtsRow));
  remove({Bytes(kv::kHistoryRows), kv::end_of(kv::kHistoryRows)});
}

bool Doubts::intersects(const kv::KeyRange& range) const {
  auto last = range.to.empty() ? ranges_.end() : ranges_.lower_bound(range.to);
  if (last == ranges_.begin()) return false;
  --last;
  return range.intersects({last->first, last->second});
}

std::vector<kv::KeyRange> Doubts::ranges() const {
  std::vector<kv::KeyRange> all;
  for (const auto& [from, to] : ranges_) all.push_back({from, to});
  return all;
}

void Doubts::add(const kv::KeyRange& range) {
  if (!range.contains(range.from)) return;
  remove(range);
  ranges_[range.from] = range.to;
  if (range == range_of_key(range.from)) keys_.insert(range.from);
}

void Doubts::remove(const kv::KeyRange& range) {
  const bool has_end = !range.to.empty();
  keys_.erase(keys_.lower_bound(range.from), has_end ? keys_.lower_bound(range.to) : keys_.end());
  while (intersects(range)) {
    const auto last = std::prev(has_end ? ranges_.lower_bound(range.to) : ranges_.end());
    const kv::KeyRange cut{last->first, last->second};
    ranges_.erase(last);
    if (cut.from < range.from) ranges_[cut.from] = range.from;
    if (has_end && cut.contains(range.to)) ranges_[range.to] = cut.to;
  }
}

void Doubts::note_all_prepared(const std::vector<kv::Row>& rows) {
  for (const kv::Row& row : rows) {
    const auto stamped = kv::decode_command(row.is_lost ? BytesView() : row.value.value);
    if (const auto* const prepare =
            stamped ? std::get_if<kv::Prepare>(&stamped->command) : nullptr) {
      note_prepared(*prepare, kv::Timestamp(row.value.version));
    } else {
      add(range_of_key(row.key));
    }
  }
  knows_all_prepared_ = true;
}

void Doubts::note_prepared(const kv::Prepare& prepare, kv::Timestamp at) {
  Transaction& known = transactions_[prepare.transaction] = {{}, at};
  for (const kv::Mutation& mutation : prepare.mutations) known.keys.push_back(mutation.key);
  (locks_[prepare.transaction] = {}).add(prepare, at);
}

void Doubts::note_applied(const kv::Command& command) {
  if (const auto* const prepare = std::get_if<kv::Prepare>(&command))
    note_prepared(*prepare, kv::Timestamp());
  if (const Bytes* const id = surely_ended_by(command)) locks_.erase(*id);
}

bool Doubts::depends_on_doubt(const std::vector<kv::Condition>& conditions,
                              const std::vector<kv::Mutation>& mutations) const {
  for (const kv::Condition& one : conditions) {
    const bool is_range = one.kind == kv::Condition::Kind::range_is;
    if (intersects(is_range ? kv::KeyRange{one.key, one.end} : range_of_key(one.key))) return true;
  }
  const kv::KeyRange prepared{Bytes(kv::kPreparedRows), kv::end_of(kv::kPreparedRows)};
  if (!intersects(prepared)) return false;
  // A transaction of which only the name is left may lock any key.
  const auto is_unknown = [this](const Bytes& row) {
    return !transactions_.contains(row.substr(kv::kPreparedRows.size()));
  };
  if (std::any_of(keys_.lower_bound(prepared.from), keys_.lower_bound(prepared.to), is_unknown))
    return true;
  return std::ranges::any_of(locks_, [&](const auto& held) {
    return held.second.conflict_with(conditions, mutations) != nullptr &&
           intersects(row_under(kv::kPreparedRows, held.first));
  });
}

bool Doubts::is_doubtful(const Bytes& transaction) const {
  return intersects(row_under(kv::kPreparedRows, transaction)) ||
         intersects(row_under(kv::kRecordRows, transaction));
}

void Doubts::follow(const kv::StampedCommand& stamped, BytesView result) {
  const kv::Command& command = stamped.command;
  if (const auto* const batch = std::get_if<kv::Batch>(&command)) {
    if (tokens_.contains(batch->token) || depends_on_doubt(batch->conditions, batch->mutations))
      return add_writes_of(command);
    if (result.empty()) return;
    // A repeated batch gets the version of its first time, and writes nothing.
    const kv::BatchResult done = kv::decode_batch_result(result);
    if (!done.outcome || done.outcome->version != stamped.stamp.at.value) return;
    for (const kv::Mutation& mutation : batch->mutations) remove(range_of_key(mutation.key));
  } else if (const auto* const prepare = std::get_if<kv::Prepare>(&command)) {
    if (is_doubtful(prepare->transaction) ||
        depends_on_doubt(prepare->conditions, prepare->mutations))
      return add_writes_of(command);
    if (result.empty()) return note_applied(command);
    const auto done = kv::decode_command_result(result);
    if (done->status == kv::CommandResult::Status::done) note_prepared(*prepare, done->at);
  } else if (const Bytes* const id = ended_by(command)) {
    follow_end(stamped, *id, result);
  } else if (const auto* const forget = std::get_if<kv::Forget>(&command)) {
    remove(row_under(kv::kRecordRows, forget->transaction));
  } else if (const auto* const copy = std::get_if<kv::CopyRows>(&command)) {
    if (intersects(row_under(kv::kOwnershipRow))) add_writes_of(*copy);
  }
}

void Doubts::follow_end(const kv::StampedCommand& stamped, const Bytes& id, BytesView result) {
  const auto* const finish = std::get_if<kv::Finish>(&stamped.command);
  // A Decide that finds a record does nothing, but an open transaction has none.
  const bool is_open = locks_.contains(id) && !result.empty();
  const bool may_differ =
      finish == nullptr && !is_open && intersects(row_under(kv::kRecordRows, id));
  if (may_differ || intersects(row_under(kv::kPreparedRows, id))) {
    add_writes_of(stamped.command);
    if (surely_ended_by(stamped.command) == nullptr) return;
    locks_.erase(id);
    // A late copy of this command writes nothing, so it must not end the doubts of later entries.
    if (transactions_.contains(id)) transactions_.at(id).prepared_at = kv::Timestamp();
    return remove(row_under(kv::kPreparedRows, id));
  }
  if (result.empty()) return note_applied(stamped.command);
  using Status = kv::CommandResult::Status;
  const auto done = kv::decode_command_result(result);
  if (done->status != Status::done && done->status != Status::aborted) return;
  locks_.erase(id);
  const auto known = transactions_.extract(id);
  if (!known || known.mapped().prepared_at == kv::Timestamp()) return;
  const bool has_committed = finish != nullptr ? known.mapped().prepared_at < finish->committed_at
                                               : done->at == stamped.stamp.at;
  if (!has_committed) return;
  for (const Bytes& key : known.mapped().keys) remove(range_of_key(key));
}

void Doubts::add_writes_of(const kv::Command& command) {
  if (const Bytes* const id = ended_by(command)) {
    const kv::KeyRange row = row_under(kv::kPreparedRows, *id);
    if (const auto known = transactions_.find(*id); known != transactions_.end()) {
      for (const Bytes& key : known->second.keys) add(range_of_key(key));
      add(row);
    } else if (!knows_all_prepared_ || intersects(row)) {
      has_unknown_writes_ = true;
      add(row);
    }
    if (std::holds_alternative<kv::Decide>(command)) add(row_under(kv::kRecordRows, *id));
    return;
  }
  const auto add_writes = [this]<typename Command>(const Command& one) {
    if constexpr (requires { one.mutations; }) {
      for (const kv::Mutation& mutation : one.mutations) add(range_of_key(mutation.key));
    }
    if constexpr (requires { one.token; }) {
      if (!one.token.empty()) tokens_.insert(one.token);
    }
    if constexpr (requires { one.rows; }) {
      for (const kv::Row& row : one.rows) add(range_of_key(row.key));
    }
    if constexpr (requires { one.move; }) add(row_under(kv::kOwnershipRow));
    if constexpr (std::is_same_v<Command, kv::ChangeShards>) add(row_under(kv::kShardMapRow));
    if constexpr (std::is_same_v<Command, kv::Forget>)
      add(row_under(kv::kRecordRows, one.transaction));
    if constexpr (std::is_same_v<Command, kv::Prepare>) {
      note_prepared(one, kv::Timestamp());
      add(row_under(kv::kPreparedRows, one.transaction));
    }
  };
  std::visit(add_writes, command);
}

}  // namespace keelson::recovery

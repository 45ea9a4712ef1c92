// Tested by tests/core/node/damage_merge_test.cc and damage_table_test.cc.
#include "core/recovery/logged_rows.h"

#include <algorithm>

namespace keelson::recovery {

namespace {

// A page that has one of the `removed` rows of transactions may be too old. Only those that are
// `gone` are sure to be absent, because a late copy of a command makes its row anew.
void note_removals(const kv::Command& command, std::set<Bytes>& removed, std::set<Bytes>& gone) {
  const Bytes prepared(kv::kPreparedRows);
  const Bytes record(kv::kRecordRows);
  if (const Bytes* const id = ended_by(command)) removed.insert(prepared + *id);
  if (const Bytes* const id = surely_ended_by(command)) gone.insert(prepared + *id);
  if (const auto* const prepare = std::get_if<kv::Prepare>(&command)) {
    gone.erase(prepared + prepare->transaction);
  } else if (const auto* const decide = std::get_if<kv::Decide>(&command)) {
    gone.erase(record + decide->transaction);
  } else if (const auto* const forget = std::get_if<kv::Forget>(&command)) {
    removed.insert(record + forget->transaction);
    gone.insert(record + forget->transaction);
  }
}

}  // namespace

std::optional<kv::UnsureRows> rows_written(const raft::Log& log, raft::LogIndex oldest,
                                           const raft::LogStart& newest) {
  kv::UnsureRows rows;
  if (oldest == newest.index) return rows;
  if (oldest < log.start().index || !log.contains(newest.index, newest.term)) return std::nullopt;
  Doubts written;
  std::set<Bytes> gone;
  rows.plain_after = oldest;
  for (auto index = log.start().index.next(); index <= newest.index; index = index.next()) {
    if (log.at(index).kind != raft::EntryKind::command) continue;
    const auto stamped = kv::decode_command(log.at(index).data);
    const auto* const prepare = stamped ? std::get_if<kv::Prepare>(&stamped->command) : nullptr;
    if (prepare != nullptr) written.note_prepared(*prepare, kv::Timestamp());
    if (index <= oldest) continue;
    if (!stamped) return std::nullopt;
    written.add_writes_of(stamped->command);
    const auto is_plain = [](const auto& one) {
      return !requires {
        one.transaction;
      }
      &&!requires {
        one.move;
      };
    };
    if (!std::visit(is_plain, stamped->command)) rows.plain_after = index;
    note_removals(stamped->command, rows.removed, gone);
  }
  if (written.has_unknown_writes()) return std::nullopt;
  for (const Bytes& key : written.keys()) {
    if (!gone.contains(key)) rows.versions[key] = 0;
  }
  return rows;
}

bool LoggedRows::wants(const kv::Batch& batch) const {
  return std::ranges::any_of(batch.mutations,
                             [this](const kv::Mutation& one) { return wanted_.contains(one.key); });
}

// A row that is older than the batch, and that no write has touched, was there at that time.
std::optional<std::uint64_t> LoggedRows::version_before(const Bytes& key, kv::Timestamp at) const {
  if (const auto* const row = newest(key)) return row->empty() ? 0 : row->front().value.version;
  const auto found = found_.versions.find(key);
  const bool is_older =
      found != found_.versions.end() && found->second > 0 && found->second < at.value;
  return is_older && is_untouched(key) ? std::optional(found->second) : std::nullopt;
}

void LoggedRows::add(const kv::StampedCommand& stamped,
                     const std::optional<kv::BatchOutcome>& outcome) {
  const kv::Command& command = stamped.command;
  const kv::Timestamp at = stamped.stamp.at;
  if (const auto* const batch = std::get_if<kv::Batch>(&command)) {
    // A repeated batch has the version of its first time.
    if (outcome && outcome->version != at.value) return;
    if (outcome || is_on_a_page(batch->mutations, at)) return write(batch->mutations, at);
  } else if (const auto* const prepare = std::get_if<kv::Prepare>(&command)) {
    prepared_.try_emplace(prepare->transaction, prepare->mutations);
    return unsure_.note_prepared(*prepare, kv::Timestamp());
  } else if (const auto* const finish = std::get_if<kv::Finish>(&command)) {
    const kv::Timestamp version = finish->committed_at;
    if (version == kv::Timestamp() || end_transaction(finish->transaction, version)) return;
  } else if (const auto* const decide = std::get_if<kv::Decide>(&command)) {
    if (decide->kind != kv::Decide::Kind::commit || end_transaction(decide->transaction, at))
      return;
  }
  doubt(&command);
}

void LoggedRows::add_damaged(const Result<kv::StampedCommand>& summary) {
  doubt(summary ? &summary->command : nullptr);
}

// Without a command, any key may have been written.
void LoggedRows::doubt(const kv::Command* command) {
  if (command != nullptr) unsure_.add_writes_of(*command);
  if (command != nullptr && !unsure_.has_unknown_writes()) return;
  unsure_ = {};
  unsure_.add({});
}

bool LoggedRows::is_on_a_page(const std::vector<kv::Mutation>& mutations,
                              kv::Timestamp version) const {
  return std::ranges::any_of(mutations, [&](const kv::Mutation& one) {
    const auto row = found_.versions.find(one.key);
    return one.value && row != found_.versions.end() && row->second == version.value;
  });
}

// Returns false if it is not known what the transaction has written here.
bool LoggedRows::end_transaction(const Bytes& id, kv::Timestamp version) {
  const auto known = prepared_.find(id);
  if (known == prepared_.end()) return false;
  // The version is from another group's clock, so a batch that met the lock may have the same one.
  // That batch then only seems to be on a page.
  const auto has_version = [&](const std::vector<kv::Row>& row) {
    return !row.empty() && row.front().value.version == version.value;
  };
  const auto is_claimed = [&](const kv::Mutation& one) {
    return newest_.contains(one.key) && has_version(newest_.at(one.key));
  };
  if (std::ranges::any_of(known->second, is_claimed)) {
    for (const auto& [key, row] : newest_) {
      if (row.empty() || has_version(row)) unsure_.add(range_of_key(key));
    }
  }
  if (is_on_a_page(known->second, version)) write(std::exchange(known->second, {}), version);
  return known->second.empty();
}

void LoggedRows::write(const std::vector<kv::Mutation>& mutations, kv::Timestamp version) {
  for (const kv::Mutation& mutation : mutations) {
    if (!wanted_.contains(mutation.key)) continue;
    unsure_.remove(range_of_key(mutation.key));
    std::vector<kv::Row>& row = newest_[mutation.key] = {};
    if (mutation.value) row.push_back({mutation.key, {*mutation.value, version.value}});
  }
}

const std::vector<kv::Row>* LoggedRows::newest(const Bytes& key) const {
  const auto found = newest_.find(key);
  return found == newest_.end() || unsure_.intersects(range_of_key(key)) ? nullptr : &found->second;
}

bool LoggedRows::is_untouched(const Bytes& key) const {
  // Only a page shows that a transaction was prepared or decided.
  if (key.starts_with(kv::kPreparedRows) || key.starts_with(kv::kRecordRows)) {
    const auto row = found_.versions.find(key);
    if (row == found_.versions.end() || row->second == 0 || found_.removed.contains(key))
      return false;
  }
  return !newest_.contains(key) && !unsure_.intersects(range_of_key(key));
}

}  // namespace keelson::recovery

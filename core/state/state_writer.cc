// Tested by tests/core/state/state_writer_test.cc.
#include "core/state/state_writer.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/state/state_schema.h"
#include "core/storage/sqlite_wal.h"

namespace keelson::kv {

GroupRow group_row_of(const SqliteStatement& row) {
  return {.store = row.integer(1),
          .label = {.index = raft::LogIndex(row.integer(2)), .term = raft::Term(row.integer(3))},
          .configuration = Bytes(row.bytes(4)),
          .digest = row.integer(5),
          .tokens = row.integer(6)};
}

Result<void> StateWriter::open(std::unique_ptr<SqliteDatabase> database, StateBodies& bodies) {
  database_ = std::move(database);
  bodies_ = &bodies;
  TRY(bodies.open(*database_, lock));
  TRY(put_, database_->prepare(sql::kPut));
  TRY(remove_, database_->prepare(sql::kRemove));
  TRY(put_token_, database_->prepare(sql::kPutToken));
  TRY(put_group_, database_->prepare(sql::kSaveGroup));
  TRY(SqliteStatement groups, database_->prepare(sql::kLoadGroups));
  TRY(for_each_row(groups, [&] { committed_[GroupId(groups.integer(0))] = group_row_of(groups); }));
  TRY(SqliteStatement garbage, database_->prepare(sql::kLoadGarbage));
  TRY(for_each_row(garbage, [&] { garbage_.push_back(garbage.integer(0)); }));
  for (const auto& [id, row] : committed_) {
    if (std::find(garbage_.begin(), garbage_.end(), row.store) == garbage_.end()) continue;
    return Error{ErrorCode::corrupt, fmt::format("{}: store {} is garbage and the content of {}",
                                                 files_.path(), row.store, to_string(id))};
  }
  TRY(SqliteStatement highest, database_->prepare(sql::kHighestStore));
  TRY(const bool is_row, highest.step());
  CHECK(is_row);
  next_store_ = highest.integer(0) + 1;  // NULL reads as 0.
  return {};
}

Result<void> StateWriter::run_whole(const Work& work) {
  // A fiber that is killed in the middle leaves the connection of no use.
  struct Guard {
    explicit Guard(SqliteFiles& its_files) : files(its_files) {}
    ~Guard() {
      if (!has_ended) files.abandon();
    }
    SqliteFiles& files;
    bool has_ended = false;
  };
  CHECK(lock.is_held());
  // A stop may kill a fiber in its transaction while another waits for the lock.
  if (std::exchange(is_in_work_, true)) {
    return Error{ErrorCode::io_error, files_.path() + ": no longer in use"};
  }
  Guard guard(files_);
  auto done = work();
  if (!done) database_->roll_back();
  is_in_work_ = false;
  guard.has_ended = true;
  CHECK(files_.wal_is_written() || files_.is_abandoned());
  return done;
}

Result<void> StateWriter::in_transaction(const Work& work) {
  const std::vector<std::uint64_t> garbage_before = garbage_;
  uncommitted_.clear();
  auto done = run_whole([&]() -> Result<void> {
    TRY(database_->execute_prepared("BEGIN IMMEDIATE"));
    TRY(work());
    return database_->execute_prepared("COMMIT");
  });
  if (done) {
    for (auto& [id, row] : uncommitted_) committed_[id] = std::move(row);
  } else {
    garbage_ = garbage_before;
  }
  return done;
}

Result<void> StateWriter::vacuum() {
  return run_whole([&] { return database_->execute("PRAGMA auto_vacuum=INCREMENTAL; VACUUM"); });
}

// --- inside a transaction ---

Result<void> StateWriter::put(std::uint64_t store, BytesView key, std::uint64_t version,
                              BytesView value, bool is_reference) {
  CHECK(database_->is_in_transaction() && store > 0);
  put_.bind(1, store).bind(2, key).bind(3, version);
  return (is_reference ? put_.bind_text(4, value) : put_.bind(4, value)).run();
}

Result<void> StateWriter::remove(std::uint64_t store, BytesView key) {
  CHECK(database_->is_in_transaction());
  return remove_.bind(1, store).bind(2, key).run();
}

Result<void> StateWriter::put_token(std::uint64_t store, std::uint64_t number, BytesView token,
                                    BytesView outcome) {
  CHECK(database_->is_in_transaction());
  put_token_.bind(1, store).bind(2, number % tokens_limit_).bind(3, number);
  return put_token_.bind(4, token).bind(5, outcome).run();
}

Result<std::size_t> StateWriter::put_some_tokens(std::uint64_t store, TokenPlace first,
                                                 TokenPlace end) {
  CHECK(database_->is_in_transaction() && first < end);
  if (static_cast<std::size_t>(end - first) < sql::kTokensAtOnce) {
    TRY(put_token(store, first->number, first->token, first->outcome));
    return std::size_t{1};
  }
  if (!put_tokens_) {
    TRY(put_tokens_, database_->prepare(sql::kPutTokens));
  }
  put_tokens_->bind(1, store);
  for (int at = 0; at < 4 * static_cast<int>(sql::kTokensAtOnce); at += 4) {
    const auto& [number, token, outcome] = *first++;
    put_tokens_->bind(at + 2, number % tokens_limit_).bind(at + 3, number);
    put_tokens_->bind(at + 4, token).bind(at + 5, outcome);
  }
  TRY(put_tokens_->run());
  return sql::kTokensAtOnce;
}

Result<void> StateWriter::put_group(GroupId id, const GroupRow& row) {
  CHECK(database_->is_in_transaction() && row.store > 0);
  uncommitted_[id] = row;
  put_group_.bind(1, id.value).bind(2, row.store);
  put_group_.bind(3, row.label.index.value).bind(4, row.label.term.value);
  return put_group_.bind(5, BytesView(row.configuration))
      .bind(6, row.digest)
      .bind(7, row.tokens)
      .run();
}

Result<void> StateWriter::discard(std::uint64_t store) {
  CHECK(database_->is_in_transaction());
  garbage_.push_back(store);
  return run(sql::kAddGarbage, store);
}

Result<void> StateWriter::make_room_for_checkpoint() {
  CHECK(database_->is_in_transaction());
  TRY(SqliteStatement count, database_->prepare("PRAGMA page_count"));
  TRY(const bool is_row, count.step());
  CHECK(is_row);
  return files_.lengthen_database(count.integer(0) * SqliteFiles::kPageSize);
}

Result<void> StateWriter::sweep(std::uint64_t rows) {
  CHECK(database_->is_in_transaction());
  if (garbage_.empty()) return {};
  const std::uint64_t store = garbage_.front();
  CHECK(store > 0 && rows > 0);
  bodies_->let_go_of_store();
  TRY(SqliteStatement nth_key, database_->prepare(sql::kNthKey));
  TRY(const bool has_more, nth_key.bind(1, store).bind(2, rows).step());
  if (has_more) {
    const Bytes first_kept(nth_key.bytes(0));
    nth_key.reset();
    TRY(SqliteStatement before, database_->prepare(sql::kSweepBefore));
    return before.bind(1, store).bind(2, BytesView(first_kept)).run();
  }
  TRY(run(sql::kSweepKeys, store));
  garbage_.erase(garbage_.begin());
  TRY(run(sql::kSweepTokens, store));
  return run(sql::kDropGarbage, store);
}

std::uint64_t StateWriter::wal_bytes() const {
  return std::uint64_t{wal_extent(files_).frames} * SqliteFiles::kPageSize;
}

Result<void> StateWriter::run(const char* sql, std::uint64_t store) {
  TRY(SqliteStatement statement, database_->prepare(sql));
  return statement.bind(1, store).run();
}

}  // namespace keelson::kv

// StateWriter: the one connection that writes to the state's database, and the tables as it changes
// them. For the state store alone.
//
// What the other parts of the state store can rely on:
//   * A transaction is all of its work or nothing of it. There is one at a time.
//   * committed() says up to which entry the database has each group, as of the last commit.
//   * Garbage is a store that no group refers to. It stays garbage through a restart, until sweep()
//     has deleted its rows.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "core/state/fiber_lock.h"
#include "core/state/state_bodies.h"
#include "core/state/state_unsaved.h"
#include "core/storage/sqlite_database.h"

namespace keelson::kv {

// Reads a row of sql::kLoadGroups.
GroupRow group_row_of(const SqliteStatement& row);

class StateWriter {
 public:
  using Work = std::function<Result<void>()>;

  // Groups remember `tokens_limit` tokens each.
  StateWriter(Scheduler& scheduler, SqliteFiles& files, std::uint64_t tokens_limit)
      : lock(scheduler), files_(files), tokens_limit_(tokens_limit) {}

  // Takes the connection, and learns what the database has. `bodies` looks for references by it,
  // and ends before this. Suspends. Errors: io_error, corrupt.
  Result<void> open(std::unique_ptr<SqliteDatabase> database, StateBodies& bodies);

  // To be held for every call up to sweep(), and while database() is used. Whoever holds the lock
  // of what was applied, too, has taken this one first.
  FiberLock lock;
  SqliteDatabase& database() { return *database_; }

  // Errors: no_space (nothing has happened, and the same may be tried again), io_error, corrupt,
  // those of `work`. Suspends, as all that follows does.
  Result<void> in_transaction(const Work& work);
  // Writes the database anew without its free pages. Errors: as above.
  Result<void> vacuum();

  // --- inside a transaction ---

  // The value is an encoded BodyReference if `is_reference`.
  Result<void> put(std::uint64_t store, BytesView key, std::uint64_t version, BytesView value,
                   bool is_reference = false);
  Result<void> remove(std::uint64_t store, BytesView key);
  // Replaces the oldest token when there are too many.
  Result<void> put_token(std::uint64_t store, std::uint64_t number, BytesView token,
                         BytesView outcome);
  // Puts the first of these tokens, at least one, and returns how many.
  using TokenPlace = std::deque<UnsavedRows::Token>::const_iterator;
  Result<std::size_t> put_some_tokens(std::uint64_t store, TokenPlace first, TokenPlace end);
  Result<void> put_group(GroupId id, const GroupRow& row);
  // The store is garbage from now on.
  Result<void> discard(std::uint64_t store);
  // Deletes about so many rows of garbage.
  Result<void> sweep(std::uint64_t rows = 256);
  // Makes the database file as long as it will be. If the -wal file or the log took the last of the
  // space, there could be no checkpoint, and without one the -wal file only grows. REQUIRES: no
  // checkpoint runs meanwhile.
  Result<void> make_room_for_checkpoint();

  // --- at any time, never suspending ---

  // Returns the size of the pages in the -wal file. A checkpoint needs no more space than that.
  std::uint64_t wal_bytes() const;
  // Lets sweep() take a store that the database already lists as garbage.
  void abandon(std::uint64_t store) { garbage_.push_back(store); }
  bool has_garbage() const { return !garbage_.empty(); }
  const std::map<GroupId, GroupRow>& committed() const { return committed_; }
  // A number that no store has had.
  std::uint64_t new_store() { return next_store_++; }

 private:
  Result<void> run_whole(const Work& work);
  Result<void> run(const char* sql, std::uint64_t store);

  SqliteFiles& files_;
  StateBodies* bodies_ = nullptr;
  const std::uint64_t tokens_limit_;
  std::unique_ptr<SqliteDatabase> database_;  // The statements end before it.
  SqliteStatement put_, remove_, put_token_, put_group_;
  std::optional<SqliteStatement> put_tokens_;  // It is long, so it is prepared when it is needed.
  std::vector<std::uint64_t> garbage_;
  std::uint64_t next_store_ = 1;
  bool is_in_work_ = false;  // It stays true if the fiber is killed.
  std::map<GroupId, GroupRow> committed_;
  std::map<GroupId, GroupRow> uncommitted_;  // What the transaction has changed of these.
};

}  // namespace keelson::kv

// How much of the disk the state takes, and how its two files become shorter. Tested by
// tests/core/state/state_space_test.cc.
#include <fmt/format.h>

#include <algorithm>

#include "core/runtime/knob.h"
#include "core/state/state_parts.h"
#include "core/state/state_room.h"
#include "core/state/state_schema.h"

namespace keelson::kv {

// The pages in use, and the bodies that rows refer to, of which no more are looked at than needed.
Result<bool> StateStore::is_smaller_than(std::uint64_t bytes) {
  const FiberLock::Hold writing(parts_->writer.lock);
  const std::uint64_t used = (parts_->pages - parts_->free_pages) * SqliteFiles::kPageSize;
  if (used >= bytes) return false;
  TRY(const std::uint64_t bodies, parts_->bodies.bytes(bytes - used));
  return bodies < bytes - used;
}

Result<std::uint64_t> StateStore::stored_bytes(GroupId group) {
  const FiberLock::Hold writing(parts_->writer.lock);
  const auto saved = parts_->writer.committed().find(group);
  if (saved == parts_->writer.committed().end()) return std::uint64_t{0};
  const GroupRow& row = saved->second;
  auto& measured = parts_->measured;
  if (measured.store == row.store && measured.index == row.label.index) return measured.bytes;
  TRY(SqliteStatement rows, parts_->writer.database().prepare(sql::kWalkContent));
  TRY(const std::uint64_t bytes, disk_bytes_of_rows(rows.bind(1, row.store)));
  measured = {row.store, row.label.index, bytes};
  return bytes;
}

std::uint64_t StateStore::reusable_bytes() const {
  return parts_->free_pages * SqliteFiles::kPageSize;
}

bool StateStore::may_give_back() const {
  return parts_->applied.has_removed || parts_->bodies.may_give_back() || parts_->is_shrinking;
}

Result<bool> StateStore::reclaim_space() {
  static constexpr Knob<int> kSweepsAtOnce{"state.state_space.sweeps_at_once", 16, 1};
  Env& env = parts_->env;
  StateWriter& writer = parts_->writer;
  if (!writer.has_garbage() && !parts_->applied.has_removed) {
    if (parts_->set_aside.is_kept()) return false;
    const std::string damaged = parts_->options.folder + "/state.db.damaged";
    if (!env.disk.remove(damaged, Deadline::never())) return false;
    env.log.event("kv", damaged + " is removed, because a snapshot needs its space");
    TRY(env.disk.sync_directory(parts_->options.folder, Deadline::never()));
    return true;
  }
  for (int i = 0; i < kSweepsAtOnce() && writer.has_garbage(); ++i) {
    env.scheduler.sleep_for(Duration(1));
    const FiberLock::Hold writing(writer.lock);
    TRY(writer.in_transaction([&] { return writer.sweep(rows_with_room(env.disk, 256)); }));
    if (parts_->has_long_wal()) break;  // It keeps the size that it reaches.
  }
  TRY(make_durable());
  return true;
}

bool StateStore::Parts::has_long_wal() const {
  const std::uint64_t bytes = wal_extent(*files).frames * kWalFrameBytes;
  const auto free = env.disk.free_bytes();
  return bytes > options.wal_bytes_limit || (free && bytes > *free / 4);
}

Result<void> StateStore::Parts::shorten_files() {
  CHECK(durability.lock.is_held());
  if (const auto shortened = shorten_wal(); !shortened) {
    if (shortened.error().code != ErrorCode::no_space) return shortened.error();
    SOMETIMES(env.marks, "kv: no space for a checkpoint");
    TRY(uncopied.set());
  }
  TRY(count_pages());
  return shrink_database();
}

Result<std::uint64_t> StateStore::Parts::ask_number(const char* sql) {
  CHECK(writer.lock.is_held());
  TRY(SqliteStatement statement, writer.database().prepare(sql));
  TRY(const bool is_row, statement.step());
  CHECK(is_row);
  return statement.integer(0);
}

Result<void> StateStore::Parts::count_pages() {
  const FiberLock::Hold writing(writer.lock);
  TRY(pages, ask_number("PRAGMA page_count"));
  TRY(free_pages, ask_number("PRAGMA freelist_count"));
  CHECK(free_pages < pages);
  return {};
}

// Copies the -wal file to the database file as far as readers let it, so that it begins anew.
Result<void> StateStore::Parts::shorten_wal() {
  // A checkpoint that stops half way would only have taken the last of the space, of which the log
  // needs some to give back its own. Where the file has its pages already, it needs none.
  TRY(count_pages());
  TRY(const std::uint64_t has, files->database_size());
  const std::uint64_t needs = pages * SqliteFiles::kPageSize;
  const auto free = env.disk.free_bytes();
  if (free && has < needs && *free < needs - has) {
    return Error{ErrorCode::no_space, "a checkpoint may need more than there is"};
  }
  const std::uint64_t writes_before = files->wal_writes();
  TRY(const auto first, durability.checkpoint());
  TRY(first.copied == first.frames ? uncopied.clear() : uncopied.set());
  const bool is_large = first.frames * kWalFrameBytes > options.wal_bytes_limit;
  const bool has_grown = files->wal_writes() != writes_before;
  if (!(is_large && has_grown) && !writer.has_garbage()) return {};
  const FiberLock::Hold writing(writer.lock);
  if (is_large && has_grown) {
    // What was saved during the first one keeps the next transaction from beginning the file anew;
    // this one is short.
    SOMETIMES(env.marks, "kv: a checkpoint that saving waits for");
    TRY(durability.checkpoint());
  }
  if (!writer.has_garbage()) return {};
  applied.has_removed = true;
  return writer.in_transaction([&] { return writer.sweep(rows_with_room(env.disk, 512)); });
}

// SQLite keeps the pages of what was deleted for what comes. Large values cannot use them, so they
// are given back once they are a fifth of the file. A damaged state keeps them: the move of a bad
// page would end the node, also if no peer has a whole state.
Result<void> StateStore::Parts::shrink_database() {
  CHECK(durability.lock.is_held());
  is_shrinking = free_pages * SqliteFiles::kPageSize > options.free_bytes_kept &&
                 (is_shrinking || free_pages > pages / 5) && damage.groups().empty();
  // The file becomes shorter only with a checkpoint that no reader is in the way of.
  if (!is_shrinking || open_snapshots > 0) return {};
  const auto shrink = [&]() -> Result<void> {
    std::uint64_t can_move_pages = 0;
    {
      const FiberLock::Hold writing(writer.lock);
      TRY(can_move_pages, ask_number("PRAGMA auto_vacuum"));
    }
    TRY(can_move_pages != 0 ? cut_free_pages() : rewrite_database());
    if (!is_shrinking) return {};
    SOMETIMES(env.marks, "kv: the database gave back free pages");
    const FiberLock::Hold writing(writer.lock);
    TRY(durability.checkpoint());
    return {};
  };
  if (auto done = shrink(); !done && done.error().code != ErrorCode::no_space) return done;
  return count_pages();
}

// Moves pages from the end of the file into free ones, a few at a time. Compaction waits for this,
// so the rest is left to the next call after a second.
Result<void> StateStore::Parts::cut_free_pages() {
  CHECK(durability.lock.is_held());
  static constexpr Knob<std::uint64_t> kPagesAtOnce{"state.state_space.pages_at_once", 64, 1};
  const Instant end = env.clock.now() + std::chrono::seconds(1);
  // The -wal file keeps the size that it reaches.
  const std::uint64_t wal_bytes_max = options.wal_bytes_limit / 8;
  for (std::uint64_t left = free_pages; left > 0 && env.clock.now() < end && open_snapshots == 0;) {
    env.scheduler.sleep_for(Duration(1));
    const std::uint64_t count = std::min(left, rows_with_room(env.disk, kPagesAtOnce()));
    const std::string sql = fmt::format("PRAGMA incremental_vacuum({})", count);
    const FiberLock::Hold writing(writer.lock);
    TRY(writer.in_transaction([&] { return writer.database().execute(sql.c_str()); }));
    if (has_long_wal() || writer.wal_bytes() > wal_bytes_max) TRY(durability.checkpoint());
    left -= count;
  }
  return {};
}

// A database that a release before 0.6.0 has made cannot move pages until it was written anew. That
// takes as much memory as its rows have, so a large one keeps its free pages.
Result<void> StateStore::Parts::rewrite_database() {
  const std::uint64_t used = (pages - free_pages) * SqliteFiles::kPageSize;
  const auto free = env.disk.free_bytes();
  is_shrinking = free_pages * SqliteFiles::kPageSize >= 3 * used && used <= options.cache_bytes &&
                 (!free || *free >= 2 * used);
  if (!is_shrinking) return {};
  const FiberLock::Hold writing(writer.lock);
  return writer.vacuum();
}

}  // namespace keelson::kv

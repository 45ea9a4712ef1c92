// Tested by tests/core/state/state_durability_test.cc and state_mark_test.cc.
#include "core/state/state_durability.h"

#include <utility>

#include "core/state/last_checkpoint.h"
#include "core/state/state_schema.h"

namespace keelson::kv {

Result<void> StateDurability::open(std::unique_ptr<MarkFile> mark) {
  TRY(mark->check_groups(groups(), files_.path()));
  mark_ = std::move(mark);
  files_.set_before_wal_begins([this](std::uint64_t salt) { return mark_new_wal(salt); });
  TRY(connection_, SqliteDatabase::open(
                       files_, {.cache_bytes = 64 << 10, .sync_wal = [this] { return sync(); }}));
  // What the connection learns of the -wal file it learns with its first transaction.
  TRY(SqliteStatement first, connection_->prepare(sql::kLoadGarbage));
  TRY([[maybe_unused]] const bool is_row, first.step());
  return {};
}

std::map<GroupId, DurabilityMark::Group> StateDurability::groups() const {
  std::map<GroupId, DurabilityMark::Group> groups;
  for (const auto& [id, row] : writer_.committed()) {
    groups[id] = {.label = row.label, .digest = row.digest};
  }
  return groups;
}

Result<void> StateDurability::sync() {
  CHECK(lock.is_held());
  const WalExtent wal = wal_extent(files_);
  auto committed = groups();
  const std::uint64_t begun = wal_begun_;
  TRY(files_.sync_wal());
  const FiberLock::Hold hold(mark_lock_);
  DurabilityMark mark = mark_->mark();
  mark.groups = std::move(committed);
  // If the file was begun anew meanwhile, those frames are in the database file by now.
  if (wal_begun_ == begun && wal.frames > 0) mark.wal = wal;
  if (mark == mark_->mark()) return {};
  return mark_->write(mark);
}

Result<void> StateDurability::forget(GroupId group) {
  CHECK(lock.is_held());
  const FiberLock::Hold hold(mark_lock_);
  DurabilityMark mark = mark_->mark();
  return mark.groups.erase(group) == 0 ? Result<void>() : mark_->write(mark);
}

Result<SqliteDatabase::Checkpoint> StateDurability::checkpoint() {
  CHECK(lock.is_held());
  const std::uint64_t salt = wal_extent(files_).salt;
  std::map<GroupId, GroupRow> rows = writer_.committed();
  TRY(const SqliteDatabase::Checkpoint done, connection_->checkpoint());
  if (last_checkpoint_ != nullptr && done.frames > 0 && done.copied == done.frames) {
    TRY(note_checkpoint({salt, done.frames}, std::move(rows)));
  }
  return done;
}

// The checksums go to the file that the mark does not name. So mark_new_wal() finds them written.
Result<void> StateDurability::note_checkpoint(const WalExtent& copied,
                                              std::map<GroupId, GroupRow> rows) {
  if (copied == noted_) return {};
  TRY(files_.sync_database());  // SQLite leaves that out if the -wal file has grown meanwhile.
  auto use = read_page_use([this](std::uint32_t number) { return files_.page_if_whole(number); });
  if (!use || !*use) return {};
  const FiberLock::Hold hold(mark_lock_);
  const Deadline never = Deadline::never();
  TRY(const std::uint64_t root, files_.page_checksums().save(mark_->mark().pages_root, never));
  const LastCheckpoint last{copied, root, **std::move(use), std::move(rows)};
  if (!last_checkpoint_->pwrite(last.encode(), 0, never)) return {};
  noted_ = copied;
  return last_checkpoint_->sync(never);
}

// Called before the -wal file is begun anew. Otherwise a header that is torn then would be taken
// for a rotten one. From now on only the database file has the pages, so their checksums are saved.
Result<void> StateDurability::mark_new_wal(std::uint64_t salt) {
  const FiberLock::Hold hold(mark_lock_);
  ++wal_begun_;
  DurabilityMark mark = mark_->mark();
  TRY(mark.pages_root, files_.page_checksums().save(mark.pages_root, Deadline::never()));
  if (mark.wal.frames > 0) mark.previous_wal = mark.wal;
  mark.wal = {.salt = salt, .frames = 0};
  return mark_->write(mark);
}

}  // namespace keelson::kv

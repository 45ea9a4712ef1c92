// StateDurability: makes durable what was committed, and writes down how far
// (core/state/state_mark.h). It has a connection of its own, so that saving does not wait for its
// syncs. For the state store alone.
//
// What the other parts of the state store can rely on:
//   * After sync() a restart finds every group at the label that committed() had before the call,
//   or
//     at a later one; a state that is behind that is refused as damaged.
//   * A checkpoint copies to the database file only what is durable in the -wal file, and marked.
#pragma once

#include <memory>

#include "core/state/fiber_lock.h"
#include "core/state/state_mark.h"
#include "core/state/state_writer.h"

namespace keelson::kv {

class StateDurability {
 public:
  StateDurability(Scheduler& scheduler, SqliteFiles& files, const StateWriter& writer)
      : lock(scheduler), files_(files), writer_(writer), mark_lock_(scheduler) {}

  // Suspends, as all calls do. Errors: corrupt (the writer found less than `mark` says), io_error.
  Result<void> open(std::unique_ptr<MarkFile> mark);

  // To be held for the calls below.
  FiberLock lock;
  // Errors: io_error (the node must end), no_space.
  Result<void> sync();
  // Writes down that nothing is known of the group: what was durable of it is about to be removed.
  // Errors: as above.
  Result<void> forget(GroupId group);
  // Copies the -wal file to the database file as far as readers let it. Errors: as above, corrupt.
  Result<SqliteDatabase::Checkpoint> checkpoint();
  // From now on, each complete checkpoint is noted in this file (last_checkpoint.h).
  void note_checkpoints_in(std::unique_ptr<File> file) { last_checkpoint_ = std::move(file); }

 private:
  std::map<GroupId, DurabilityMark::Group> groups() const;
  Result<void> note_checkpoint(const WalExtent& copied, std::map<GroupId, GroupRow> rows);
  Result<void> mark_new_wal(std::uint64_t salt);

  SqliteFiles& files_;
  const StateWriter& writer_;
  std::unique_ptr<SqliteDatabase> connection_;
  FiberLock mark_lock_;
  std::unique_ptr<MarkFile> mark_;
  std::unique_ptr<File> last_checkpoint_;
  WalExtent noted_;
  std::uint64_t wal_begun_ = 0;  // How often the -wal file was begun anew.
};

}  // namespace keelson::kv

// StateSaver: brings what was applied into the database, many entries in one transaction, while
// more are applied. For the state store alone.
//
// What the other parts of the state store can rely on:
//   * A row is in memory until the transaction that has it has committed: whoever looks there first
//     and then in the database always finds the newest.
//   * The database has whole entries: a transaction brings each group's rows together with its
//     label.
//   * What could not be written for lack of space is kept, and is written first the next time.
#pragma once

#include <optional>

#include "core/runtime/env.h"
#include "core/runtime/task_group.h"
#include "core/state/state_bodies.h"
#include "core/state/state_room.h"
#include "core/state/state_store.h"
#include "core/state/state_unsaved.h"
#include "core/state/state_writer.h"

namespace keelson::kv {

class StateSaver {
 public:
  // Whoever copies the -wal file to the database file holds `checkpoints`.
  StateSaver(Env& env, const StateStoreOptions& options, AppliedState& applied, StateWriter& writer,
             StateBodies& bodies, FiberLock& checkpoints)
      : env_(env),
        options_(options),
        applied_(applied),
        writer_(writer),
        bodies_(bodies),
        checkpoints_(checkpoints),
        wanted_(env.scheduler),
        fiber_(env.scheduler) {}

  // Begins the fiber that saves beside whoever applies. Never suspends.
  void start();
  // Deletes the rows of stores that nobody refers to, a few at a time, although nothing is applied.
  // Never suspends.
  void sweep_garbage() { wanted_.notify_one(); }
  // Wakes that fiber if scans are slowed by unsaved removals. Never suspends.
  void after_scan() {
    if (are_scans_slowed()) wanted_.notify_one();
  }
  // Before entries are applied: wakes that fiber when there is enough to save, and waits until all
  // is saved when there is twice as much. Suspends. Errors: no_space (nothing may be applied),
  // io_error, corrupt.
  Result<void> make_room();
  // Brings the database up to what was applied before the call, beside what is applied meanwhile.
  // Suspends. Errors: no_space (it may be tried again), io_error, corrupt.
  Result<void> save();
  // The same while nothing is applied: afterwards the database has all. REQUIRES: the lock of
  // what was applied is held.
  Result<void> save_everything(const GrowingWriter& writing);

 private:
  void sweep_some();
  bool are_scans_slowed() const;
  std::uint64_t unsaved_limit();
  void begin_saving();
  Result<void> write_saving(const GrowingWriter& writing);
  Result<void> write_row(std::uint64_t store, const UnsavedRows& rows, const Bytes& key,
                         const std::optional<VersionedValue>& value);
  void pause_if_ahead(std::uint64_t rows_written);

  Env& env_;
  const StateStoreOptions& options_;
  AppliedState& applied_;
  StateWriter& writer_;
  StateBodies& bodies_;
  FiberLock& checkpoints_;
  std::optional<Instant> had_room_at_;  // The disk then had room for all that may be unsaved.
  std::optional<Error> error_;          // Why `applied_.saving` is still there.
  WaitQueue wanted_;                    // Where that fiber waits until there is enough.
  TaskGroup fiber_;
};

}  // namespace keelson::kv

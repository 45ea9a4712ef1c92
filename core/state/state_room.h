// How much the state may write at once, where little space is left on the disk. For the state store
// alone.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "core/runtime/disk.h"
#include "core/state/state_writer.h"
#include "core/storage/sqlite_files.h"

namespace keelson::kv {

// A page and its head in the -wal file.
inline constexpr std::uint64_t kWalFrameBytes = SqliteFiles::kPageSize + 24;

// Of so many rows, those that one transaction may write; at least one. Each row may lie in a page
// of its own, and change others: all of these are written into the -wal file, and then into the
// database file, while others take of the same space. A transaction that is too large for what is
// left fails again and again, and with it everything that would free space.
inline std::uint64_t rows_with_room(Disk& disk, std::uint64_t rows) {
  const auto free = disk.free_bytes();
  return free ? std::clamp<std::uint64_t>(*free / (8 * kWalFrameBytes), 1, rows) : rows;
}

// `promised` bytes of the free space are needed for something else.
inline bool is_short_of_space(Disk& disk, std::uint64_t promised = 0) {
  constexpr std::uint64_t kManyRows = 512;
  const auto free = disk.free_bytes();
  return free && *free < promised + kManyRows * 8 * kWalFrameBytes;
}

// GrowingWriter holds the writer's lock for transactions that may add pages to the database.
//
// An open snapshot keeps the -wal file from being copied, so that file may grow until the disk is
// full. No checkpoint would fit after that, and only a checkpoint frees the -wal file. So when
// space is short, a transaction commits only once the database file has room for its pages.
class GrowingWriter {
 public:
  // Suspends. `checkpoints` is the lock of checkpoints, or null if the caller holds it.
  GrowingWriter(Disk& disk, StateWriter& writer, FiberLock* checkpoints)
      : writer_(writer), takes_room_first_(is_short_of_space(disk, writer.wal_bytes())) {
    if (takes_room_first_ && checkpoints != nullptr) no_checkpoint_.emplace(*checkpoints);
    writing_.emplace(writer.lock);
  }

  // See StateWriter::in_transaction.
  Result<void> in_transaction(const StateWriter::Work& work) const {
    return writer_.in_transaction([&]() -> Result<void> {
      KEELSON_TRY(work());
      return takes_room_first_ ? writer_.make_room_for_checkpoint() : Result<void>();
    });
  }

 private:
  StateWriter& writer_;
  const bool takes_room_first_;
  std::optional<FiberLock::Hold> no_checkpoint_;
  std::optional<FiberLock::Hold> writing_;
};

}  // namespace keelson::kv

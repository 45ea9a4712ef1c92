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

// Returns how many of these rows one transaction may write: at least one. Each row may lie in
// a page of its own, and change others: all of these are written into the -wal file, and then into
// the database file, while others take of the same space. A transaction that is too large for what
// is left fails again and again, and with it everything that would free space.
inline std::uint64_t rows_with_room(Disk& disk, std::uint64_t rows) {
  const auto free = disk.free_bytes();
  return free ? std::min(rows, std::max<std::uint64_t>(*free / (8 * kWalFrameBytes), 1)) : rows;
}

// Estimates how much of the disk a row takes with its index entry. What is left of it after whole
// pages shares a page with as many rows of its size as fit.
inline std::uint64_t disk_bytes_of_row(std::uint64_t key_bytes, std::uint64_t value_bytes) {
  constexpr std::uint64_t kOverhead = 20;
  constexpr std::uint64_t kPage = SqliteFiles::kPageSize;
  const std::uint64_t cell = key_bytes + value_bytes + kOverhead;
  const std::uint64_t rest = std::max(cell % kPage, kOverhead);
  return cell / kPage * kPage + kPage / (kPage / rest) + key_bytes + kOverhead;
}

// Adds up the rows of a bound statement that gives key, version and value. It reads no body.
inline Result<std::uint64_t> disk_bytes_of_rows(SqliteStatement& rows) {
  std::uint64_t bytes = 0;
  KEELSON_TRY(for_each_row(rows, [&]() -> Result<void> {
    if (rows.is_text(2)) {
      KEELSON_TRY(const BodyReference body, decode_body_reference(rows.bytes(2)));
      bytes += body.size;
    }
    bytes += disk_bytes_of_row(rows.bytes(0).size(), rows.bytes(2).size());
    return {};
  }));
  return bytes;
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
    if (takes_room_first_ && checkpoints != nullptr)
      no_checkpoint_.emplace(*checkpoints, SourceLine::here());
    writing_.emplace(writer.lock, SourceLine::here());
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

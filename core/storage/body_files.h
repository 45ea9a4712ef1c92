// BodyFiles: writes the large values that arrive in a snapshot or a backup, and not by the log.
//
// Its files are named like kept segments (kept_segments.h), so they are read and freed like those,
// by earlier releases too. Their numbers count down from the highest that a name can hold.
#pragma once

#include <cstdint>
#include <memory>

#include "core/runtime/disk.h"
#include "core/storage/entry_places.h"

namespace keelson::storage {

// One fiber at a time may use it.
class BodyFiles {
 public:
  // Segments of the log have lower numbers.
  static constexpr std::uint32_t kLowestNumber = 90'000'000;

  explicit BodyFiles(Disk& disk) : disk_(disk) {}

  // Suspends. Errors: no_space, io_error.
  Result<EntryPlace> append(BytesView body);
  // Makes durable what was appended. Suspends. Errors: io_error.
  Result<void> sync();
  // The next body begins a new file. What was not synced may be lost.
  void close();
  // New files get lower numbers than this one, to which a row refers although it may be missing.
  // REQUIRES: nothing was appended yet.
  void stay_below(std::uint32_t number) { end_.segment = number; }

  bool is_open(std::uint32_t number) const { return file_ != nullptr && end_.segment == number; }

 private:
  Result<void> begin_file();

  Disk& disk_;
  std::unique_ptr<File> file_;
  EntryPlace end_{.segment = 100'000'000, .position = 0};
  bool is_synced_ = true;
};

}  // namespace keelson::storage

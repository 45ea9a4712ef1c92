// OutlineFiles: writes the outlines of the log's segments (wal_outline.h) in the background.
//
// A failure here harms no promise of the log, so it is only tried again later.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>

#include "core/runtime/env.h"
#include "core/runtime/sync.h"
#include "core/runtime/task_group.h"
#include "core/storage/wal_outline.h"

namespace keelson::storage {

// This folder of the data directory holds only what other files have, too.
inline constexpr const char* kCopiesFolder = "copies";

// The file has the first `written` bytes of an outline, and `pending` follows them.
struct OutlineProgress {
  std::uint64_t written = 0;
  Bytes pending;
};

// Returns the segments that have an outline. Errors: io_error.
Result<std::set<std::uint32_t>> list_outlines(Disk& disk, Deadline deadline);
// Returns nothing for a missing file, and zeros for a bad sector. Errors: io_error.
Result<Bytes> read_outline(Disk& disk, std::uint32_t segment, Deadline deadline);

class OutlineFiles {
 public:
  // Continues the outlines of these segments, and removes all others. `env` outlives this object.
  OutlineFiles(Env& env, Summarize summarize, std::map<std::uint32_t, OutlineProgress> found = {});

  // Takes a header or a batch that is durable. Neither call suspends.
  void add(std::uint32_t segment, std::uint64_t position, BytesView bytes);
  void remove_before(std::uint32_t segment);

  // Reads what was written of an outline. Suspends. Errors: corrupt, io_error.
  Result<void> check(std::uint32_t segment);

 private:
  struct Output {
    OutlineProgress progress;
    std::unique_ptr<File> file = {};
    bool is_synced = false;
  };

  void run();
  Result<void> remove_others();
  Result<void> write(std::uint32_t segment, Output& output);
  void sync();

  Env& env_;
  const Summarize summarize_;
  std::map<std::uint32_t, Output> outputs_;  // Only the fiber erases from it.
  std::uint32_t oldest_ = 0;
  bool has_work_ = true;
  bool has_others_ = true;
  bool has_new_name_ = false;
  Deadline sync_at_ = Deadline::never();
  WaitQueue changed_;
  TaskGroup fiber_;
};

}  // namespace keelson::storage

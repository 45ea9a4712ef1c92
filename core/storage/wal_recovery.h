// Reading the write-ahead log at the start of a node: what is told apart, and why, is at the head
// of wal.h.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>

#include "core/storage/wal.h"
#include "core/storage/wal_outline.h"

namespace keelson::storage {

struct RecoveredLog {
  std::map<GroupId, RecoveredGroup> groups;
  std::map<GroupId, GroupLog> group_logs;
  EntryPlaces places;                          // Of the large entries,
  std::set<std::uint32_t> with_large_entries;  // and the segments that have any.

  std::map<std::uint32_t, std::uint64_t> closed_segments;  // All but the last, with their sizes.
  std::uint32_t oldest_segment = 1;  // As last written: those before are not needed.

  // The last segment, where in it the next batch goes, and how far zeros reach.
  std::unique_ptr<File> file;
  std::uint64_t salt = 0;
  std::uint32_t segment = 0;
  std::uint64_t position = 0;
  std::uint64_t filled_to = 0;
  std::uint64_t next_sequence = 1;
  bool needs_seal = false;  // The last batch says something.

  std::set<std::uint32_t> damaged_segments;
  std::map<std::uint32_t, std::uint64_t> ends;  // Says where the batches of each segment end.
  std::map<std::uint32_t, OutlineProgress> outlines;
};

// Reads all segments, cuts a torn tail and makes the rest durable. Nothing when no log was ever in
// use. REQUIRES: the directory of the log exists. Errors: as Wal::open().
Result<std::optional<RecoveredLog>> recover_log(Env& env, const WalOptions& options,
                                                Deadline deadline);
inline Result<std::optional<RecoveredLog>> recover_log(Env& env, std::uint64_t large_entry_bytes,
                                                       Deadline deadline) {
  return recover_log(env, WalOptions{.large_entry_bytes = large_entry_bytes}, deadline);
}

}  // namespace keelson::storage

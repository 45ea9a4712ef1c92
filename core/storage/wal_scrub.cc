// Finds damage in the log while the node runs, and so still has all entries in memory.
// Tested by tests/core/storage/wal_outline_test.cc.
#include <fmt/format.h>

#include <algorithm>

#include "core/runtime/bad_sectors.h"
#include "core/runtime/knob.h"
#include "core/storage/outline_files.h"
#include "core/storage/wal.h"
#include "core/storage/wal_format.h"

namespace keelson::storage {

void Wal::note_damage(std::uint32_t segment) {
  if (!ends_.contains(segment) || !damaged_segments_.insert(segment).second) return;
  env_.log.event("wal", fmt::format("segment {} is damaged", segment));
  if (segment == segment_) end_segment();
}

Result<EntryPlace> Wal::scrub(EntryPlace from) {
  const auto found = ends_.lower_bound(from.segment);
  if (found == ends_.end()) return EntryPlace();
  const auto [segment, end] = *found;
  if (segment != from.segment) from = {segment, 0};
  const auto next = check_some(from, end);
  if (next && *next < end) return EntryPlace{segment, *next};
  if (!next && segment >= oldest_written_) {
    const ErrorCode code = next.error().code;
    if (code != ErrorCode::corrupt && code != ErrorCode::not_found) return next.error();
    env_.log.event("scrub", "found damage: " + next.error().message);
    note_damage(segment);
  }
  return EntryPlace{segment + 1, 0};
}

// Returns the position of the first batch that it has not read.
Result<std::uint64_t> Wal::check_some(EntryPlace from, std::uint64_t end) {
  static constexpr Knob<std::uint64_t> kSliceBytes{"storage.wal_scrub.slice_bytes", 256 << 10,
                                                   1024};
  const std::string path = wal_format::segment_path(from.segment);
  TRY(const auto file, env_.disk.open(path, OpenMode::existing, Deadline::never()));
  if (from.position == 0 && outlines_ != nullptr) TRY(outlines_->check(from.segment));
  const std::uint64_t left = end - from.position;
  for (std::uint64_t size = std::min(kSliceBytes(), left);;) {
    Bytes bytes(size, '\0');
    TRY(read_stored(*file, bytes, from.position, Deadline::never()));
    std::uint64_t checked = 0;
    if (from.position == 0) {
      const auto header = wal_format::decode_segment_header(bytes);
      if (!header || !*header) break;
      checked = wal_format::kSegmentHeaderBytes;
    }
    while (const auto batch = wal_format::read_batch(
               BytesView(bytes).substr(checked), {salt_, from.segment, from.position + checked})) {
      checked += wal_format::kBatchHeaderBytes + batch->payload.size();
    }
    if (checked > 0) return from.position + checked;
    // The batch may be longer than a slice.
    size = wal_format::kBatchHeaderBytes + read_u32(BytesView(bytes).substr(4));
    if (size <= bytes.size() || size > left) break;
  }
  return Error{ErrorCode::corrupt,
               fmt::format("{} fails its checksum at offset {}", path, from.position)};
}

}  // namespace keelson::storage

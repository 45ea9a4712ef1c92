// Tested by tests/core/storage/entry_places_test.cc.
#include "core/storage/kept_segments.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/base/check.h"
#include "core/runtime/bad_sectors.h"
#include "core/storage/wal_format.h"

namespace keelson::storage {

namespace {

constexpr std::uint64_t kPunchedBytes = 4096;  // File systems give back whole pages.

Error ends_before(std::uint32_t segment, std::uint64_t end) {
  return {ErrorCode::corrupt,
          fmt::format("segment {} of the log ends before offset {}, to which the state refers",
                      segment, end)};
}

}  // namespace

Result<std::unique_ptr<File>> KeptSegments::open(std::uint32_t segment) {
  // The log may give it up between the two looks.
  for (const std::string& path :
       {wal_format::segment_path(segment), wal_format::kept_segment_path(segment)}) {
    auto opened = disk_.open(path, OpenMode::existing, Deadline::never());
    if (!opened && opened.error().code == ErrorCode::not_found) continue;
    if (!opened) return Error{ErrorCode::unavailable, opened.error().message};
    return opened;
  }
  return Error{ErrorCode::corrupt,
               fmt::format("segment {} of the log is gone, and the state refers to it", segment)};
}

Result<Bytes> KeptSegments::read(const EntryPlace& place, std::uint64_t size) {
  TRY(const std::unique_ptr<File> file, open(place.segment));
  Bytes bytes(size, '\0');
  TRY(const std::size_t read,
      read_stored(*file, std::span(bytes.data(), bytes.size()), place.position, Deadline::never()));
  if (read == size) return bytes;
  return ends_before(place.segment, place.position + size);
}

Result<std::unique_ptr<File>> KeptSegments::rewrite(const EntryPlace& place, BytesView bytes) {
  auto file = open(place.segment);
  if (!file && file.error().code == ErrorCode::corrupt) {
    file = disk_.open(wal_format::kept_segment_path(place.segment), OpenMode::create,
                      Deadline::never());
    if (file) TRY(sync_names());
  }
  needed_.erase(place.segment);
  if (file) TRY((*file)->pwrite(bytes, place.position, Deadline::never()));
  return file;
}

Result<std::vector<std::uint32_t>> KeptSegments::list() {
  std::vector<std::uint32_t> segments;
  const auto names = disk_.list("wal", Deadline::never());
  if (!names && names.error().code == ErrorCode::not_found) return segments;  // A state by itself.
  if (!names) return names.error();
  for (const std::string& name : *names) {
    if (const auto segment = wal_format::kept_segment_of(name)) segments.push_back(*segment);
  }
  return segments;
}

Result<void> KeptSegments::sync_names() {
  return disk_.sync_directory("wal", Deadline::never());
}

Result<void> KeptSegments::keep(std::uint32_t segment, const std::vector<Part>& parts) {
  if (parts.empty()) {
    needed_.erase(segment);
    return disk_.remove(wal_format::kept_segment_path(segment), Deadline::never());
  }
  std::uint64_t needed = 0;
  for (const Part& part : parts) needed += part.size;
  // What is needed only becomes less.
  const auto known = needed_.find(segment);
  if (known != needed_.end() && known->second == needed) return {};
  // Under its old name a segment is one of the log, and has to be whole.
  if (known == needed_.end()) TRY(sync_names());
  TRY(const std::unique_ptr<File> file, open(segment));
  TRY(const std::uint64_t end, file->size());
  const std::uint64_t needed_end = parts.back().position + parts.back().size;
  if (needed_end > end) return ends_before(segment, needed_end);
  std::uint64_t from = 0;
  const auto discard_to = [&](std::uint64_t to) -> Result<void> {
    const std::uint64_t begin = (from + kPunchedBytes - 1) / kPunchedBytes * kPunchedBytes;
    const std::uint64_t stop = to / kPunchedBytes * kPunchedBytes;
    if (begin >= stop) return {};
    return file->discard(begin, stop - begin, Deadline::never());
  };
  for (const Part& part : parts) {
    CHECK(part.position >= from);
    TRY(discard_to(part.position));
    from = part.position + part.size;
  }
  TRY(discard_to(end));
  needed_[segment] = needed;
  return {};
}

}  // namespace keelson::storage

// Tested by tests/core/node/new_groups_test.cc and tests/core/node/joining_test.cc.
#include "core/placement/checked_file.h"

#include <utility>

#include "core/runtime/bad_sectors.h"

namespace keelson::placement {

constexpr std::size_t kChecksumBytes = 8;

bool CheckedFile::is_whole(BytesView bytes) {
  if (bytes.size() < kChecksumBytes) return false;
  const BytesView checked = bytes.substr(0, bytes.size() - kChecksumBytes);
  return read_u64(bytes.substr(checked.size())) == hash64(checked);
}

Result<std::optional<Bytes>> CheckedFile::read(Disk& disk, Deadline deadline) const {
  auto file = disk.open(path, OpenMode::existing, deadline);
  if (!file && file.error().code == ErrorCode::not_found) return std::optional<Bytes>();
  if (!file) return std::move(file).error();
  TRY(const std::uint64_t size, (*file)->size());
  Bytes bytes(size, '\0');
  TRY(read_stored(**file, std::span(bytes.data(), bytes.size()), 0, deadline));
  if (!is_whole(bytes))
    return Error{ErrorCode::corrupt, path + " of the data directory is damaged"};
  const BytesView checked = BytesView(bytes).substr(0, size - kChecksumBytes);
  if (!checked.starts_with(first_line)) {
    return Error{ErrorCode::invalid_argument,
                 path + " of the data directory is of a later release"};
  }
  // The last run may have ended between the rename and its sync.
  TRY(disk.sync_directory("", deadline));
  return std::optional(Bytes(checked.substr(first_line.size())));
}

Result<void> CheckedFile::write(Disk& disk, BytesView content, Deadline deadline) const {
  const std::string next = path + ".tmp";
  Bytes bytes = first_line + Bytes(content);
  append_u64(bytes, hash64(bytes));
  TRY(const auto file, disk.open(next, OpenMode::create, deadline));
  TRY(file->truncate(0, deadline));
  TRY(file->pwrite(bytes, 0, deadline));
  TRY(file->sync(deadline));
  TRY(disk.rename(next, path, deadline));
  return disk.sync_directory("", deadline);
}

}  // namespace keelson::placement

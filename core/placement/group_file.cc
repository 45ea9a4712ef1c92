// Tested by tests/core/node/new_groups_test.cc and the scenario split_and_merge.
#include "core/placement/group_file.h"

#include <utility>

#include "core/placement/messages.h"

namespace keelson::placement {

namespace {

constexpr const char* kGroupsPath = "GROUPS";
constexpr const char* kNextGroupsPath = "GROUPS.tmp";
constexpr BytesView kGroupsFirstLine = "keelson groups 1\n";
constexpr std::size_t kGroupsChecksumBytes = 8;

Result<std::vector<NewGroup>> decode_file(BytesView bytes) {
  Error damaged{ErrorCode::corrupt, "GROUPS of the data directory is damaged"};
  if (bytes.size() < kGroupsChecksumBytes) return damaged;
  const BytesView content = bytes.substr(0, bytes.size() - kGroupsChecksumBytes);
  if (read_u64(bytes.substr(content.size())) != hash64(content)) return damaged;
  if (!content.starts_with(kGroupsFirstLine)) {
    return Error{ErrorCode::invalid_argument, "GROUPS of the data directory is of a later release"};
  }
  return decode_new_groups(content.substr(kGroupsFirstLine.size()));
}

}  // namespace

Result<void> GroupFile::open(Deadline deadline) {
  auto file = disk_.open(kGroupsPath, OpenMode::existing, deadline);
  if (!file && file.error().code == ErrorCode::not_found) return {};
  if (!file) return std::move(file).error();
  TRY(const std::uint64_t size, (*file)->size());
  Bytes bytes(size, '\0');
  TRY((*file)->pread(std::span(bytes.data(), bytes.size()), 0, deadline));
  TRY(groups_, decode_file(bytes));
  // The last run may have ended between the rename and its sync.
  return disk_.sync_directory("", deadline);
}

Result<void> GroupFile::append(const NewGroup& group, Deadline deadline) {
  std::vector<NewGroup> next = groups_;
  next.push_back(group);
  Bytes bytes = Bytes(kGroupsFirstLine) + encode(next);
  append_u64(bytes, hash64(bytes));
  TRY(const auto file, disk_.open(kNextGroupsPath, OpenMode::create, deadline));
  TRY(file->truncate(0, deadline));
  TRY(file->pwrite(bytes, 0, deadline));
  TRY(file->sync(deadline));
  TRY(disk_.rename(kNextGroupsPath, kGroupsPath, deadline));
  TRY(disk_.sync_directory("", deadline));
  groups_ = std::move(next);
  return {};
}

Result<void> GroupFile::remove(Deadline deadline) {
  auto removed = disk_.remove(kGroupsPath, deadline);
  if (!removed && removed.error().code != ErrorCode::not_found) return removed;
  groups_.clear();
  return disk_.sync_directory("", deadline);
}

}  // namespace keelson::placement

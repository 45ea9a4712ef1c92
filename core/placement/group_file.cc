// Tested by tests/core/node/new_groups_test.cc and the scenario split_and_merge.
#include "core/placement/group_file.h"

#include <utility>

#include "core/placement/checked_file.h"
#include "core/placement/messages.h"

namespace keelson::placement {

namespace {

CheckedFile groups_file() {
  return {"GROUPS", "keelson groups 1\n"};
}

}  // namespace

Result<void> GroupFile::open(Deadline deadline) {
  TRY(const auto content, groups_file().read(disk_, deadline));
  if (!content) return {};
  TRY(groups_, decode_new_groups(*content));
  return {};
}

Result<void> GroupFile::append(const NewGroup& group, Deadline deadline) {
  std::vector<NewGroup> next = groups_;
  next.push_back(group);
  TRY(groups_file().write(disk_, encode(next), deadline));
  groups_ = std::move(next);
  return {};
}

Result<void> GroupFile::remove(Deadline deadline) {
  auto removed = disk_.remove(groups_file().path, deadline);
  if (!removed && removed.error().code != ErrorCode::not_found) return removed;
  groups_.clear();
  return disk_.sync_directory("", deadline);
}

}  // namespace keelson::placement

// Tested by tests/core/state/damaged_database_test.cc.
#include "core/state/uncopied_flag.h"

namespace keelson::kv {

namespace {

std::string path_in(const std::string& folder) {
  return folder + "/" + UncopiedFlag::kName;
}

}  // namespace

Result<bool> UncopiedFlag::is_in(Disk& disk, const std::string& folder, const std::string& suffix) {
  const auto file = disk.open(path_in(folder) + suffix, OpenMode::existing, Deadline::never());
  if (file || file.error().code == ErrorCode::not_found) return file.has_value();
  return file.error();
}

Result<void> UncopiedFlag::load() {
  TRY(is_set_, is_in(disk_, folder_, ""));
  return {};
}

Result<void> UncopiedFlag::set() {
  if (is_set_) return {};
  const auto file = disk_.open(path_in(folder_), OpenMode::create, Deadline::never());
  const auto done = file ? disk_.sync_directory(folder_, Deadline::never()) : file.error();
  is_set_ = done.has_value();
  // A disk without room for a name gets that room only by a cut of the log.
  return done || done.error().code == ErrorCode::no_space ? Result<void>() : done;
}

// The removal needs no sync, because a flag that comes back only makes a recovery doubt more.
Result<void> UncopiedFlag::clear() {
  if (!is_set_) return {};
  TRY(files_.sync_database());
  is_set_ = false;
  const auto done = disk_.remove(path_in(folder_), Deadline::never());
  return done || done.error().code == ErrorCode::not_found ? Result<void>() : done;
}

}  // namespace keelson::kv

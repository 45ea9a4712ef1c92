// Tested by tests/core/node/damage_table_test.cc.
#include "core/node/small_files.h"

#include <string>

#include "core/placement/checked_file.h"
#include "core/runtime/bad_sectors.h"
#include "core/storage/data_directory.h"
#include "core/storage/wal_outline.h"

namespace keelson {

namespace {

constexpr const char* kSmallFiles[] = {"IDENTITY", "GROUPS", "SHAPE"};

std::string path_in(const std::string& folder, const std::string& name) {
  return folder.empty() ? name : folder + "/" + name;
}

// Errors: not_found, corrupt, io_error.
Result<Bytes> read_small_file(Disk& disk, const std::string& folder, const std::string& name,
                              Deadline deadline) {
  TRY(const auto file, disk.open(path_in(folder, name), OpenMode::existing, deadline));
  TRY(const std::uint64_t size, file->size());
  Bytes bytes(size, '\0');
  TRY(read_stored(*file, bytes, 0, deadline));
  if (name == "IDENTITY") {
    TRY(storage::decode_identity(bytes));
  } else if (!placement::CheckedFile::is_whole(bytes)) {
    return Error{ErrorCode::corrupt, name + " fails its checksum"};
  }
  return bytes;
}

Result<void> write_small_file(Disk& disk, const std::string& folder, const std::string& name,
                              BytesView bytes, Deadline deadline) {
  const std::string path = path_in(folder, name);
  if (!folder.empty()) TRY(disk.create_directory(folder, deadline));
  TRY(const auto file, disk.open(path + ".tmp", OpenMode::create, deadline));
  TRY(file->truncate(0, deadline));
  TRY(file->pwrite(bytes, 0, deadline));
  TRY(file->sync(deadline));
  return disk.rename(path + ".tmp", path, deadline);
}

}  // namespace

Result<void> restore_small_files(Env& env, Deadline deadline) {
  // An operator who has removed the log as well wants an empty directory.
  const auto log = env.disk.list("wal", deadline);
  if (!log || log->empty()) return {};
  for (const std::string name : kSmallFiles) {
    const auto own = read_small_file(env.disk, "", name, deadline);
    if (own) continue;
    const Error& error = own.error();
    if (error.code != ErrorCode::corrupt && error.code != ErrorCode::not_found) continue;
    const auto copy = read_small_file(env.disk, storage::kCopiesFolder, name, deadline);
    // Only IDENTITY is sure to have existed.
    const bool is_needed = error.code == ErrorCode::corrupt || name == "IDENTITY";
    if (is_needed && !copy && copy.error().code == ErrorCode::io_error) return copy.error();
    if (!copy) continue;
    TRY(write_small_file(env.disk, "", name, *copy, deadline));
    TRY(env.disk.sync_directory("", deadline));
    SOMETIMES(env.marks, "node: a file was restored from its copy");
    env.log.event("node", name + " is restored from its copy: " + error.message);
  }
  return {};
}

Result<void> copy_small_file(Disk& disk, const std::string& name, Deadline deadline) {
  const std::string folder = storage::kCopiesFolder;
  const auto own = read_small_file(disk, "", name, deadline);
  if (!own && own.error().code == ErrorCode::io_error) return own.error();
  if (!own) return {};
  const auto copy = read_small_file(disk, folder, name, deadline);
  if (copy && *copy == *own) return {};
  if (!write_small_file(disk, folder, name, *own, deadline)) {
    if (!copy) return {};
    TRY(disk.remove(path_in(folder, name), deadline));  // It is outdated.
  }
  return disk.sync_directory(folder, deadline);
}

Result<void> copy_small_files(Disk& disk, Deadline deadline) {
  for (const char* const name : kSmallFiles) TRY(copy_small_file(disk, name, deadline));
  return {};
}

}  // namespace keelson

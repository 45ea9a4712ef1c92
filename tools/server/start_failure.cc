// Tested by tests/tools/server/start_failure_test.cc and tests/real/server/startup_test.py.
#include "tools/server/start_failure.h"

#include <errno.h>
#include <mntent.h>
#include <sys/statvfs.h>

#include <cstdio>
#include <filesystem>
#include <memory>

#include "core/base/check.h"
#include "tools/common/restore_marks.h"

namespace keelson::server {

namespace {

// True if `path` is `folder` or below it.
bool is_in(const std::string& path, const std::string& folder) {
  if (folder == "/") return path.starts_with('/');
  return path.starts_with(folder) && (path.size() == folder.size() || path[folder.size()] == '/');
}

// The deepest place of the table that has the path in it; empty: none.
std::string place_of(const std::string& path, const std::string& table) {
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(setmntent(table.c_str(), "re"),
                                                             &endmntent);
  std::string deepest;
  if (file == nullptr) return deepest;
  mntent entry;
  char text[4096];
  while (getmntent_r(file.get(), &entry, text, sizeof text) != nullptr) {
    const std::string place = entry.mnt_dir;
    if (is_in(path, place) && place.size() > deepest.size()) deepest = place;
  }
  return deepest;
}

}  // namespace

int exit_code_of(ErrorCode code) {
  switch (code) {
    case ErrorCode::invalid_argument:  // A flag, a file, a directory of another node or cluster.
    case ErrorCode::unsupported:       // Data written by a later version.
      return kNeedsAPerson;
    case ErrorCode::unavailable:  // An address, a port, a name server; a disk that is not mounted.
    case ErrorCode::not_found:    // A file that a flag names.
    case ErrorCode::no_space:     // Somebody deletes something.
    case ErrorCode::io_error:     // A disk that is reached by a network, or is read-only for now.
    case ErrorCode::corrupt:      // A read error may be gone at the next start.
    case ErrorCode::timed_out:
    case ErrorCode::connection_lost:
    case ErrorCode::not_leader:
    case ErrorCode::conflict:
      return kMayPass;
  }
  CHECK(false && "not an error code");
  return kMayPass;
}

ErrorCode code_of_unreadable(int error) {
  const bool is_for_a_person = error == EACCES || error == EPERM || error == EISDIR ||
                               error == ENAMETOOLONG || error == ELOOP || error == EINVAL;
  return is_for_a_person ? ErrorCode::invalid_argument : ErrorCode::not_found;
}

Result<void> check_is_mounted(const std::string& directory, const std::string& fstab,
                              const std::string& mounts) {
  std::error_code failure;
  if (std::filesystem::exists(directory + "/IDENTITY", failure)) return {};
  const auto path = std::filesystem::weakly_canonical(directory, failure);
  if (failure) return {};  // Opening it will say what is wrong.
  const std::string wanted = place_of(path, fstab);
  if (wanted.size() <= place_of(path, mounts).size()) return {};
  return Error{ErrorCode::unavailable, "data-dir: " + directory + " has no data, and " + wanted +
                                           ", for which there is a disk in " + fstab +
                                           ", is not mounted yet"};
}

Result<void> check_is_not_read_only(const std::string& flag, const std::string& directory) {
  std::error_code failure;
  std::filesystem::path path = std::filesystem::absolute(directory, failure);
  struct statvfs about = {};
  // The directory may have to be created first.
  while (statvfs(path.c_str(), &about) != 0 && path.has_relative_path()) path = path.parent_path();
  if ((about.f_flag & ST_RDONLY) == 0) return {};
  return Error{ErrorCode::io_error,
               flag + ": " + directory +
                   " is on a read-only file system. Under systemd, create the directory, and add "
                   "it to ReadWritePaths with `systemctl edit keelson`"};
}

Result<void> check_is_not_restoring(const std::string& directory) {
  std::error_code failure;
  if (std::filesystem::exists(directory + "/IDENTITY", failure)) return {};
  const RestoreMarks marks(directory);
  for (const std::filesystem::path& mark : {marks.inside, marks.beside}) {
    if (!std::filesystem::exists(mark, failure)) continue;
    return Error{ErrorCode::unavailable,
                 "data-dir: a restore into " + directory +
                     " has not finished. Wait for it, or run `keelsonctl restore` again. To start "
                     "without its data, empty the directory and remove " +
                     mark.string()};
  }
  return {};
}

}  // namespace keelson::server

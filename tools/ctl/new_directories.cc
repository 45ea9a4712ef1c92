// Tested by tests/real/operations/test_backup_files.py and operator_test.py.
#include "tools/ctl/new_directories.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <set>

#include "tools/ctl/backup_file.h"

namespace keelson::ctl {

namespace files = std::filesystem;

namespace {

using FileNames = std::set<std::string>;

FileNames restored_names() {
  return {"IDENTITY", "IDENTITY.tmp", "KEYS_REQUIRED", "KEYS_REQUIRED.tmp", "LOCK", "state", "wal"};
}

FileNames names_in(const files::path& directory) {
  FileNames names;
  std::error_code code;
  for (files::directory_iterator each(directory, code), end; each != end; each.increment(code)) {
    names.insert(each->path().filename());
  }
  return names;
}

Result<void> check_has_only(const files::path& directory, const FileNames& allowed) {
  std::error_code code;
  if (!files::exists(directory, code)) return {};
  if (files::is_directory(directory, code) && std::ranges::includes(allowed, names_in(directory))) {
    return {};
  }
  return Error{ErrorCode::invalid_argument,
               directory.string() + " already exists: remove it, or name another directory"};
}

Result<void> remove_restored(const files::path& directory) {
  for (const std::string& name : restored_names()) {
    std::error_code code;
    files::remove_all(directory / name, code);
    if (!code) continue;
    return Error{ErrorCode::io_error,
                 "cannot remove " + (directory / name).string() + ": " + code.message()};
  }
  return {};
}

// Creates the directory and its parents durably.
Result<void> make_private(const files::path& directory) {
  std::error_code code;
  if (directory.empty() || files::exists(directory, code)) return {};
  TRY(make_private(directory.parent_path()));
  if (mkdir(directory.c_str(), 0700) != 0 && errno != EEXIST)
    return failed("cannot make", directory);
  return sync_directory_of(directory);
}

Result<void> move_durably(const files::path& from, const files::path& to) {
  if (rename(from.c_str(), to.c_str()) != 0) return failed("cannot name", to);
  return sync_directory_of(to);
}

// The identity comes last: before it is there, the directory is no node's.
Result<void> move_up(const files::path& from, const files::path& to) {
  for (const std::string& name : names_in(from)) {
    if (name != "IDENTITY") TRY(move_durably(from / name, to / name));
  }
  TRY(move_durably(from / "IDENTITY", to / "IDENTITY"));
  std::error_code ignored;
  files::remove(from, ignored);
  return {};
}

}  // namespace

Result<void> NewDirectories::add(NodeId node, const std::string& directory) {
  const RestoreMarks marks(directory);
  std::error_code code;
  const bool is_inside = files::exists(marks.directory, code);
  const files::path temporary = is_inside ? marks.inside : marks.beside;
  const bool was_marked = files::exists(temporary, code);
  FileNames allowed = {"lost+found", marks.inside.filename()};
  // An earlier restore may have ended while it moved its files up.
  if (files::exists(marks.inside / "IDENTITY", code)) {
    allowed.insert({"KEYS_REQUIRED", "LOCK", "state", "wal"});
  }
  TRY(check_has_only(marks.directory, allowed));
  TRY(check_has_only(temporary, restored_names()));
  TRY(make_private(temporary));
  auto lock = std::make_unique<Descriptor>(::open(temporary.c_str(), O_RDONLY | O_CLOEXEC));
  if (flock(lock->number(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
    return Error{ErrorCode::invalid_argument, directory + " is already being restored"};
  }
  TRY(check_has_only(marks.directory, allowed));  // The lock's last holder may have just finished.
  places_.emplace(node, Place{marks, temporary, was_marked, std::move(lock)});
  TRY(remove_restored(marks.directory));
  return remove_restored(temporary);
}

Result<void> NewDirectories::keep() {
  for (const auto& [node, place] : places_) {
    const auto move = place.temporary == place.marks.inside ? move_up : move_durably;
    TRY(move(place.temporary, place.marks.directory));
  }
  return {};
}

void NewDirectories::give_up() {
  for (const auto& [node, place] : places_) (void)remove_restored(place.temporary);
}

void NewDirectories::withdraw() {
  give_up();
  for (const auto& [node, place] : places_) {
    std::error_code ignored;
    if (!place.was_marked) files::remove(place.temporary, ignored);
  }
}

}  // namespace keelson::ctl

// Tested by tests/net/posix_disk_test.cc.
#include "net/file_watch.h"

#include <sys/stat.h>

#include <cerrno>
#include <filesystem>
#include <utility>

namespace keelson {

FileWatch::FileWatch(const std::string& directory) {
  std::error_code code;
  directory_ = std::filesystem::absolute(directory, code) / "";
}

void FileWatch::add(const std::string& path, const std::shared_ptr<Descriptor>& file) {
  std::erase_if(files_, [](const auto& each) { return each.second.file.expired(); });
  files_.emplace(path, Watched{file, file->number()});
}

void FileWatch::on_renamed(const std::string& from, const std::string& to) {
  if (from == to) return;
  files_.erase(to);
  for (const auto& [path, watched] : std::exchange(files_, {})) {
    const bool has_moved = path == from || path.starts_with(from + "/");
    files_.emplace(has_moved ? to + path.substr(from.size()) : path, watched);
  }
}

Result<void> FileWatch::check(const Descriptor& synced, Instant now) {
  const bool checks_all = now >= check_all_at_;
  for (auto& [path, watched] : files_) {
    if (checks_all || watched.number == synced.number()) TRY(check_one(path, watched));
  }
  if (checks_all) check_all_at_ = now + std::chrono::seconds(1);
  return {};
}

Result<void> FileWatch::check_one(const std::string& path, Watched& watched) const {
  const std::shared_ptr<Descriptor> file = watched.file.lock();
  if (file == nullptr) return {};
  const std::string name = directory_ + path;
  struct stat named {};
  if (stat(name.c_str(), &named) == 0) {
    if (named.st_ino == watched.inode) return {};
    struct stat opened {};
    if (fstat(file->number(), &opened) == 0) watched.inode = opened.st_ino;
    if (named.st_ino == watched.inode) return {};
  } else if (errno != ENOENT && errno != ENOTDIR) {
    return {};  // Another error says nothing about the name.
  }
  return Error{ErrorCode::io_error, name + " was removed or replaced while the node was running"};
}

}  // namespace keelson

// FileWatch: notices that a file in use was removed, moved or replaced by another process.
//
// Writes and syncs of such a file still succeed, but no restart would find what they stored.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "core/base/result.h"
#include "core/runtime/clock.h"
#include "net/descriptor.h"

namespace keelson {

class FileWatch {
 public:
  // All paths are relative to `directory`.
  explicit FileWatch(const std::string& directory);

  // Watches the file until it is closed.
  void add(const std::string& path, const std::shared_ptr<Descriptor>& file);
  // This process has changed the name of a file or directory itself.
  void on_removed(const std::string& path) { files_.erase(path); }
  void on_renamed(const std::string& from, const std::string& to);

  // Checks the file that was synced, and once a second all others. Errors: io_error.
  Result<void> check(const Descriptor& synced, Instant now);

 private:
  struct Watched {
    std::weak_ptr<Descriptor> file;
    int number = -1;
    std::uint64_t inode = 0;
  };

  Result<void> check_one(const std::string& path, Watched& watched) const;

  std::string directory_;
  std::multimap<std::string, Watched> files_;
  Instant check_all_at_;
};

}  // namespace keelson

// FileLocks: the advisory locks on one inode.
#pragma once

#include <cstdint>
#include <vector>

#include "sim/disk/disk_harm.h"

namespace keelson::packaged {

struct LockOwner {
  // The locks of flock() and those of fcntl() do not see each other.
  enum class Kind { flock, process, description };

  Kind kind;
  std::uint64_t id;  // Of the process, or else of the description.

  bool operator==(const LockOwner&) const = default;
};

struct FileLock {
  LockOwner owner;
  sim::ByteRange range;  // It ends at UINT64_MAX if it reaches to the end of the file.
  bool is_exclusive;
};

class FileLocks {
 public:
  // Returns a lock of another owner that is in the way, or null.
  const FileLock* conflict(const FileLock& wanted) const;
  // Replaces the owner's locks in that range. REQUIRES: there is no conflict.
  void set(FileLock lock);
  // False if the owner had no lock there.
  bool release(LockOwner owner, sim::ByteRange range);
  bool holds(const FileLock& lock) const;
  const std::vector<FileLock>& all() const { return locks_; }

 private:
  // Those of one owner are together and ordered by range, as in Linux: F_GETLK reports the first.
  std::vector<FileLock> locks_;
};

}  // namespace keelson::packaged

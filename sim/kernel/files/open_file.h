// Opens files by their paths. OpenFile is a description that open() has made. By itself it serves
// O_PATH.
#pragma once

#include <fcntl.h>

#include "sim/kernel/files/inode.h"
#include "sim/kernel/files/walk.h"

namespace keelson::packaged {

class OpenFile : public Description {
 public:
  OpenFile(LinkPtr link, int its_flags);
  ~OpenFile() override;

  const LinkPtr& link() const { return link_; }
  Inode& inode() const { return *link_->inode; }

  // Works like flock(). Suspends.
  Outcome flock(Thread& thread, int operation);
  // Returns the locks on its file that belong to this description or to the process.
  std::vector<FileLock> locks_of(const Process& process) const;
  // Works like fsync(). By default -EINVAL.
  virtual Outcome sync();
  // Works like fdatasync().
  virtual Outcome sync_data() { return sync(); }
  // Works like syncfs().
  Outcome sync_volume();

  Outcome fcntl(Thread& thread, int command, std::uint64_t argument) override;
  void on_close(Process& process) override;
  std::uint32_t ready() const override;
  bool can_be_polled() const override { return false; }
  void fill(struct stat& about) const override { inode().fill(about); }
  std::string name() const override { return link_->shown_path(); }

 protected:
  // Sets the position as lseek() does, in a file of this size.
  Outcome seek_within(std::uint64_t size, std::int64_t offset, int whence);

  std::uint64_t position_ = 0;

 private:
  Outcome control_lock(Thread& thread, int command, std::uint64_t address);
  Outcome range_of(const struct flock& request, sim::ByteRange& range) const;
  Outcome acquire(Thread& thread, const FileLock& lock, bool waits);
  void release(LockOwner owner, sim::ByteRange range);

  const LinkPtr link_;
  const std::uint64_t number_;
  std::uint64_t known_volume_errors_ = 0;  // sync_volume() reports only later failed syncs.
  // Processes that have locked through it and not closed it. A power loss closes nothing, and their
  // locks in a shared volume must go all the same.
  std::set<std::uint64_t> lockers_;
};

// Opening files by their paths.
// Works like openat(), without making a descriptor. Suspends.
Outcome open_path(Thread& thread, int directory, const std::string& path, int flags, mode_t mode,
                  std::shared_ptr<Description>& opened);

}  // namespace keelson::packaged

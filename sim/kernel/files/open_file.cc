// Tested by tests/sim/kernel/both/locks_checks.py.
#include "sim/kernel/files/open_file.h"

#include <sys/epoll.h>
#include <sys/file.h>
#include <sys/inotify.h>
#include <unistd.h>

#include <utility>

#include "core/base/check.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/descriptors/pipe.h"
#include "sim/kernel/files/channel_files.h"
#include "sim/kernel/files/file_data.h"
#include "sim/kernel/files/inotify.h"
#include "sim/kernel/files/names.h"
#include "sim/kernel/files/regular_file.h"
#include "sim/kernel/files/special_files.h"
#include "sim/kernel/files/terminal.h"
#include "sim/kernel/files/volume.h"
#include "sim/kernel/tracing/memory.h"
#include "sim/machine.h"

namespace keelson::packaged {

namespace {

// Process ids repeat on machines that share a volume, so an owner's id also has the machine's.
constexpr std::uint64_t kIdsPerMachine = std::uint64_t{1} << 22;

LockOwner lock_owner(const Process& process) {
  return {LockOwner::Kind::process,
          process.kernel.machine.index() * kIdsPerMachine + static_cast<std::uint64_t>(process.id)};
}

// Records for whom a process waits, as long as it does.
class LockWait {
 public:
  LockWait(std::multimap<int, int>& waits, int waiter)
      : waits_(waits), entry_(waits.emplace(waiter, 0)) {}
  ~LockWait() { waits_.erase(entry_); }
  LockWait(const LockWait&) = delete;
  LockWait& operator=(const LockWait&) = delete;

  // Returns false if the holder waits, perhaps through others, for this process.
  bool wait_for(const LockOwner& holder) {
    constexpr int kMaxChain = 10;  // Linux has the same limit.
    entry_->second = holder.kind == LockOwner::Kind::process ? static_cast<int>(holder.id) : 0;
    int next = entry_->second;
    for (int step = 0; step <= kMaxChain && next != entry_->first; ++step) {
      const auto found = waits_.find(next);
      if (found == waits_.end()) return true;
      next = found->second;
    }
    return next != entry_->first;
  }

 private:
  std::multimap<int, int>& waits_;
  const std::multimap<int, int>::iterator entry_;
};

struct flock describe_lock(const FileLock& lock) {
  const bool is_of_process = lock.owner.kind == LockOwner::Kind::process;
  struct flock about = {};
  about.l_type = lock.is_exclusive ? F_WRLCK : F_RDLCK;
  about.l_start = static_cast<off_t>(lock.range.begin);
  about.l_len = lock.range.end == UINT64_MAX ? 0 : static_cast<off_t>(lock.range.size());
  about.l_pid = is_of_process ? static_cast<pid_t>(lock.owner.id % kIdsPerMachine) : -1;
  return about;
}

// Tested by tests/sim/kernel/both/files_checks.py and random_files.py.

constexpr int kTemporaryBit = O_TMPFILE & ~O_DIRECTORY;
constexpr int kPathFlags = O_PATH | O_DIRECTORY | O_NOFOLLOW;
constexpr int kKeptFlags =
    O_ACCMODE | O_APPEND | O_NONBLOCK | O_SYNC | O_DIRECT | O_NOATIME | O_NOFOLLOW | O_TMPFILE;

bool opens_for_writing(int flags) {
  return (flags & O_ACCMODE) != O_RDONLY || (flags & O_TRUNC) != 0;
}

Outcome check_may_open(const Credentials& who, const Link& link, int flags) {
  const Inode& inode = *link.inode;
  if ((flags & O_DIRECTORY) != 0 && !inode.is_directory()) return -ENOTDIR;
  if (inode.type() == S_IFLNK) return -ELOOP;
  if (inode.is_directory() && opens_for_writing(flags)) return -EISDIR;
  if (inode.data && opens_for_writing(flags) && link.is_read_only()) return -EROFS;
  const int wanted =
      ((flags & O_ACCMODE) != O_WRONLY ? R_OK : 0) | (opens_for_writing(flags) ? W_OK : 0);
  if (!inode.permits(who, wanted)) return -EACCES;
  return (flags & O_NOATIME) != 0 && !inode.is_owned_by(who) ? -EPERM : 0;
}

// For a path such as /dev/stderr, whose descriptor has no path of its own.
Outcome open_again(Thread& thread, const std::shared_ptr<Description>& description, int flags,
                   std::shared_ptr<Description>& opened) {
  if ((flags & O_DIRECTORY) != 0) return -ENOTDIR;
  const Outcome outcome =
      reopen_pipe(thread, *description, (flags & kKeptFlags) | kLargeFile, opened);
  struct stat about = {};
  description->fill(about);
  if (outcome != -ENXIO || (!S_ISFIFO(about.st_mode) && !S_ISCHR(about.st_mode))) return outcome;
  opened = description;  // The program's standard output or error.
  return 0;
}

Outcome open_regular(Thread& thread, const LinkPtr& link, int flags,
                     std::shared_ptr<Description>& opened) {
  const int kept = (flags & kKeptFlags) | kLargeFile;
  if (link->inode->generated) {
    if (opens_for_writing(flags) && (link->inode->attributes().mode & 0222) == 0) return -EACCES;
    opened = std::make_shared<GeneratedFile>(link, kept);
    return 0;
  }
  std::shared_ptr<RegularFile> file;
  Outcome outcome = RegularFile::open(link, kept, file);
  if (outcome == 0 && (flags & O_TRUNC) != 0) {
    std::shared_ptr<RegularFile> writer = file;
    if (!file->is_writable()) outcome = RegularFile::open(link, O_WRONLY, writer);
    if (outcome == 0) outcome = writer->truncate(thread, 0);
  }
  if (outcome == 0) opened = std::move(file);
  return outcome;
}

Outcome open_link(Thread& thread, const LinkPtr& link, int flags,
                  std::shared_ptr<Description>& opened) {
  const InodePtr inode = link->inode;
  const int kept = (flags & kKeptFlags) | kLargeFile;
  if (inode->type() == S_IFREG) return open_regular(thread, link, flags, opened);
  if ((flags & O_DIRECT) != 0) return -EINVAL;
  if (inode->is_directory()) {
    opened = std::make_shared<OpenDirectory>(link, kept);
    return 0;
  }
  if (inode->type() == S_IFIFO) {
    // Another container may wait for this end. It runs only after the end is open.
    if (inode->volume.context.users.size() > 1) inode->volume.context.wake_users();
    const Fifo fifo{inode->pipe, link->path(), [inode](struct stat& about) { inode->fill(about); }};
    return open_fifo(thread, fifo, kept, opened);
  }
  if (ChannelFile::is_device(*inode)) {
    opened = std::make_shared<ChannelFile>(link, kept);
    return 0;
  }
  if (inode->type() != S_IFCHR) return -ENXIO;
  const std::uint64_t device = inode->attributes().device;
  if (device == kTerminalMultiplexer) return open_terminal_master(thread, link, kept, opened);
  if (major(device) == kTerminalDevices) return open_terminal(link, kept, opened);
  if (!OpenDevice::exists(device)) return -ENXIO;
  opened = std::make_shared<OpenDevice>(link, kept);
  return 0;
}

Outcome open_unnamed(Thread& thread, const LinkPtr& directory, int flags, mode_t mode,
                     std::shared_ptr<Description>& opened) {
  const Process& process = thread.process;
  if (!directory->inode->is_directory()) return -ENOTDIR;
  if (directory->is_read_only()) return -EROFS;
  if (!directory->inode->permits(process.credentials, W_OK | X_OK)) return -EACCES;
  if (directory->inode->generated) return -EOPNOTSUPP;
  if (directory->is_removed) return -EPERM;
  const InodePtr inode = new_inode_in(*directory, process.credentials,
                                      {.mode = S_IFREG | (mode & ~process.paths.umask)});
  inode->may_get_name = (flags & O_EXCL) == 0;
  const std::string name = "#" + std::to_string(inode->attributes().number);
  return open_link(thread, std::make_shared<Link>(Link{inode, directory, name, true}),
                   flags & ~O_TRUNC, opened);
}

}  // namespace

OpenFile::OpenFile(LinkPtr link, int its_flags)
    : Description(link->inode->volume.context.kernel()),
      link_(std::move(link)),
      number_(++inode().volume.context.last_description) {
  flags = its_flags;
  if (const auto* const disk = inode().volume.disk()) known_volume_errors_ = disk->failed_syncs();
  if ((flags & O_PATH) == 0) notify(*link_, IN_OPEN);
}

OpenFile::~OpenFile() {
  if ((flags & O_PATH) != 0) return;
  release({LockOwner::Kind::flock, number_}, kWholeFile);
  release({LockOwner::Kind::description, number_}, kWholeFile);
  for (const std::uint64_t id : lockers_) release({LockOwner::Kind::process, id}, kWholeFile);
  notify(*link_, is_writable() ? IN_CLOSE_WRITE : IN_CLOSE_NOWRITE);
}

void OpenFile::on_close(Process& process) {
  if ((flags & O_PATH) != 0) return;
  const LockOwner owner = lock_owner(process);
  lockers_.erase(owner.id);
  release(owner, kWholeFile);
}

std::vector<FileLock> OpenFile::locks_of(const Process& process) const {
  std::vector<FileLock> locks = inode().locks.all();
  std::erase_if(locks, [&](const FileLock& lock) {
    return lock.owner.kind == LockOwner::Kind::process ? lock.owner != lock_owner(process)
                                                       : lock.owner.id != number_;
  });
  return locks;
}

std::uint32_t OpenFile::ready() const {
  return EPOLLIN | EPOLLOUT | EPOLLRDNORM | EPOLLWRNORM;
}

Outcome OpenFile::sync() {
  return -EINVAL;
}

Outcome OpenFile::sync_volume() {
  const Outcome synced = inode().volume.sync_all();
  const sim::KernelDisk* const disk = inode().volume.disk();
  if (disk == nullptr) return synced;
  const std::uint64_t errors = disk->failed_syncs();
  return std::exchange(known_volume_errors_, errors) == errors ? synced : -EIO;
}

Outcome OpenFile::seek_within(std::uint64_t size, std::int64_t offset, int whence) {
  if (whence != SEEK_SET && whence != SEEK_CUR && whence != SEEK_END) return -EINVAL;
  const std::uint64_t from = whence == SEEK_SET ? 0 : whence == SEEK_CUR ? position_ : size;
  std::int64_t position = 0;
  if (__builtin_add_overflow(from, offset, &position) || position < 0) return -EINVAL;
  position_ = static_cast<std::uint64_t>(position);
  return position;
}

Outcome OpenFile::flock(Thread& thread, int operation) {
  const FileLock lock{{LockOwner::Kind::flock, number_}, kWholeFile, (operation & LOCK_EX) != 0};
  const bool unlocks = (operation & LOCK_UN) != 0;
  if (!unlocks && inode().locks.holds(lock)) return 0;
  release(lock.owner, kWholeFile);  // A conversion is not atomic on Linux either.
  return unlocks ? 0 : acquire(thread, lock, (operation & LOCK_NB) == 0);
}

Outcome OpenFile::fcntl(Thread& thread, int command, std::uint64_t argument) {
  switch (command) {
    case F_GETLK:
    case F_SETLK:
    case F_SETLKW:
    case F_OFD_GETLK:
    case F_OFD_SETLK:
    case F_OFD_SETLKW:
      return control_lock(thread, command, argument);
    case F_GETLEASE:
      return F_UNLCK;
    case F_SETLEASE:
      return kernel_.unsupported("fcntl(F_SETLEASE)", -EINVAL);
    case F_NOTIFY:
      return kernel_.unsupported("fcntl(F_NOTIFY)", -EINVAL);
    default:
      return -EINVAL;
  }
}

Outcome OpenFile::control_lock(Thread& thread, int command, std::uint64_t address) {
  auto request = read_value<struct flock>(thread.tracee(), address);
  if (!request) return -EFAULT;
  const bool is_of_description = command >= F_OFD_GETLK;
  const bool asks = command == F_GETLK || command == F_OFD_GETLK;
  const int type = request->l_type;
  if (asks && type != F_RDLCK && type != F_WRLCK) return -EINVAL;
  FileLock lock{{LockOwner::Kind::description, number_}, {}, type == F_WRLCK};
  if (!is_of_description) lock.owner = lock_owner(thread.process);
  if (const Outcome valid = range_of(*request, lock.range); valid < 0) return valid;
  if (type != F_RDLCK && type != F_WRLCK && type != F_UNLCK) return -EINVAL;
  if (!asks && ((type == F_RDLCK && !is_readable()) || (type == F_WRLCK && !is_writable()))) {
    return -EBADF;
  }
  if (is_of_description && request->l_pid != 0) return -EINVAL;
  if (asks) {
    const FileLock* const held = inode().locks.conflict(lock);
    request->l_type = F_UNLCK;
    return write_value(thread.tracee(), address, held != nullptr ? describe_lock(*held) : *request);
  }
  if (type != F_UNLCK) return acquire(thread, lock, command == F_SETLKW || command == F_OFD_SETLKW);
  release(lock.owner, lock.range);
  return 0;
}

Outcome OpenFile::range_of(const struct flock& request, sim::ByteRange& range) const {
  const int whence = request.l_whence;
  if (whence != SEEK_SET && whence != SEEK_CUR && whence != SEEK_END) return -EINVAL;
  const std::uint64_t size = inode().data ? inode().data->size() : 0;
  const std::uint64_t from = whence == SEEK_SET ? 0 : whence == SEEK_CUR ? position_ : size;
  std::int64_t begin = 0;
  if (__builtin_add_overflow(from, request.l_start, &begin)) return -EOVERFLOW;
  if (begin < 0 || (request.l_len < 0 && begin + request.l_len < 0)) return -EINVAL;
  if (request.l_len > 0 && request.l_len - 1 > INT64_MAX - begin) return -EOVERFLOW;
  const auto start = static_cast<std::uint64_t>(begin);
  const std::uint64_t other_end = start + static_cast<std::uint64_t>(request.l_len);
  range = {std::min(start, other_end), std::max(start, other_end)};
  if (request.l_len == 0 || range.end > INT64_MAX) range.end = UINT64_MAX;
  CHECK(range.begin < range.end);
  return 0;
}

Outcome OpenFile::acquire(Thread& thread, const FileLock& lock, bool waits) {
  std::optional<LockWait> wait;
  return attempt_or_wait(thread, waits, [&]() -> Outcome {
    const FileLock* const held = inode().locks.conflict(lock);
    if (held == nullptr) {
      inode().locks.set(lock);
      if (lock.owner.kind == LockOwner::Kind::process) lockers_.insert(lock.owner.id);
      // It may have replaced an exclusive lock.
      if (!lock.is_exclusive) inode().volume.context.wake_users();
      return 0;
    }
    if (!waits || lock.owner.kind != LockOwner::Kind::process) return -EAGAIN;
    if (!wait) wait.emplace(inode().volume.context.lock_waits, static_cast<int>(lock.owner.id));
    return wait->wait_for(held->owner) ? -EAGAIN : -EDEADLK;
  });
}

void OpenFile::release(LockOwner owner, sim::ByteRange range) {
  if (!inode().locks.release(owner, range)) return;
  // Those who waited for this process have yet to run. Until then they must not look deadlocked.
  for (auto& [waiter, holder] : inode().volume.context.lock_waits) {
    if (owner == LockOwner{LockOwner::Kind::process, static_cast<std::uint64_t>(holder)})
      holder = 0;
  }
  inode().volume.context.wake_users();
}

Outcome open_path(Thread& thread, int directory, const std::string& path, int flags, mode_t mode,
                  std::shared_ptr<Description>& opened) {
  if ((flags & O_PATH) != 0) flags &= kPathFlags;
  const bool creates = (flags & O_CREAT) != 0;
  const bool is_exclusive = creates && (flags & O_EXCL) != 0;
  const bool is_unnamed = (flags & kTemporaryBit) != 0;
  if (creates && (flags & O_DIRECTORY) != 0) return -EINVAL;
  if (is_unnamed && ((flags & O_DIRECTORY) == 0 || (flags & O_ACCMODE) == O_RDONLY)) return -EINVAL;
  mode &= ALLPERMS;

  LastLink last = (flags & O_NOFOLLOW) != 0 ? LastLink::keep : LastLink::follow;
  if (creates) {
    last = is_exclusive || last == LastLink::keep ? LastLink::create : LastLink::follow_to_create;
  }
  Place place;
  if (const Outcome found = locate(thread, directory, path, last, place); found < 0) return found;
  if (creates && place.has_name() && place.has_slash) return -EISDIR;
  if (!place.link) {
    if (!creates) return -ENOENT;
    Outcome outcome = create_node(thread.process, place, {.mode = S_IFREG | mode});
    if (outcome == 0) outcome = open_link(thread, place.link, flags & ~O_TRUNC, opened);
    return after_disk(place, outcome);
  }
  const Inode& inode = *place.link->inode;
  if (is_exclusive) return -EEXIST;
  if (is_unnamed) return open_unnamed(thread, place.link, flags, mode, opened);
  if (creates && inode.is_directory()) return -EISDIR;
  if ((flags & O_PATH) != 0) {
    if ((flags & O_DIRECTORY) != 0 && !inode.is_directory()) return -ENOTDIR;
    opened = std::make_shared<OpenFile>(place.link, flags);
    return 0;
  }
  if (inode.generated && inode.generated->description) {
    return open_again(thread, inode.generated->description, flags, opened);
  }
  if (const Outcome may = check_may_open(thread.process.credentials, *place.link, flags); may < 0)
    return may;
  return open_link(thread, place.link, flags, opened);
}

}  // namespace keelson::packaged

// System calls that open, create, remove and rename files, and that change where paths begin.
// Tested by tests/sim/kernel/both/files_checks.py and random_files.py.
#include <fcntl.h>
#include <linux/capability.h>
#include <sys/inotify.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdio>

#include "sim/kernel/core/kernel.h"
#include "sim/kernel/files/calls/file_calls.h"
#include "sim/kernel/files/file_system.h"
#include "sim/kernel/files/inotify.h"
#include "sim/kernel/files/names.h"

namespace keelson::packaged {

namespace {

constexpr auto kHere = static_cast<std::uint64_t>(AT_FDCWD);

Outcome call_openat(Thread& thread, const Arguments& call) {
  std::string path;
  if (const Outcome got = read_path(thread, call[1], path); got < 0) return got;
  DescriptorTable& descriptors = thread.process.descriptors;
  if (!descriptors.has_room()) return -EMFILE;
  std::shared_ptr<Description> opened;
  const int flags = call.as_int(2);
  const Outcome outcome = thread.kernel.files().open(thread, call.as_int(0), path, flags,
                                                     static_cast<mode_t>(call[3]), opened);
  return outcome < 0 ? outcome : descriptors.open(std::move(opened), (flags & O_CLOEXEC) != 0);
}

Outcome call_creat(Thread& thread, const Arguments& call) {
  return call_openat(thread,
                     {call.number, {kHere, call[0], O_CREAT | O_WRONLY | O_TRUNC, call[1]}});
}

Outcome create_at(Thread& thread, int directory, std::uint64_t path,
                  sim::FileAttributes attributes) {
  Place place;
  const Outcome found = locate(thread, directory, path, LastLink::create, place);
  return found < 0 ? found
                   : after_disk(place, create_node(thread.process, place, std::move(attributes)));
}

Outcome call_mkdirat(Thread& thread, const Arguments& call) {
  const auto mode = static_cast<mode_t>(call[2] & (ACCESSPERMS | S_ISVTX));
  return create_at(thread, call.as_int(0), call[1], {.mode = S_IFDIR | mode});
}

Outcome call_mknodat(Thread& thread, const Arguments& call) {
  auto mode = static_cast<mode_t>(call[2] & (S_IFMT | ALLPERMS));
  if ((mode & S_IFMT) == 0) mode |= S_IFREG;
  const bool is_device = S_ISCHR(mode) || S_ISBLK(mode);
  if (S_ISDIR(mode)) return -EPERM;
  if (!is_device && !S_ISREG(mode) && !S_ISFIFO(mode) && !S_ISSOCK(mode)) return -EINVAL;
  return create_at(thread, call.as_int(0), call[1],
                   {.mode = mode, .device = is_device ? call[3] & UINT32_MAX : 0});
}

Outcome call_symlinkat(Thread& thread, const Arguments& call) {
  std::string target;
  if (const Outcome got = read_path(thread, call[0], target); got < 0) return got;
  if (target.empty()) return -ENOENT;
  return create_at(thread, call.as_int(1), call[2], {.mode = S_IFLNK | 0777, .target = target});
}

Outcome call_symlink(Thread& thread, const Arguments& call) {
  return call_symlinkat(thread, {call.number, {call[0], kHere, call[1]}});
}

Outcome call_linkat(Thread& thread, const Arguments& call) {
  const int flags = call.as_int(4);
  const Credentials& who = thread.process.credentials;
  if ((flags & ~(AT_SYMLINK_FOLLOW | AT_EMPTY_PATH)) != 0) return -EINVAL;
  if ((flags & AT_EMPTY_PATH) != 0 && !who.can(CAP_DAC_READ_SEARCH)) return -ENOENT;
  const int at_flags =
      (flags & AT_EMPTY_PATH) | ((flags & AT_SYMLINK_FOLLOW) != 0 ? 0 : AT_SYMLINK_NOFOLLOW);
  LinkPtr existing;
  Place place;
  Outcome found = find_link(thread, call.as_int(0), call[1], at_flags, existing);
  if (found == 0) found = locate(thread, call.as_int(2), call[3], LastLink::create, place);
  return found < 0 ? found : after_disk(place, link_name(who, *existing, place));
}

Outcome call_link(Thread& thread, const Arguments& call) {
  return call_linkat(thread, {call.number, {kHere, call[0], kHere, call[1]}});
}

Outcome call_unlinkat(Thread& thread, const Arguments& call) {
  if ((call.as_int(2) & ~AT_REMOVEDIR) != 0) return -EINVAL;
  Place place;
  const Outcome found = locate(thread, call.as_int(0), call[1], LastLink::create, place);
  if (found < 0) return found;
  const Credentials& who = thread.process.credentials;
  const Outcome outcome =
      call.as_int(2) != 0 ? remove_directory(who, place) : unlink_name(who, place);
  place.link.reset();
  return after_disk(place, outcome);
}

Outcome call_renameat2(Thread& thread, const Arguments& call) {
  const auto flags = static_cast<unsigned>(call.number == SYS_renameat2 ? call[4] : 0);
  if (flags != 0 && flags != RENAME_NOREPLACE && flags != RENAME_EXCHANGE) return -EINVAL;
  Place from, to;
  Outcome found = locate(thread, call.as_int(0), call[1], LastLink::create, from);
  if (found == 0) found = locate(thread, call.as_int(2), call[3], LastLink::create, to);
  return found < 0 ? found
                   : after_disk(to, rename_name(thread.process.credentials, from, to, flags));
}

Outcome call_rename(Thread& thread, const Arguments& call) {
  return call_renameat2(thread, {call.number, {kHere, call[0], kHere, call[1]}});
}

Outcome call_readlinkat(Thread& thread, const Arguments& call) {
  if (call.as_int(3) <= 0) return -EINVAL;
  std::string path, target;
  LinkPtr link;
  Outcome outcome = read_path(thread, call[1], path);
  if (outcome == 0) {
    outcome = find_link(thread, call.as_int(0), path, AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH, link);
  }
  if (outcome < 0) return outcome;
  if (link->inode->type() != S_IFLNK) return path.empty() ? -ENOENT : -EINVAL;
  if (outcome = read_link(*link->inode, &thread, target); outcome < 0) return outcome;
  const BytesView given = BytesView(target).substr(0, static_cast<std::size_t>(call.as_int(3)));
  return thread.tracee().write(call[2], given) ? static_cast<Outcome>(given.size()) : -EFAULT;
}

// chdir(), fchdir() and chroot().
Outcome call_change_directory(Thread& thread, const Arguments& call) {
  Process& process = thread.process;
  LinkPtr link;
  if (call.number == SYS_fchdir && call.as_int(0) < 0) return -EBADF;
  const Outcome found = call.number == SYS_fchdir
                            ? find_link(thread, call.as_int(0), "", AT_EMPTY_PATH, link)
                            : find_link(thread, AT_FDCWD, call[0], 0, link);
  if (found < 0) return found;
  if (!link->inode->is_directory()) return -ENOTDIR;
  if (!link->inode->permits(process.credentials, X_OK)) return -EACCES;
  if (call.number == SYS_chroot && !process.credentials.can(CAP_SYS_CHROOT)) return -EPERM;
  (call.number == SYS_chroot ? process.paths.root : process.paths.working_directory) = link;
  return 0;
}

Outcome call_getcwd(Thread& thread, const Arguments& call) {
  const PathContext& paths = thread.process.paths;
  const Link& directory = *paths.working_directory;
  if (directory.is_removed) return -ENOENT;
  std::string path = directory.path(paths.root.get()) + '\0';
  if (!directory.is_at_or_below(*paths.root)) path.insert(0, "(unreachable)");
  if (path.size() > kMaxPathBytes) return -ENAMETOOLONG;
  if (path.size() > call[1]) return -ERANGE;
  return thread.tracee().write(call[0], path) ? static_cast<Outcome>(path.size()) : -EFAULT;
}

Outcome call_umask(Thread& thread, const Arguments& call) {
  return std::exchange(thread.process.paths.umask, static_cast<mode_t>(call[0] & ACCESSPERMS));
}

Outcome call_inotify_init(Thread& thread, const Arguments& call) {
  const int flags = call.number == SYS_inotify_init1 ? call.as_int(0) : 0;
  if ((flags & ~(IN_NONBLOCK | IN_CLOEXEC)) != 0) return -EINVAL;
  const auto inotify = std::make_shared<Inotify>(thread.kernel);
  inotify->flags = O_RDONLY | (flags & O_NONBLOCK);
  return thread.process.descriptors.open(inotify, (flags & IN_CLOEXEC) != 0);
}

Outcome call_inotify_add_watch(Thread& thread, const Arguments& call) {
  constexpr std::uint32_t kKnown = IN_ALL_EVENTS | IN_UNMOUNT | IN_Q_OVERFLOW | IN_IGNORED |
                                   IN_ONLYDIR | IN_DONT_FOLLOW | IN_EXCL_UNLINK | IN_MASK_ADD |
                                   IN_MASK_CREATE | IN_ISDIR | IN_ONESHOT;
  const auto mask = static_cast<std::uint32_t>(call[2]);
  if (mask == 0 || (mask & ~kKnown) != 0) return -EINVAL;
  if (!thread.process.descriptors.find(call.as_int(0))) return -EBADF;
  const auto inotify = thread.process.descriptors.find_as<Inotify>(call.as_int(0));
  if (!inotify || ((mask & IN_MASK_ADD) != 0 && (mask & IN_MASK_CREATE) != 0)) return -EINVAL;
  LinkPtr link;
  const int at_flags = (mask & IN_DONT_FOLLOW) != 0 ? AT_SYMLINK_NOFOLLOW : 0;
  if (const Outcome found = find_link(thread, AT_FDCWD, call[1], at_flags, link); found < 0)
    return found;
  if ((mask & IN_ONLYDIR) != 0 && !link->inode->is_directory()) return -ENOTDIR;
  if (!link->inode->permits(thread.process.credentials, R_OK)) return -EACCES;
  // A watch on a descriptor without a path would keep it open, and it may be this one.
  if (link->inode->generated) link->inode->generated->description.reset();
  return inotify->add_watch(link->inode, mask);
}

Outcome call_inotify_rm_watch(Thread& thread, const Arguments& call) {
  if (!thread.process.descriptors.find(call.as_int(0))) return -EBADF;
  const auto inotify = thread.process.descriptors.find_as<Inotify>(call.as_int(0));
  return inotify ? inotify->remove_watch(call.as_int(1)) : -EINVAL;
}

}  // namespace

Calls name_calls() {
  static constexpr NumberedCall kCalls[] = {
      {SYS_open, from_working_directory<call_openat, 3>},
      {SYS_openat, call_openat},
      {SYS_creat, call_creat},
      {SYS_mkdir, from_working_directory<call_mkdirat, 2>},
      {SYS_mkdirat, call_mkdirat},
      {SYS_mknod, from_working_directory<call_mknodat, 3>},
      {SYS_mknodat, call_mknodat},
      {SYS_symlink, call_symlink},
      {SYS_symlinkat, call_symlinkat},
      {SYS_link, call_link},
      {SYS_linkat, call_linkat},
      {SYS_unlink, from_working_directory<call_unlinkat, 1>},
      {SYS_rmdir, from_working_directory<call_unlinkat, 1, AT_REMOVEDIR>},
      {SYS_unlinkat, call_unlinkat},
      {SYS_rename, call_rename},
      {SYS_renameat, call_renameat2},
      {SYS_renameat2, call_renameat2, Support::partial, "RENAME_WHITEOUT is EINVAL."},
      {SYS_readlink, from_working_directory<call_readlinkat, 3>},
      {SYS_readlinkat, call_readlinkat},
      {SYS_chdir, call_change_directory},
      {SYS_fchdir, call_change_directory},
      {SYS_chroot, call_change_directory},
      {SYS_getcwd, call_getcwd},
      {SYS_umask, call_umask},
      {SYS_inotify_init, call_inotify_init},
      {SYS_inotify_init1, call_inotify_init},
      {SYS_inotify_add_watch, call_inotify_add_watch},
      {SYS_inotify_rm_watch, call_inotify_rm_watch},
  };
  return kCalls;
}

}  // namespace keelson::packaged

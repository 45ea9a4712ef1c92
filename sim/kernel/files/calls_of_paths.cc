// Tested by tests/sim/kernel/files_test.cc.
#include <fcntl.h>
#include <linux/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>

#include "core/base/check.h"
#include "sim/kernel/calls/calls.h"
#include "sim/kernel/kernel.h"
#include "sim/kernel/calls/memory.h"

namespace keelson::packaged {

namespace {

// Gives the absolute path of a text in the program's memory, which begins at an open directory or
// at the working directory.
Outcome find_path(const Thread& thread, int directory, std::uint64_t address, std::string& path) {
  const auto text = read_text(thread.tracee(), address);
  if (!text) return -EFAULT;
  if (text->empty()) return -ENOENT;
  if (text->starts_with('/')) {
    path = *text;
    return 0;
  }
  if (directory == AT_FDCWD) {
    path = thread.process.working_directory + "/" + *text;
    return 0;
  }
  const auto open = thread.process.find_as<posix::Directory>(directory);
  if (!open) return thread.process.find(directory) ? -ENOTDIR : -EBADF;
  path = "/" + open->path() + "/" + *text;
  return 0;
}

// Calls what(path) -> Outcome for the path that is argument `index`, whose directory is the one
// before it, or the working directory if `has_directory` is false.
template <typename What>
Outcome with_path(const Thread& thread, const Arguments& call, bool has_directory,
                  std::size_t index, const What& what) {
  std::string path;
  const int directory = has_directory ? call.as_int(index - 1) : AT_FDCWD;
  const Outcome found = find_path(thread, directory, call[index], path);
  return found < 0 ? found : what(path);
}

Files& files_of(const Thread& thread) {
  return thread.process.kernel.files;
}

Outcome open_path(Thread& thread, const std::string& path, int flags) {
  std::shared_ptr<posix::Description> opened;
  const Outcome outcome = files_of(thread).open(thread.process, path, flags, opened);
  return outcome < 0 ? outcome : thread.process.open(opened, (flags & O_CLOEXEC) != 0);
}

Outcome call_open(Thread& thread, const Arguments& call) {
  return with_path(thread, call, false, 0, [&](const std::string& path) {
    return open_path(thread, path, call.as_int(1));
  });
}

Outcome call_creat(Thread& thread, const Arguments& call) {
  return with_path(thread, call, false, 0, [&](const std::string& path) {
    return open_path(thread, path, O_CREAT | O_WRONLY | O_TRUNC);
  });
}

Outcome call_openat(Thread& thread, const Arguments& call) {
  return with_path(thread, call, true, 1, [&](const std::string& path) {
    return open_path(thread, path, call.as_int(2));
  });
}

Outcome stat_path(Thread& thread, const std::string& path, bool follows, std::uint64_t into) {
  struct stat about = {};
  const Outcome found = files_of(thread).stat(thread.process, path, follows, about);
  return found < 0 ? found : write_value(thread.tracee(), into, about);
}

Outcome call_stat(Thread& thread, const Arguments& call) {
  return with_path(thread, call, false, 0, [&](const std::string& path) {
    return stat_path(thread, path, call.number == SYS_stat, call[1]);
  });
}

// An empty path with AT_EMPTY_PATH means the open file itself.
bool means_open_file(const Thread& thread, const Arguments& call, int flags) {
  if ((flags & AT_EMPTY_PATH) == 0) return false;
  const auto text = read_text(thread.tracee(), call[1]);
  return text && text->empty();
}

Outcome find_about(Thread& thread, const Arguments& call, int flags, struct stat& about) {
  if (means_open_file(thread, call, flags)) {
    const auto open = thread.process.find(call.as_int(0));
    if (!open) return -EBADF;
    Files::fill(thread.process, *open, about);
    return 0;
  }
  return with_path(thread, call, true, 1, [&](const std::string& path) {
    return files_of(thread).stat(thread.process, path, (flags & AT_SYMLINK_NOFOLLOW) == 0, about);
  });
}

Outcome call_newfstatat(Thread& thread, const Arguments& call) {
  struct stat about = {};
  const Outcome found = find_about(thread, call, call.as_int(3), about);
  return found < 0 ? found : write_value(thread.tracee(), call[2], about);
}

Outcome call_statx(Thread& thread, const Arguments& call) {
  struct stat about = {};
  const Outcome found = find_about(thread, call, call.as_int(2), about);
  if (found < 0) return found;
  struct statx full = {};
  full.stx_mask = STATX_BASIC_STATS;
  full.stx_blksize = static_cast<std::uint32_t>(about.st_blksize);
  full.stx_nlink = static_cast<std::uint32_t>(about.st_nlink);
  full.stx_uid = about.st_uid;
  full.stx_gid = about.st_gid;
  full.stx_mode = static_cast<std::uint16_t>(about.st_mode);
  full.stx_ino = about.st_ino;
  full.stx_size = static_cast<std::uint64_t>(about.st_size);
  full.stx_blocks = static_cast<std::uint64_t>(about.st_blocks);
  full.stx_dev_minor = 1;
  return write_value(thread.tracee(), call[4], full);
}

Outcome find_access(Thread& thread, const std::string& path, int mode) {
  struct stat about = {};
  const Outcome found = files_of(thread).stat(thread.process, path, true, about);
  if (found < 0) return found;
  const bool is_program = S_ISDIR(about.st_mode) || (about.st_mode & 0111) != 0;
  return (mode & X_OK) != 0 && !is_program ? -EACCES : 0;
}

Outcome call_access(Thread& thread, const Arguments& call) {
  return with_path(thread, call, false, 0, [&](const std::string& path) {
    return find_access(thread, path, call.as_int(1));
  });
}

Outcome call_faccessat(Thread& thread, const Arguments& call) {
  return with_path(thread, call, true, 1, [&](const std::string& path) {
    return find_access(thread, path, call.as_int(2));
  });
}

Outcome call_mkdir(Thread& thread, const Arguments& call) {
  const bool is_at = call.number == SYS_mkdirat;
  return with_path(thread, call, is_at, is_at ? 1 : 0,
                   [&](const std::string& path) { return files_of(thread).make_directory(path); });
}

Outcome call_unlink(Thread& thread, const Arguments& call) {
  return with_path(thread, call, false, 0, [&](const std::string& path) {
    return call.number == SYS_rmdir ? files_of(thread).remove_directory(path)
                                    : files_of(thread).unlink(path);
  });
}

Outcome call_unlinkat(Thread& thread, const Arguments& call) {
  return with_path(thread, call, true, 1, [&](const std::string& path) {
    return (call[2] & AT_REMOVEDIR) != 0 ? files_of(thread).remove_directory(path)
                                         : files_of(thread).unlink(path);
  });
}

Outcome call_rename(Thread& thread, const Arguments& call) {
  return with_path(thread, call, false, 0, [&](const std::string& from) {
    return with_path(thread, call, false, 1,
                     [&](const std::string& to) { return files_of(thread).rename(from, to); });
  });
}

Outcome call_renameat(Thread& thread, const Arguments& call) {
  if (call.number == SYS_renameat2 && call[4] != 0) return -EINVAL;
  return with_path(thread, call, true, 1, [&](const std::string& from) {
    return with_path(thread, call, true, 3,
                     [&](const std::string& to) { return files_of(thread).rename(from, to); });
  });
}

Outcome call_readlink(Thread& thread, const Arguments& call) {
  const bool is_at = call.number == SYS_readlinkat;
  const std::size_t index = is_at ? 1 : 0;
  return with_path(thread, call, is_at, index, [&](const std::string& path) -> Outcome {
    std::string target;
    const Outcome found = files_of(thread).read_link(thread.process, path, target);
    if (found < 0) return found;
    target.resize(std::min(target.size(), call[index + 2]));
    return thread.tracee().write(call[index + 1], target) ? static_cast<Outcome>(target.size())
                                                          : -EFAULT;
  });
}

Outcome go_to(Thread& thread, const std::string& path) {
  struct stat about = {};
  const Outcome found = files_of(thread).stat(thread.process, path, true, about);
  if (found < 0) return found;
  if (!S_ISDIR(about.st_mode)) return -ENOTDIR;
  thread.process.working_directory = files_of(thread).resolve(path);
  return 0;
}

Outcome call_chdir(Thread& thread, const Arguments& call) {
  return with_path(thread, call, false, 0,
                   [&](const std::string& path) { return go_to(thread, path); });
}

Outcome call_fchdir(Thread& thread, const Arguments& call) {
  const auto open = thread.process.find_as<posix::Directory>(call.as_int(0));
  return open ? go_to(thread, "/" + open->path()) : -ENOTDIR;
}

Outcome call_getcwd(Thread& thread, const Arguments& call) {
  const std::string& path = thread.process.working_directory;
  if (path.size() + 1 > call[1]) return -ERANGE;
  const BytesView with_end(path.c_str(), path.size() + 1);
  return thread.tracee().write(call[0], with_end) ? static_cast<Outcome>(with_end.size()) : -EFAULT;
}

Outcome call_truncate(Thread& thread, const Arguments& call) {
  return with_path(thread, call, false, 0, [&](const std::string& path) -> Outcome {
    std::shared_ptr<posix::Description> opened;
    const Outcome outcome = files_of(thread).open(thread.process, path, O_WRONLY, opened);
    if (outcome < 0) return outcome;
    const auto file = std::dynamic_pointer_cast<posix::RegularFile>(opened);
    return file ? file->truncate(call[1]) : -EINVAL;
  });
}

// Modes, owners and times are not kept. The file has to be there.
Outcome touch(Thread& thread, const Arguments& call) {
  return with_path(thread, call, false, 0,
                   [&](const std::string& path) { return find_access(thread, path, F_OK); });
}

Outcome touch_at(Thread& thread, const Arguments& call) {
  if (call[1] == 0) return thread.process.find(call.as_int(0)) ? 0 : -EBADF;
  return with_path(thread, call, true, 1,
                   [&](const std::string& path) { return find_access(thread, path, F_OK); });
}

Outcome refuse_links(Thread&, const Arguments&) {
  return -EPERM;  // As file systems without links do.
}

Outcome call_umask(Thread& thread, const Arguments& call) {
  return std::exchange(thread.process.mask_of_modes, call.as_int(0) & 0777);
}

}  // namespace

std::span<const NumberedCall> calls_of_paths() {
  static constexpr NumberedCall kCalls[] = {
      {SYS_open, call_open},
      {SYS_creat, call_creat},
      {SYS_openat, call_openat},
      {SYS_stat, call_stat},
      {SYS_lstat, call_stat},
      {SYS_newfstatat, call_newfstatat},
      {SYS_statx, call_statx},
      {SYS_access, call_access},
      {SYS_faccessat, call_faccessat},
      {SYS_faccessat2, call_faccessat},
      {SYS_mkdir, call_mkdir},
      {SYS_mkdirat, call_mkdir},
      {SYS_unlink, call_unlink},
      {SYS_rmdir, call_unlink},
      {SYS_unlinkat, call_unlinkat},
      {SYS_rename, call_rename},
      {SYS_renameat, call_renameat},
      {SYS_renameat2, call_renameat},
      {SYS_readlink, call_readlink},
      {SYS_readlinkat, call_readlink},
      {SYS_chdir, call_chdir},
      {SYS_fchdir, call_fchdir},
      {SYS_getcwd, call_getcwd},
      {SYS_truncate, call_truncate},
      {SYS_chmod, touch},
      {SYS_chown, touch},
      {SYS_lchown, touch},
      {SYS_utime, touch},
      {SYS_utimes, touch},
      {SYS_fchmodat, touch_at},
      {SYS_fchownat, touch_at},
      {SYS_utimensat, touch_at},
      {SYS_link, refuse_links},
      {SYS_linkat, refuse_links},
      {SYS_symlink, refuse_links},
      {SYS_symlinkat, refuse_links},
      {SYS_umask, call_umask},
  };
  return kCalls;
}

}  // namespace keelson::packaged

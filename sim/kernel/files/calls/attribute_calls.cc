// System calls that read and change the modes, owners, times and extended attributes of files.
#include <fcntl.h>
#include <linux/capability.h>
#include <linux/magic.h>
#include <sys/inotify.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>

#include "sim/kernel/core/clocks.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/files/calls/file_calls.h"
#include "sim/kernel/files/inotify.h"
#include "sim/kernel/files/volume.h"
#include "sim/kernel/files/walk.h"
#include "sim/kernel/tracing/memory.h"

namespace keelson::packaged {

namespace {

constexpr int kLookupFlags = AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH;

// For calls such as fchmod(), which refuse a descriptor of O_PATH.
Outcome link_of_open(Thread& thread, int descriptor, LinkPtr& link) {
  if (!thread.process.descriptors.find(descriptor)) return -EBADF;
  return find_link(thread, descriptor, "", AT_EMPTY_PATH, link);
}

Outcome call_fstat(Thread& thread, const Arguments& call) {
  const auto description = thread.process.descriptors.find_any(call.as_int(0));
  if (!description) return -EBADF;
  struct stat about = {};
  description->fill(about);
  return write_value(thread.tracee(), call[1], about);
}

Outcome call_fstatat(Thread& thread, const Arguments& call) {
  const int flags = call.as_int(3);
  if ((flags & ~(kLookupFlags | AT_NO_AUTOMOUNT | AT_STATX_SYNC_TYPE)) != 0) return -EINVAL;
  LinkPtr link;
  if (const Outcome found = find_link(thread, call.as_int(0), call[1], flags, link); found < 0)
    return found;
  struct stat about = {};
  link->inode->fill(about);
  return write_value(thread.tracee(), call[2], about);
}

Outcome call_statx(Thread& thread, const Arguments& call) {
  const int flags = call.as_int(2);
  if ((flags & ~(kLookupFlags | AT_NO_AUTOMOUNT | AT_STATX_SYNC_TYPE)) != 0 ||
      (flags & AT_STATX_SYNC_TYPE) == AT_STATX_SYNC_TYPE || (call[3] & STATX__RESERVED) != 0) {
    return -EINVAL;
  }
  LinkPtr link;
  if (const Outcome found = find_link(thread, call.as_int(0), call[1], flags, link); found < 0)
    return found;
  struct stat old = {};
  link->inode->fill(old);
  const auto set_time = [](statx_timestamp& time, std::int64_t seconds, std::int64_t nanoseconds) {
    time.tv_sec = seconds;
    time.tv_nsec = static_cast<std::uint32_t>(nanoseconds);
  };
  struct statx about = {};
  about.stx_mask = STATX_BASIC_STATS | (link->inode->generated ? 0 : STATX_BTIME);
  about.stx_blksize = static_cast<std::uint32_t>(old.st_blksize);
  about.stx_nlink = static_cast<std::uint32_t>(old.st_nlink);
  about.stx_uid = old.st_uid;
  about.stx_gid = old.st_gid;
  about.stx_mode = static_cast<std::uint16_t>(old.st_mode);
  about.stx_ino = old.st_ino;
  about.stx_size = static_cast<std::uint64_t>(old.st_size);
  about.stx_blocks = static_cast<std::uint64_t>(old.st_blocks);
  const sim::FileTime born = link->inode->attributes().born;
  set_time(about.stx_btime, born.seconds, born.nanoseconds);
  set_time(about.stx_atime, old.st_atim.tv_sec, old.st_atim.tv_nsec);
  set_time(about.stx_mtime, old.st_mtim.tv_sec, old.st_mtim.tv_nsec);
  set_time(about.stx_ctime, old.st_ctim.tv_sec, old.st_ctim.tv_nsec);
  about.stx_rdev_major = major(old.st_rdev);
  about.stx_rdev_minor = minor(old.st_rdev);
  about.stx_dev_major = major(old.st_dev);
  about.stx_dev_minor = minor(old.st_dev);
  return write_value(thread.tracee(), call[4], about);
}

Outcome call_statfs(Thread& thread, const Arguments& call) {
  LinkPtr link;
  if (call.number == SYS_fstatfs && call.as_int(0) < 0) return -EBADF;
  const Outcome found = call.number == SYS_fstatfs
                            ? find_link(thread, call.as_int(0), "", AT_EMPTY_PATH, link)
                            : find_link(thread, AT_FDCWD, call[0], 0, link);
  if (found < 0) return found;
  struct statfs about = {};
  link->inode->volume.fill(about);
  about.f_fsid.__val[0] = static_cast<int>(link->inode->device);
  if (link->is_read_only()) about.f_flags |= ST_RDONLY;
  if (link->inode->generated && link->inode->type() == S_IFIFO) about.f_type = PIPEFS_MAGIC;
  if (link->inode->generated && link->inode->type() == S_IFSOCK) about.f_type = SOCKFS_MAGIC;
  return write_value(thread.tracee(), call[1], about);
}

Outcome call_faccessat(Thread& thread, const Arguments& call) {
  const int wanted = call.as_int(2);
  const int flags = call.number == SYS_faccessat2 ? call.as_int(3) : 0;
  if ((wanted & ~(R_OK | W_OK | X_OK)) != 0 || (flags & ~(kLookupFlags | AT_EACCESS)) != 0)
    return -EINVAL;
  Credentials who = thread.process.credentials;
  if ((flags & AT_EACCESS) == 0) {
    who.user.files = who.user.real;
    who.group.files = who.group.real;
    who.capabilities.effective = who.user.real == 0 ? who.capabilities.permitted : 0;
  }
  std::string path;
  LinkPtr link;
  Outcome found = read_path(thread, call[1], path);
  if (found == 0) found = find_link(thread, call.as_int(0), path, flags, link, &who);
  if (found < 0) return found;
  if ((wanted & W_OK) != 0 && link->is_read_only()) return -EROFS;
  return link->inode->permits(who, wanted) ? 0 : -EACCES;
}

// Returns the attributes, which the caller then changes without suspending.
sim::FileAttributes& attributes_to_change(Link& link, std::uint32_t event = IN_ATTRIB) {
  link.inode->volume.take_over(link);
  link.inode->note_change();
  notify(link, event);
  return link.inode->attributes();
}

Outcome change_mode(const Credentials& who, Link& link, std::uint64_t wanted) {
  const Inode& inode = *link.inode;
  if (link.is_read_only()) return -EROFS;
  if (inode.type() == S_IFLNK) return -EOPNOTSUPP;
  if (!inode.is_owned_by(who)) return -EPERM;
  auto mode = static_cast<mode_t>(wanted & ALLPERMS);
  if (!who.is_in_group(inode.group()) && !who.can(CAP_FSETID)) mode &= ~S_ISGID;
  const bool acts_as_owner = who.user.files != inode.user() && !who.can(CAP_FOWNER);
  sim::FileAttributes& attributes = attributes_to_change(link);
  // The program's user has treated a file of the root folder as its own, so it is from now on.
  if (acts_as_owner) attributes.user = who.user.files;
  attributes.mode = inode.type() | mode;
  attributes.exempt = sim::FileAttributes::Exempt::nobody;
  return 0;
}

Outcome call_fchmodat(Thread& thread, const Arguments& call) {
  LinkPtr link;
  const Outcome found = find_link(thread, call.as_int(0), call[1], 0, link);
  return found < 0 ? found : change_mode(thread.process.credentials, *link, call[2]);
}

Outcome call_fchmod(Thread& thread, const Arguments& call) {
  LinkPtr link;
  const Outcome found = link_of_open(thread, call.as_int(0), link);
  return found < 0 ? found : change_mode(thread.process.credentials, *link, call[1]);
}

Outcome change_owner(const Credentials& who, Link& link, unsigned user, unsigned group) {
  constexpr unsigned kUnchanged = UINT32_MAX;
  const Inode& inode = *link.inode;
  if (link.is_read_only()) return -EROFS;
  if (!who.can(CAP_CHOWN)) {
    const bool is_owner = inode.is_owned_by(who);
    if (user != kUnchanged && (!is_owner || user != who.user.files)) return -EPERM;
    if (group != kUnchanged && (!is_owner || (group != inode.group() && !who.is_in_group(group)))) {
      return -EPERM;
    }
  }
  const mode_t mode = inode.attributes().mode;
  const mode_t cleared =
      inode.is_directory() ? 0 : mode & (S_ISUID | ((mode & S_IXGRP) != 0 ? S_ISGID : 0));
  if (cleared != 0 && !inode.is_owned_by(who)) return -EPERM;
  const bool changes = user != kUnchanged || group != kUnchanged || cleared != 0;
  sim::FileAttributes& attributes = attributes_to_change(link, changes ? IN_ATTRIB : 0);
  attributes.mode &= ~cleared;
  if (!inode.is_directory()) attributes.extended.erase(kCapabilitiesAttribute);
  if (group != kUnchanged) attributes.group = group;
  if (user == kUnchanged) return 0;
  attributes.user = user;
  attributes.exempt = sim::FileAttributes::Exempt::nobody;
  return 0;
}

Outcome call_fchownat(Thread& thread, const Arguments& call) {
  if ((call.as_int(4) & ~kLookupFlags) != 0) return -EINVAL;
  LinkPtr link;
  const Outcome found = find_link(thread, call.as_int(0), call[1], call.as_int(4), link);
  if (found < 0) return found;
  return change_owner(thread.process.credentials, *link, static_cast<unsigned>(call[2]),
                      static_cast<unsigned>(call[3]));
}

Outcome call_fchown(Thread& thread, const Arguments& call) {
  LinkPtr link;
  if (const Outcome found = link_of_open(thread, call.as_int(0), link); found < 0) return found;
  return change_owner(thread.process.credentials, *link, static_cast<unsigned>(call[1]),
                      static_cast<unsigned>(call[2]));
}

// The time of access, and that of modification.
using TimePair = std::array<timespec, 2>;
constexpr TimePair kBothNow = {{{0, UTIME_NOW}, {0, UTIME_NOW}}};

void set_file_time(sim::FileTime& time, const timespec& wanted, sim::FileTime now) {
  constexpr std::int64_t kEarliest = INT32_MIN, kLatest = 15'032'385'535;  // The range of ext4.
  if (wanted.tv_nsec == UTIME_OMIT) return;
  const std::int64_t seconds = std::clamp<std::int64_t>(wanted.tv_sec, kEarliest, kLatest);
  const bool is_cut = seconds == kEarliest || seconds == kLatest;
  time = wanted.tv_nsec == UTIME_NOW ? now : sim::FileTime{seconds, is_cut ? 0 : wanted.tv_nsec};
}

Outcome change_times(Thread& thread, int directory, std::uint64_t path, const TimePair& times,
                     int flags) {
  const auto both_are = [&](long value) {
    return times[0].tv_nsec == value && times[1].tv_nsec == value;
  };
  if (both_are(UTIME_OMIT)) return 0;
  const bool is_of_descriptor = path == 0 && directory != AT_FDCWD;
  if ((flags & ~(is_of_descriptor ? 0 : kLookupFlags)) != 0) return -EINVAL;
  LinkPtr link;
  const Outcome found = is_of_descriptor ? link_of_open(thread, directory, link)
                                         : find_link(thread, directory, path, flags, link);
  if (found < 0) return found;
  for (const timespec& time : times) {
    const bool is_special = time.tv_nsec == UTIME_NOW || time.tv_nsec == UTIME_OMIT;
    if (!is_special && (time.tv_nsec < 0 || time.tv_nsec >= kNsPerSecond)) return -EINVAL;
  }
  const Credentials& who = thread.process.credentials;
  if (link->is_read_only()) return -EROFS;
  if (!link->inode->is_owned_by(who)) {
    if (!both_are(UTIME_NOW)) return -EPERM;
    if (!link->inode->permits(who, W_OK)) return -EACCES;
  }
  const std::uint32_t event = times[0].tv_nsec == UTIME_OMIT   ? IN_MODIFY
                              : times[1].tv_nsec == UTIME_OMIT ? IN_ACCESS
                                                               : IN_ATTRIB;
  sim::FileAttributes& attributes = attributes_to_change(*link, event);
  set_file_time(attributes.accessed, times[0], attributes.changed);
  set_file_time(attributes.modified, times[1], attributes.changed);
  return 0;
}

Outcome call_utimensat(Thread& thread, const Arguments& call) {
  const auto times = call[2] == 0 ? kBothNow : read_value<TimePair>(thread.tracee(), call[2]);
  return times ? change_times(thread, call.as_int(0), call[1], *times, call.as_int(3)) : -EFAULT;
}

Outcome call_futimesat(Thread& thread, const Arguments& call) {
  constexpr long kNsPerMicrosecond = 1000;
  if (call[2] == 0) return change_times(thread, call.as_int(0), call[1], kBothNow, 0);
  auto times = read_value<TimePair>(thread.tracee(), call[2]);  // A timeval has the same layout.
  if (!times) return -EFAULT;
  for (timespec& time : *times) {
    if (time.tv_nsec < 0 || time.tv_nsec >= kNsPerSecond / kNsPerMicrosecond) return -EINVAL;
    time.tv_nsec *= kNsPerMicrosecond;
  }
  return change_times(thread, call.as_int(0), call[1], *times, 0);
}

Outcome call_utime(Thread& thread, const Arguments& call) {
  if (call[1] == 0) return change_times(thread, AT_FDCWD, call[0], kBothNow, 0);
  const auto seconds = read_value<std::array<time_t, 2>>(thread.tracee(), call[1]);
  if (!seconds) return -EFAULT;
  return change_times(thread, AT_FDCWD, call[0], {{{(*seconds)[0], 0}, {(*seconds)[1], 0}}}, 0);
}

// Each call has three forms with consecutive numbers: by path, without following a link, and by
// descriptor.
Outcome find_attributed(Thread& thread, const Arguments& call, LinkPtr& link) {
  const long form = (call.number - SYS_setxattr) % 3;
  if (form < 2)
    return find_link(thread, AT_FDCWD, call[0], form == 0 ? 0 : AT_SYMLINK_NOFOLLOW, link);
  return link_of_open(thread, call.as_int(0), link);
}

Outcome check_attribute_access(const Credentials& who, const Inode& inode, const std::string& name,
                               bool writes) {
  const Outcome hidden = writes ? -EPERM : -ENODATA;
  if (name.starts_with("trusted.")) {
    if (!who.can(CAP_SYS_ADMIN)) return hidden;
  } else if (name.starts_with("security.")) {
    const int needed = name == kCapabilitiesAttribute ? CAP_SETFCAP : CAP_SYS_ADMIN;
    if (writes && !who.can(needed)) return -EPERM;
  } else if (name.starts_with("user.")) {
    if (inode.type() != S_IFREG && !inode.is_directory()) return hidden;
    const bool is_sticky = inode.is_directory() && (inode.attributes().mode & S_ISVTX) != 0;
    if (writes && is_sticky && !inode.is_owned_by(who)) return -EPERM;
    if (!inode.permits(who, writes ? W_OK : R_OK)) return -EACCES;
  } else {
    return -EOPNOTSUPP;
  }
  if (inode.generated) return -EOPNOTSUPP;
  return name.find('.') + 1 == name.size() ? -EINVAL : 0;
}

// Finds the file, and reads the attribute's name.
Outcome find_attribute(Thread& thread, const Arguments& call, bool writes, LinkPtr& link,
                       std::string& name) {
  if (const Outcome found = find_attributed(thread, call, link); found < 0) return found;
  auto text = read_text(thread.tracee(), call[1]);
  if (!text) return -EFAULT;
  name = *std::move(text);
  if (name.empty() || name.size() > kMaxNameBytes) return -ERANGE;
  if (writes && link->is_read_only()) return -EROFS;
  return check_attribute_access(thread.process.credentials, *link->inode, name, writes);
}

// A size of 0 asks only how large the value is.
Outcome give_attribute_bytes(Thread& thread, BytesView bytes, std::uint64_t address,
                             std::uint64_t size) {
  if (size != 0 && size < bytes.size()) return -ERANGE;
  if (size != 0 && !bytes.empty() && !thread.tracee().write(address, bytes)) return -EFAULT;
  return static_cast<Outcome>(bytes.size());
}

Outcome call_setxattr(Thread& thread, const Arguments& call) {
  constexpr std::size_t kMaxValueBytes = 65'536;
  // On ext4 all attributes of a file share one block, and the spare bytes of the inode.
  constexpr std::size_t kRoom = 4096 + 64, kBytesPerEntry = 16;
  const int flags = call.as_int(4);
  if ((flags & ~(XATTR_CREATE | XATTR_REPLACE)) != 0) return -EINVAL;
  LinkPtr link;
  std::string name;
  if (const Outcome found = find_attribute(thread, call, true, link, name); found < 0) return found;
  if (call[3] > kMaxValueBytes) return -E2BIG;
  Bytes value(call[3], '\0');
  if (!value.empty() && !thread.tracee().read(call[2], value)) return -EFAULT;
  const auto& present = link->inode->attributes().extended;
  if ((flags & XATTR_CREATE) != 0 && present.contains(name)) return -EEXIST;
  if ((flags & XATTR_REPLACE) != 0 && !present.contains(name)) return -ENODATA;
  std::size_t used = kBytesPerEntry + name.size() + value.size();
  for (const auto& [other, bytes] : present) {
    if (other != name) used += kBytesPerEntry + other.size() + bytes.size();
  }
  if (used > kRoom) return -ENOSPC;
  attributes_to_change(*link).extended[name] = std::move(value);
  return 0;
}

Outcome call_getxattr(Thread& thread, const Arguments& call) {
  LinkPtr link;
  std::string name;
  if (const Outcome found = find_attribute(thread, call, false, link, name); found < 0)
    return found;
  const auto& present = link->inode->attributes().extended;
  const auto found = present.find(name);
  return found == present.end() ? -ENODATA
                                : give_attribute_bytes(thread, found->second, call[2], call[3]);
}

Outcome call_listxattr(Thread& thread, const Arguments& call) {
  LinkPtr link;
  if (const Outcome found = find_attributed(thread, call, link); found < 0) return found;
  Bytes names;
  for (const auto& [name, value] : link->inode->attributes().extended) {
    if (!name.starts_with("trusted.") || thread.process.credentials.can(CAP_SYS_ADMIN))
      names += name + '\0';
  }
  return give_attribute_bytes(thread, names, call[1], call[2]);
}

Outcome call_removexattr(Thread& thread, const Arguments& call) {
  LinkPtr link;
  std::string name;
  if (const Outcome found = find_attribute(thread, call, true, link, name); found < 0) return found;
  if (!link->inode->attributes().extended.contains(name)) return -ENODATA;
  attributes_to_change(*link).extended.erase(name);
  return 0;
}

}  // namespace

Calls attribute_calls() {
  static constexpr NumberedCall kCalls[] = {
      {SYS_stat, from_working_directory<call_fstatat, 2>},
      {SYS_lstat, from_working_directory<call_fstatat, 2, AT_SYMLINK_NOFOLLOW>},
      {SYS_fstat, call_fstat},
      {SYS_newfstatat, call_fstatat},
      {SYS_statx, call_statx},
      {SYS_statfs, call_statfs},
      {SYS_fstatfs, call_statfs},
      {SYS_access, from_working_directory<call_faccessat, 2>},
      {SYS_faccessat, call_faccessat},
      {SYS_faccessat2, call_faccessat},
      {SYS_chmod, from_working_directory<call_fchmodat, 2>},
      {SYS_fchmod, call_fchmod},
      {SYS_fchmodat, call_fchmodat},
      {SYS_chown, from_working_directory<call_fchownat, 3>},
      {SYS_lchown, from_working_directory<call_fchownat, 3, AT_SYMLINK_NOFOLLOW>},
      {SYS_fchown, call_fchown},
      {SYS_fchownat, call_fchownat},
      {SYS_utime, call_utime},
      {SYS_utimes, from_working_directory<call_futimesat, 2>},
      {SYS_futimesat, call_futimesat},
      {SYS_utimensat, call_utimensat},
      {SYS_name_to_handle_at, fail_with<EOPNOTSUPP>, Support::refused,
       "No file system has handles."},
  };
  return kCalls;
}

// System calls about extended attributes. The namespaces are those of ext4 without ACLs.

Calls extended_attribute_calls() {
  static constexpr std::string_view kNoLists = "Access control lists are EOPNOTSUPP.";
  static constexpr NumberedCall kCalls[] = {
      {SYS_setxattr, call_setxattr, Support::partial, kNoLists},
      {SYS_lsetxattr, call_setxattr, Support::partial, kNoLists},
      {SYS_fsetxattr, call_setxattr, Support::partial, kNoLists},
      {SYS_getxattr, call_getxattr},
      {SYS_lgetxattr, call_getxattr},
      {SYS_fgetxattr, call_getxattr},
      {SYS_listxattr, call_listxattr},
      {SYS_llistxattr, call_listxattr},
      {SYS_flistxattr, call_listxattr},
      {SYS_removexattr, call_removexattr},
      {SYS_lremovexattr, call_removexattr},
      {SYS_fremovexattr, call_removexattr},
  };
  return kCalls;
}

}  // namespace keelson::packaged

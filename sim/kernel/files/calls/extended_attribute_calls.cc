// System calls about extended attributes. The namespaces are those of ext4 without ACLs.
// Tested by tests/sim/kernel/both/files_checks.py.
#include <fcntl.h>
#include <linux/capability.h>
#include <sys/inotify.h>
#include <sys/syscall.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "sim/kernel/core/kernel.h"
#include "sim/kernel/files/calls/file_calls.h"
#include "sim/kernel/files/inotify.h"
#include "sim/kernel/files/volume.h"
#include "sim/kernel/files/walk.h"
#include "sim/kernel/tracing/memory.h"

namespace keelson::packaged {

namespace {

// Each call has three forms with consecutive numbers: by path, without following a link, and by
// descriptor.
Outcome find_attributed(Thread& thread, const Arguments& call, LinkPtr& link) {
  const long form = (call.number - SYS_setxattr) % 3;
  if (form < 2)
    return find_link(thread, AT_FDCWD, call[0], form == 0 ? 0 : AT_SYMLINK_NOFOLLOW, link);
  if (!thread.process.descriptors.find(call.as_int(0))) return -EBADF;
  return find_link(thread, call.as_int(0), "", AT_EMPTY_PATH, link);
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

std::map<std::string, std::string>& extended_to_change(Link& link) {
  link.inode->volume.take_over(link);
  link.inode->note_change();
  notify(link, IN_ATTRIB);
  return link.inode->attributes().extended;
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
  extended_to_change(*link)[name] = std::move(value);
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
  extended_to_change(*link).erase(name);
  return 0;
}

}  // namespace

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

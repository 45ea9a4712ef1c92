// System calls on open files: positions, sizes, syncs and locks.
// Tested by tests/sim/kernel/both/files_checks.py and random_files.py.
#include <sys/file.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>

#include "sim/kernel/core/io_buffer.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/files/calls/file_calls.h"
#include "sim/kernel/files/calls/transfer.h"
#include "sim/kernel/files/channel_files.h"
#include "sim/kernel/files/file_system.h"
#include "sim/kernel/files/mounts.h"
#include "sim/kernel/files/regular_file.h"
#include "sim/kernel/files/special_files.h"
#include "sim/kernel/files/walk.h"
#include "sim/kernel/tracing/memory.h"

namespace keelson::packaged {

namespace {

// One call copies at most so much through the kernel's memory. Callers handle short counts.
constexpr std::uint64_t kMaxCopiedBytes = std::uint64_t{16} << 20;

// pread64(), pwrite64(), and their forms with several buffers.
Outcome call_positioned(Thread& thread, const Arguments& call) {
  const long number = call.number;
  const bool writes = number == SYS_pwrite64 || number == SYS_pwritev || number == SYS_pwritev2;
  const bool has_flags = number == SYS_preadv2 || number == SYS_pwritev2;
  const int flags = has_flags ? call.as_int(5) : 0;
  if (call.as_long(3) < (has_flags ? -1 : 0)) return -EINVAL;
  const auto offset = call.as_long(3) < 0 ? std::nullopt : std::optional(call[3]);
  const auto description = thread.process.descriptors.find(call.as_int(0));
  if (!description) return -EBADF;
  if (offset && dynamic_cast<OpenFile*>(description.get()) == nullptr) return -ESPIPE;
  if (!(writes ? description->is_writable() : description->is_readable())) return -EBADF;
  std::vector<iovec> parts = {{reinterpret_cast<void*>(call[1]), call[2]}};
  if (number == SYS_pread64 || number == SYS_pwrite64) {
    if (call[2] > INT64_MAX) return -EFAULT;
  } else if (const Outcome got = read_vector(thread.tracee(), call[1], call[2], parts); got < 0) {
    return got;
  }
  if ((flags & ~kKnownTransferFlags) != 0) return -EOPNOTSUPP;
  IoBuffer buffer(thread.tracee(), std::move(parts));
  return transfer(thread, *description, buffer, {writes, offset, flags});
}

Outcome call_lseek(Thread& thread, const Arguments& call) {
  const auto description = thread.process.descriptors.find(call.as_int(0));
  if (!description) return -EBADF;
  if (static_cast<unsigned>(call[2]) > SEEK_HOLE) return -EINVAL;
  return description->seek(call.as_long(1), call.as_int(2));
}

Outcome call_getdents(Thread& thread, const Arguments& call) {
  if (!thread.process.descriptors.find(call.as_int(0))) return -EBADF;
  const auto directory = thread.process.descriptors.find_as<OpenDirectory>(call.as_int(0));
  if (!directory) return -ENOTDIR;
  return directory->read_entries(thread, call[1], static_cast<unsigned>(call[2]),
                                 call.number == SYS_getdents);
}

Outcome call_ftruncate(Thread& thread, const Arguments& call) {
  if (call.as_long(1) < 0) return -EINVAL;
  if (!thread.process.descriptors.find(call.as_int(0))) return -EBADF;
  // Go's SDK truncates its output file, and reports nothing if that fails.
  if (thread.process.descriptors.find_as<ChannelFile>(call.as_int(0))) return 0;
  const auto file = thread.process.descriptors.find_as<RegularFile>(call.as_int(0));
  return file && file->is_writable() ? file->truncate(thread, call[1]) : -EINVAL;
}

Outcome call_truncate(Thread& thread, const Arguments& call) {
  if (call.as_long(1) < 0) return -EINVAL;
  LinkPtr link;
  if (const Outcome found = find_link(thread, AT_FDCWD, call[0], 0, link); found < 0) return found;
  if (!link->inode->data) return link->inode->is_directory() ? -EISDIR : -EINVAL;
  if (!link->inode->permits(thread.process.credentials, W_OK)) return -EACCES;
  std::shared_ptr<RegularFile> file;
  // O_PATH keeps inotify from reporting that the file was opened and closed.
  const Outcome opened = RegularFile::open(link, O_WRONLY | O_PATH, file);
  return opened < 0 ? opened : file->truncate(thread, call[1]);
}

Outcome call_fallocate(Thread& thread, const Arguments& call) {
  constexpr int kShifts = FALLOC_FL_COLLAPSE_RANGE | FALLOC_FL_INSERT_RANGE;
  const auto description = thread.process.descriptors.find(call.as_int(0));
  if (!description) return -EBADF;
  if (call.as_long(2) < 0 || call.as_long(3) <= 0) return -EINVAL;
  const int mode = call.as_int(1);
  if ((mode & kShifts) != 0)
    return thread.kernel.unsupported("fallocate() that shifts bytes", -EOPNOTSUPP);
  if ((mode & ~(FALLOC_FL_KEEP_SIZE | FALLOC_FL_ZERO_RANGE)) != 0 &&
      mode != (FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE)) {
    return -EOPNOTSUPP;
  }
  if (!description->is_writable()) return -EBADF;
  auto* const file = dynamic_cast<RegularFile*>(description.get());
  if (file == nullptr) return description->file_type() == S_IFIFO ? -ESPIPE : -ENODEV;
  if (call[2] + call[3] > INT64_MAX) return -EFBIG;
  return file->allocate(thread, mode, {call[2], call[2] + call[3]});
}

Outcome call_fsync(Thread& thread, const Arguments& call) {
  if (!thread.process.descriptors.find(call.as_int(0))) return -EBADF;
  const auto file = thread.process.descriptors.find_as<OpenFile>(call.as_int(0));
  if (!file) return -EINVAL;
  return call.number == SYS_fdatasync ? file->sync_data() : file->sync();
}

Outcome call_sync(Thread& thread, const Arguments&) {
  (void)thread.kernel.files().mounts().disk().sync_all();  // sync() reports no errors.
  return 0;
}

Outcome call_syncfs(Thread& thread, const Arguments& call) {
  if (!thread.process.descriptors.find(call.as_int(0))) return -EBADF;
  const auto file = thread.process.descriptors.find_as<OpenFile>(call.as_int(0));
  return file ? file->sync_volume() : 0;
}

Outcome call_sync_file_range(Thread& thread, const Arguments& call) {
  constexpr int kKnownFlags =
      SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
  const auto description = thread.process.descriptors.find(call.as_int(0));
  if (!description) return -EBADF;
  if ((call.as_int(3) & ~kKnownFlags) != 0 || call.as_long(1) < 0 || call.as_long(2) < 0)
    return -EINVAL;
  auto* const file = dynamic_cast<RegularFile*>(description.get());
  if (file != nullptr && (call.as_int(3) & SYNC_FILE_RANGE_WRITE) != 0) {
    file->start_write_back({call[1], call[2] == 0 ? UINT64_MAX : call[1] + call[2]});
  }
  const mode_t type = description->file_type();
  return type == S_IFREG || type == S_IFDIR ? 0 : -ESPIPE;
}

Outcome call_fadvise(Thread& thread, const Arguments& call) {
  const auto description = thread.process.descriptors.find(call.as_int(0));
  if (!description) return -EBADF;
  if (description->file_type() == S_IFIFO) return -ESPIPE;
  return call.as_long(2) < 0 || static_cast<unsigned>(call[3]) > POSIX_FADV_NOREUSE ? -EINVAL : 0;
}

Outcome call_readahead(Thread& thread, const Arguments& call) {
  const auto description = thread.process.descriptors.find(call.as_int(0));
  if (!description || !description->is_readable()) return -EBADF;
  return description->file_type() == S_IFREG ? 0 : -EINVAL;
}

Outcome call_flock(Thread& thread, const Arguments& call) {
  const int kind = call.as_int(1) & ~LOCK_NB;
  if (kind != LOCK_SH && kind != LOCK_EX && kind != LOCK_UN) return -EINVAL;
  if (!thread.process.descriptors.find(call.as_int(0))) return -EBADF;
  const auto file = thread.process.descriptors.find_as<OpenFile>(call.as_int(0));
  return file ? file->flock(thread, call.as_int(1))
              : thread.kernel.unsupported("flock() of a pipe or socket", -ENOLCK);
}

// One end of copy_file_range(): an offset in the program's memory, or else the file's position.
struct CopyEnd {
  bool load(const Tracee& tracee) {
    const auto given = address == 0 ? file->seek(0, SEEK_CUR) : read_value<long>(tracee, address);
    offset = static_cast<std::uint64_t>(given.value_or(0));
    return given.has_value();
  }
  Outcome advance(const Tracee& tracee, Outcome size) const {
    const long next = static_cast<long>(offset) + size;
    return address == 0 ? file->seek(next, SEEK_SET) : write_value(tracee, address, next);
  }

  std::shared_ptr<RegularFile> file;
  std::uint64_t address;
  std::uint64_t offset = 0;
};

Outcome call_copy_file_range(Thread& thread, const Arguments& call) {
  const auto source = thread.process.descriptors.find(call.as_int(0));
  const auto target = thread.process.descriptors.find(call.as_int(2));
  if (!source || !target) return -EBADF;
  if (call.as_int(5) != 0) return -EINVAL;
  const mode_t types[] = {source->file_type(), target->file_type()};
  if (std::ranges::count(types, S_IFDIR) > 0) return -EISDIR;
  if (std::ranges::count(types, S_IFREG) < 2) return -EINVAL;
  if (!source->is_readable() || !target->is_writable() || (target->flags & O_APPEND) != 0)
    return -EBADF;
  CopyEnd from{std::dynamic_pointer_cast<RegularFile>(source), call[1]};
  CopyEnd to{std::dynamic_pointer_cast<RegularFile>(target), call[3]};
  if (!from.file || !to.file || from.file->inode().device != to.file->inode().device) return -EXDEV;
  if (!from.load(thread.tracee()) || !to.load(thread.tracee())) return -EFAULT;
  if (from.offset + call[4] < from.offset || to.offset + call[4] < to.offset) return -EOVERFLOW;
  if (from.offset > INT64_MAX || to.offset > INT64_MAX) return -EINVAL;
  const std::uint64_t size = from.file->data().size();
  const std::uint64_t count = std::min(call[4], size - std::min(size, from.offset));
  if (&from.file->inode() == &to.file->inode() && from.offset < to.offset + count &&
      to.offset < from.offset + count) {
    return -EINVAL;
  }
  Bytes bytes(std::min(count, kMaxCopiedBytes), '\0');
  Outcome done = from.file->read_at(thread, bytes, from.offset);
  if (done <= 0) return done;
  done = to.file->write_at(thread, BytesView(bytes).substr(0, static_cast<std::size_t>(done)),
                           to.offset);
  if (done <= 0) return done;
  return from.advance(thread.tracee(), done) < 0 || to.advance(thread.tracee(), done) < 0 ? -EFAULT
                                                                                          : done;
}

}  // namespace

Calls open_file_calls() {
  static constexpr std::string_view kAllCached = "All files are in the page cache.";
  static constexpr NumberedCall kCalls[] = {
      {SYS_pread64, call_positioned},
      {SYS_preadv, call_positioned},
      {SYS_preadv2, call_positioned},
      {SYS_pwrite64, call_positioned},
      {SYS_pwritev, call_positioned},
      {SYS_pwritev2, call_positioned},
      {SYS_lseek, call_lseek},
      {SYS_getdents, call_getdents},
      {SYS_getdents64, call_getdents},
      {SYS_truncate, call_truncate},
      {SYS_ftruncate, call_ftruncate},
      {SYS_fallocate, call_fallocate, Support::partial, "Ranges cannot be collapsed or inserted."},
      {SYS_fsync, call_fsync},
      {SYS_fdatasync, call_fsync},
      {SYS_sync, call_sync},
      {SYS_syncfs, call_syncfs},
      {SYS_sync_file_range, call_sync_file_range},
      {SYS_fadvise64, call_fadvise, Support::no_effect, kAllCached},
      {SYS_readahead, call_readahead, Support::no_effect, kAllCached},
      {SYS_flock, call_flock},
      {SYS_copy_file_range, call_copy_file_range},
  };
  return kCalls;
}

}  // namespace keelson::packaged

// Tested by tests/sim/kernel/program_test.cc.
#include <fcntl.h>
#include <sys/ioctl.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>

#include "core/base/check.h"
#include "sim/kernel/calls/calls.h"
#include "sim/kernel/kernel.h"
#include "sim/kernel/calls/memory.h"
#include "sim/kernel/descriptors/transfers.h"
#include "sim/posix/pipes.h"

namespace keelson::packaged {

namespace {

std::shared_ptr<posix::Description> find_open(const Thread& thread, const Arguments& call) {
  return thread.process.find(call.as_int(0));
}

Outcome call_read(Thread& thread, const Arguments& call) {
  return read_into(thread, find_open(thread, call), one_part(call[1], call[2]));
}

Outcome call_write(Thread& thread, const Arguments& call) {
  return write_from(thread, find_open(thread, call), one_part(call[1], call[2]));
}

Outcome call_readv(Thread& thread, const Arguments& call) {
  const auto parts = read_parts(thread.tracee(), call[1], call[2]);
  return parts ? read_into(thread, find_open(thread, call), *parts) : -EFAULT;
}

Outcome call_writev(Thread& thread, const Arguments& call) {
  const auto parts = read_parts(thread.tracee(), call[1], call[2]);
  return parts ? write_from(thread, find_open(thread, call), *parts) : -EFAULT;
}

// Calls what(file) -> Outcome for a file that is open.
template <typename What>
Outcome with_file(const Thread& thread, const Arguments& call, const What& what) {
  const auto found = find_open(thread, call);
  if (!found) return -EBADF;
  const auto file = std::dynamic_pointer_cast<posix::RegularFile>(found);
  return file ? what(*file) : -ESPIPE;
}

Outcome read_at(Thread& thread, const Arguments& call, const std::vector<iovec>& parts) {
  return with_file(thread, call, [&](posix::RegularFile& file) -> Outcome {
    Bytes octets(size_of(parts), '\0');
    const Outcome size = file.read_at(octets, call[3]);
    if (size <= 0) return size;
    const BytesView got = BytesView(octets).substr(0, static_cast<std::size_t>(size));
    return scatter(thread.tracee(), got, parts) ? size : -EFAULT;
  });
}

Outcome write_at(Thread& thread, const Arguments& call, const std::vector<iovec>& parts) {
  return with_file(thread, call, [&](posix::RegularFile& file) -> Outcome {
    Bytes octets;
    if (!gather(thread.tracee(), parts, octets)) return -EFAULT;
    return file.write_at(octets, call[3]);
  });
}

Outcome call_pread(Thread& thread, const Arguments& call) {
  return read_at(thread, call, one_part(call[1], call[2]));
}

Outcome call_pwrite(Thread& thread, const Arguments& call) {
  return write_at(thread, call, one_part(call[1], call[2]));
}

Outcome call_preadv(Thread& thread, const Arguments& call) {
  const auto parts = read_parts(thread.tracee(), call[1], call[2]);
  return parts ? read_at(thread, call, *parts) : -EFAULT;
}

Outcome call_pwritev(Thread& thread, const Arguments& call) {
  const auto parts = read_parts(thread.tracee(), call[1], call[2]);
  return parts ? write_at(thread, call, *parts) : -EFAULT;
}

Outcome call_lseek(Thread& thread, const Arguments& call) {
  const auto offset = static_cast<std::int64_t>(call[1]);
  if (const auto directory = thread.process.find_as<posix::Directory>(call.as_int(0))) {
    return directory->seek(offset, call.as_int(2));
  }
  return with_file(thread, call,
                   [&](posix::RegularFile& file) { return file.seek(offset, call.as_int(2)); });
}

Outcome call_close(Thread& thread, const Arguments& call) {
  return thread.process.close(call.as_int(0)) ? 0 : -EBADF;
}

Outcome call_close_range(Thread& thread, const Arguments& call) {
  for (const int descriptor : thread.process.descriptors()) {
    const auto number = static_cast<std::uint64_t>(descriptor);
    if (number < call[0] || number > (call[1] & 0xffffffff)) continue;
    constexpr std::uint64_t kMarksOnly = 1U << 2;  // CLOSE_RANGE_CLOEXEC
    if ((call[2] & kMarksOnly) != 0) {
      thread.process.set_closes_on_exec(descriptor, true);
    } else {
      thread.process.close(descriptor);
    }
  }
  return 0;
}

Outcome call_ftruncate(Thread& thread, const Arguments& call) {
  return with_file(thread, call, [&](posix::RegularFile& file) { return file.truncate(call[1]); });
}

Outcome call_fallocate(Thread& thread, const Arguments& call) {
  constexpr std::uint64_t kKeepsSize = 1;  // FALLOC_FL_KEEP_SIZE
  if ((call[1] & ~kKeepsSize) != 0) return -EOPNOTSUPP;
  if (call[1] == kKeepsSize) return 0;
  return with_file(thread, call,
                   [&](posix::RegularFile& file) { return file.reserve(call[2] + call[3]); });
}

Outcome call_fsync(Thread& thread, const Arguments& call) {
  if (const auto directory = thread.process.find_as<posix::Directory>(call.as_int(0))) {
    return directory->sync();
  }
  const Outcome outcome =
      with_file(thread, call, [](posix::RegularFile& file) { return file.sync(); });
  return outcome == -ESPIPE ? -EINVAL : outcome;
}

Outcome call_fstat(Thread& thread, const Arguments& call) {
  const auto found = find_open(thread, call);
  if (!found) return -EBADF;
  struct stat about = {};
  Files::fill(thread.process, *found, about);
  return write_value(thread.tracee(), call[1], about);
}

Outcome write_space(Thread& thread, std::uint64_t into) {
  constexpr long kExt4 = 0xef53;
  constexpr long kBlockBytes = 4096;
  struct statfs about = {};
  const auto free = thread.process.kernel.env.disk.free_bytes();
  if (!free) return posix::outcome_of(free.error());
  about.f_type = kExt4;
  about.f_bsize = about.f_frsize = kBlockBytes;
  about.f_bfree = about.f_bavail = *free / kBlockBytes;
  about.f_blocks = about.f_bfree + 1;
  about.f_namelen = 255;
  return write_value(thread.tracee(), into, about);
}

Outcome call_statfs(Thread& thread, const Arguments& call) {
  return write_space(thread, call[1]);
}

Outcome call_getdents(Thread& thread, const Arguments& call) {
  const auto directory = thread.process.find_as<posix::Directory>(call.as_int(0));
  if (!directory) return find_open(thread, call) ? -ENOTDIR : -EBADF;
  constexpr std::uint64_t kMost = 1 << 20;
  Bytes entries(std::min(call[2], kMost), '\0');
  const Outcome size = directory->read_entries(entries);
  if (size <= 0) return size;
  entries.resize(static_cast<std::size_t>(size));
  return thread.tracee().write(call[1], entries) ? size : -EFAULT;
}

Outcome call_fcntl(Thread& thread, const Arguments& call) {
  Process& process = thread.process;
  const int descriptor = call.as_int(0);
  const auto found = find_open(thread, call);
  if (!found) return -EBADF;
  switch (call.as_int(1)) {
    case F_GETFL:
      return found->flags;
    case F_SETFL: {
      constexpr int kCanChange = O_APPEND | O_NONBLOCK | O_DIRECT | O_NOATIME;
      found->flags = (found->flags & ~kCanChange) | (call.as_int(2) & kCanChange);
      return 0;
    }
    case F_DUPFD:
    case F_DUPFD_CLOEXEC:
      return process.open(found, call.as_int(1) == F_DUPFD_CLOEXEC, call.as_int(2));
    case F_GETFD:
      return process.closes_on_exec(descriptor) ? FD_CLOEXEC : 0;
    case F_SETFD:
      process.set_closes_on_exec(descriptor, (call.as_int(2) & FD_CLOEXEC) != 0);
      return 0;
    // A machine's programs do not share files.
    case F_SETLK:
    case F_SETLKW:
    case F_OFD_SETLK:
    case F_OFD_SETLKW:
    case F_SETOWN:
      return 0;
    case F_GETLK: {
      auto lock = read_value<struct flock>(thread.tracee(), call[2]);
      if (!lock) return -EFAULT;
      (*lock).l_type = F_UNLCK;
      return write_value(thread.tracee(), call[2], *lock);
    }
    default:
      return -EINVAL;
  }
}

Outcome call_ioctl(Thread& thread, const Arguments& call) {
  const auto found = find_open(thread, call);
  if (!found) return -EBADF;
  if (call[1] == FIOCLEX || call[1] == FIONCLEX) {
    thread.process.set_closes_on_exec(call.as_int(0), call[1] == FIOCLEX);
    return 0;
  }
  if (call[1] == FIOASYNC) return 0;
  if (call[1] != FIONBIO) return -ENOTTY;
  const auto on = read_value<int>(thread.tracee(), call[2]);
  if (!on) return -EFAULT;
  found->flags = *on != 0 ? found->flags | O_NONBLOCK : found->flags & ~O_NONBLOCK;
  return 0;
}

Outcome call_dup(Thread& thread, const Arguments& call) {
  const auto found = find_open(thread, call);
  return found ? thread.process.open(found, false) : -EBADF;
}

Outcome call_dup3(Thread& thread, const Arguments& call) {
  const auto found = find_open(thread, call);
  if (!found) return -EBADF;
  if (call[0] == call[1]) return call.number == SYS_dup2 ? call.as_int(1) : -EINVAL;
  const bool closes = call.number == SYS_dup3 && (call[2] & O_CLOEXEC) != 0;
  thread.process.replace(call.as_int(1), found, closes);
  return call.as_int(1);
}

Outcome call_pipe2(Thread& thread, const Arguments& call) {
  const int flags = call.number == SYS_pipe2 ? call.as_int(1) : 0;
  const auto [for_reading, for_writing] = posix::make_pair(thread.process.kernel);
  for_reading->flags = O_RDONLY | (flags & O_NONBLOCK);
  for_writing->flags = O_WRONLY | (flags & O_NONBLOCK);
  const bool closes = (flags & O_CLOEXEC) != 0;
  const std::array<int, 2> both = {thread.process.open(for_reading, closes),
                                   thread.process.open(for_writing, closes)};
  return write_value(thread.tracee(), call[0], both);
}

Outcome call_sendfile(Thread& thread, const Arguments& call) {
  constexpr std::size_t kPart = 64 << 10;
  const auto target = find_open(thread, call);
  const auto source = thread.process.find_as<posix::RegularFile>(call.as_int(1));
  if (!target || !source) return -EBADF;
  auto offset = call[2] == 0 ? std::optional<std::int64_t>(source->seek(0, SEEK_CUR))
                             : read_value<std::int64_t>(thread.tracee(), call[2]);
  if (!offset) return -EFAULT;
  Outcome total = 0;
  while (static_cast<std::uint64_t>(total) < call[3]) {
    Bytes part(std::min(kPart, call[3] - static_cast<std::uint64_t>(total)), '\0');
    const Outcome got = source->read_at(part, static_cast<std::uint64_t>(*offset));
    if (got <= 0) break;
    const Outcome sent =
        write_all(thread, target, BytesView(part).substr(0, static_cast<std::size_t>(got)));
    if (sent < 0 && total == 0) return sent;
    if (sent <= 0) break;
    *offset += sent;
    total += sent;
    if (sent < got) break;
  }
  if (call[2] != 0) {
    const long written = write_value(thread.tracee(), call[2], *offset);
    return written < 0 ? written : total;
  }
  (void)source->seek(*offset, SEEK_SET);
  return total;
}

Outcome accept_open(Thread& thread, const Arguments& call) {
  return find_open(thread, call) ? 0 : -EBADF;
}

}  // namespace

std::span<const NumberedCall> calls_of_descriptors() {
  static constexpr NumberedCall kCalls[] = {
      {SYS_read, call_read},
      {SYS_write, call_write},
      {SYS_readv, call_readv},
      {SYS_writev, call_writev},
      {SYS_pread64, call_pread},
      {SYS_pwrite64, call_pwrite},
      {SYS_preadv, call_preadv},
      {SYS_pwritev, call_pwritev},
      {SYS_lseek, call_lseek},
      {SYS_close, call_close},
      {SYS_close_range, call_close_range},
      {SYS_ftruncate, call_ftruncate},
      {SYS_fallocate, call_fallocate},
      {SYS_fsync, call_fsync},
      {SYS_fdatasync, call_fsync},
      {SYS_fstat, call_fstat},
      {SYS_statfs, call_statfs},
      {SYS_fstatfs, call_statfs},
      {SYS_getdents64, call_getdents},
      {SYS_fcntl, call_fcntl},
      {SYS_ioctl, call_ioctl},
      {SYS_dup, call_dup},
      {SYS_dup2, call_dup3},
      {SYS_dup3, call_dup3},
      {SYS_pipe, call_pipe2},
      {SYS_pipe2, call_pipe2},
      {SYS_sendfile, call_sendfile},
      {SYS_flock, accept_open},
      {SYS_fadvise64, accept_open},
      {SYS_readahead, accept_open},
      {SYS_sync_file_range, accept_open},
      {SYS_fchmod, accept_open},
      {SYS_fchown, accept_open},
  };
  return kCalls;
}

}  // namespace keelson::packaged

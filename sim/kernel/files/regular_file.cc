// Tested by tests/sim/kernel/both/files_checks.py, random_files.py and
// tests/sim/kernel/files_test.cc.
#include "sim/kernel/files/regular_file.h"

#include <linux/capability.h>
#include <sys/inotify.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "core/base/check.h"
#include "sim/kernel/core/io_buffer.h"
#include "sim/kernel/core/job.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/files/inotify.h"
#include "sim/kernel/files/volume.h"
#include "sim/kernel/tracing/memory.h"

namespace keelson::packaged {

namespace {

// A larger transfer is copied in steps, so that a program cannot make the simulator allocate 2 GiB.
constexpr std::uint64_t kFileTransferStep = std::uint64_t{16} << 20;
constexpr int kWriteSeals = F_SEAL_WRITE | F_SEAL_FUTURE_WRITE;

Outcome beyond_limit(Thread& thread) {
  thread.raise(SIGXFSZ);
  return -EFBIG;
}

}  // namespace

Outcome RegularFile::open(const LinkPtr& link, int flags, std::shared_ptr<RegularFile>& opened) {
  Inode& inode = *link->inode;
  const bool writes = (flags & O_ACCMODE) != O_RDONLY;
  if (writes && inode.executions > 0) return -ETXTBSY;
  if (const Outcome ready = inode.data->open(); ready < 0) return ready;
  opened.reset(new RegularFile(link, flags));
  if (!writes) return 0;
  inode.volume.take_over(*link);
  return inode.data->copy_up();
}

RegularFile::RegularFile(LinkPtr link, int its_flags) : OpenFile(std::move(link), its_flags) {
  if (is_writable()) ++inode().writers;
  if (const auto& image = inode().image().file) {
    const sim::SyncErrors& errors = image->sync_errors;
    known_sync_errors_ = errors.is_last_reported ? errors.count : errors.count - 1;
  }
}

RegularFile::~RegularFile() {
  if (is_writable()) --inode().writers;
  if (denies_writes_) --inode().executions;
  data().close();
}

void RegularFile::deny_writes() {
  CHECK(!denies_writes_ && inode().writers == 0);
  denies_writes_ = true;
  ++inode().executions;
}

bool RegularFile::is_misaligned(const IoBuffer& buffer, std::uint64_t offset) const {
  return (flags & O_DIRECT) != 0 && inode().volume.disk() != nullptr &&
         (offset % sim::kSectorBytes != 0 || !buffer.is_aligned(sim::kSectorBytes));
}

Outcome RegularFile::read_bytes(IoBuffer& buffer, std::optional<std::uint64_t> offset) {
  if (buffer.left() == 0) return 0;
  Volume& volume = inode().volume;
  if (const Outcome done = volume.wait_for(sim::DiskOperation::read, *link()); done < 0)
    return done;
  const std::uint64_t begin = offset.value_or(position_);
  if (buffer.left() > INT64_MAX - begin) return -EINVAL;
  if ((flags & O_NOATIME) == 0) inode().note_access();
  if (begin >= data().size()) return 0;
  if (is_misaligned(buffer, begin)) return -EINVAL;
  const std::uint64_t end = std::min(begin + buffer.left(), data().size());
  sim::FileImage* const image = inode().image().file.get();
  if (image != nullptr && !image->harms().empty() &&
      !volume.disk()->check_readable(*image, path_on_disk(*link()), {begin, end})) {
    return -EIO;
  }
  const std::size_t step = std::min(end - begin, kFileTransferStep);
  const auto part = std::make_unique_for_overwrite<char[]>(step);
  std::uint64_t at = begin;
  Outcome last = 0;
  while (at < end && (last = data().read({part.get(), std::min(step, end - at)}, at)) > 0) {
    if (!buffer.put({part.get(), static_cast<std::size_t>(last)})) last = -EFAULT;
    if (last < 0) break;
    at += static_cast<std::uint64_t>(last);
  }
  if (at == begin) return last;
  if (!offset) position_ = at;
  notify(*link(), IN_ACCESS);
  return static_cast<Outcome>(at - begin);
}

Outcome RegularFile::write_bytes(Thread& thread, IoBuffer& buffer,
                                 std::optional<std::uint64_t> offset, int more_flags) {
  if (buffer.left() == 0) return 0;
  Volume& volume = inode().volume;
  if (const Outcome done = volume.wait_for(sim::DiskOperation::write, *link()); done < 0)
    return done;
  const int all_flags = flags | more_flags;
  const std::uint64_t begin =
      (all_flags & O_APPEND) != 0 ? data().size() : offset.value_or(position_);
  if (is_misaligned(buffer, begin)) return -EINVAL;
  const Outcome size = writable_bytes(thread, begin, buffer.left());
  if (size < 0) return size;
  const std::uint64_t end = begin + static_cast<std::uint64_t>(size);
  const std::string path = path_on_disk(*link());
  // Other programs may have begun calls while this one waited for the disk.
  thread.kernel.disk_error_of_caller = thread.process.job.disk_error_at;
  std::uint64_t at = begin;
  for (Bytes part; at < end && buffer.take(std::min(end - at, kFileTransferStep), part);
       part.clear()) {
    data().write(part, at, path);
    at += part.size();
  }
  if (at == begin) return -EFAULT;
  if (!offset) position_ = at;
  note_write(thread.process.credentials);
  ++volume.writes;
  volume.written_bytes += at - begin;
  if (volume.disk() != nullptr) thread.process.io.bytes_to_disk += at - begin;
  if ((all_flags & O_DSYNC) != 0) {  // O_SYNC includes this bit.
    const sim::SyncScope scope{{begin, at}, (all_flags & O_SYNC) != O_SYNC};
    if (const Outcome synced = sync_scope(scope); synced < 0) return synced;
  }
  return static_cast<Outcome>(at - begin);
}

Outcome RegularFile::writable_bytes(Thread& thread, std::uint64_t offset, std::uint64_t size) {
  if (size > INT64_MAX - offset) return -EINVAL;
  const std::uint64_t limit = thread.process.limits[RLIMIT_FSIZE].rlim_cur;
  if (offset >= limit) return beyond_limit(thread);
  if (offset >= kMaxFileBytes) return -EFBIG;
  const std::uint64_t end = std::min({offset + size, limit, kMaxFileBytes});
  if (is_sealed(kWriteSeals) || (is_sealed(F_SEAL_GROW) && end > data().size())) return -EPERM;
  const std::uint64_t room = inode().volume.room_for(*link(), {offset, end});
  return room == 0 ? -ENOSPC : static_cast<Outcome>(room);
}

void RegularFile::note_write(const Credentials& who) {
  std::uint32_t& mode = inode().attributes().mode;
  if (!who.can(CAP_FSETID)) mode &= (mode & S_IXGRP) != 0 ? ~(S_ISUID | S_ISGID) : ~S_ISUID;
  if (auto& extended = inode().attributes().extended; !extended.empty()) {
    extended.erase(kCapabilitiesAttribute);
  }
  inode().note_modification();
  notify(*link(), IN_MODIFY);
}

Outcome RegularFile::check_new_size(Thread& thread, std::uint64_t size) {
  if (size <= data().size()) return size < data().size() && is_sealed(F_SEAL_SHRINK) ? -EPERM : 0;
  if (size > thread.process.limits[RLIMIT_FSIZE].rlim_cur) return beyond_limit(thread);
  if (is_sealed(F_SEAL_GROW)) return -EPERM;
  return size > kMaxFileBytes ? -EFBIG : 0;
}

Outcome RegularFile::truncate(Thread& thread, std::uint64_t size) {
  CHECK(is_writable());
  Outcome outcome = inode().volume.wait_for(sim::DiskOperation::write, *link());
  if (outcome == 0) outcome = check_new_size(thread, size);
  if (outcome < 0) return outcome;
  data().resize(size, path_on_disk(*link()));
  if (size == 0) data().expect_replacement();
  note_write(thread.process.credentials);
  return 0;
}

Outcome RegularFile::allocate(Thread& thread, int mode, sim::ByteRange range) {
  CHECK(is_writable() && range.begin < range.end);
  Volume& volume = inode().volume;
  const bool punches = (mode & FALLOC_FL_PUNCH_HOLE) != 0;
  const bool zeroes = (mode & FALLOC_FL_ZERO_RANGE) != 0;
  const bool keeps_size = (mode & FALLOC_FL_KEEP_SIZE) != 0;
  if (zeroes && volume.disk() == nullptr) return -EOPNOTSUPP;
  if (const Outcome done = volume.wait_for(sim::DiskOperation::write, *link()); done < 0)
    return done;
  if (punches && is_sealed(kWriteSeals)) return -EPERM;
  const bool grows = !keeps_size && range.end > data().size();
  if (const Outcome may = grows ? check_new_size(thread, range.end) : 0; may < 0) return may;
  if (!punches && volume.room_for(*link(), range) < range.size()) return -ENOSPC;
  const std::string path = path_on_disk(*link());
  if (punches || zeroes) data().punch_hole(range, path);
  if (grows) data().resize(range.end, path);
  if (!punches) data().reserve(range);
  note_write(thread.process.credentials);
  return 0;
}

Outcome RegularFile::sync_scope(sim::SyncScope scope) {
  const std::shared_ptr<sim::FileImage> image = inode().image().file;
  if (!image) return 0;
  const std::string path = path_on_disk(*link());
  data().write_back(scope.range, &path);
  const Outcome synced = outcome_of(inode().volume.disk()->sync(inode().image(), path, scope));
  // Each description learns once of a failed write-back, whichever one has caused it.
  sim::SyncErrors& errors = image->sync_errors;
  if (std::exchange(known_sync_errors_, errors.count) == errors.count) return synced;
  errors.is_last_reported = true;
  return -EIO;
}

void RegularFile::start_write_back(sim::ByteRange range) {
  if (const auto& image = inode().image().file) inode().volume.disk()->write_back(image, range);
}

Outcome RegularFile::read(Thread&, std::span<char> into) {
  IoBuffer buffer = IoBuffer::to_fill(into);
  return read_bytes(buffer, std::nullopt);
}

Outcome RegularFile::write(Thread& thread, BytesView bytes) {
  IoBuffer buffer = IoBuffer::to_drain(bytes);
  return write_bytes(thread, buffer, std::nullopt);
}

Outcome RegularFile::read_into(Thread&, IoBuffer& buffer, bool) {
  return read_bytes(buffer, std::nullopt);
}

Outcome RegularFile::write_from(Thread& thread, IoBuffer& buffer, bool) {
  return write_bytes(thread, buffer, std::nullopt);
}

Outcome RegularFile::read_at(Thread&, std::span<char> into, std::uint64_t offset) {
  IoBuffer buffer = IoBuffer::to_fill(into);
  return offset > INT64_MAX ? -EINVAL : read_bytes(buffer, offset);
}

Outcome RegularFile::write_at(Thread& thread, BytesView bytes, std::uint64_t offset) {
  IoBuffer buffer = IoBuffer::to_drain(bytes);
  return offset > INT64_MAX ? -EINVAL : write_bytes(thread, buffer, offset);
}

Outcome RegularFile::seek(std::int64_t offset, int whence) {
  if (whence != SEEK_DATA && whence != SEEK_HOLE) return seek_within(data().size(), offset, whence);
  const auto from = static_cast<std::uint64_t>(offset);
  if (from >= data().size()) return -ENXIO;
  data().write_back({from, UINT64_MAX});
  const auto parts = data().allocated().within({from, data().size()});
  if (whence == SEEK_DATA && parts.empty()) return -ENXIO;
  if (whence == SEEK_DATA) {
    position_ = parts.front().begin;
  } else {
    position_ = !parts.empty() && parts.front().begin == from ? parts.front().end : from;
  }
  return static_cast<Outcome>(position_);
}

Outcome RegularFile::ioctl(Thread& thread, std::uint64_t request, std::uint64_t argument) {
  constexpr std::uint64_t kClone = 0x40049409, kCloneRange = 0x4020940d;  // FICLONE, FICLONERANGE
  if (request == kClone || request == kCloneRange) return -EOPNOTSUPP;
  if (request != FIONREAD) return -ENOTTY;
  return write_value(thread.tracee(), argument, static_cast<int>(data().size() - position_));
}

Outcome RegularFile::fcntl(Thread& thread, int command, std::uint64_t argument) {
  constexpr int kAllSeals = F_SEAL_SEAL | F_SEAL_SHRINK | F_SEAL_GROW | kWriteSeals;
  if (command != F_GET_SEALS && command != F_ADD_SEALS) {
    return OpenFile::fcntl(thread, command, argument);
  }
  if (command == F_ADD_SEALS && !is_writable()) return -EPERM;
  if (inode().volume.disk() != nullptr) return -EINVAL;
  const int present = inode().seals.value_or(F_SEAL_SEAL);
  if (command == F_GET_SEALS) return present;
  const int added = static_cast<int>(argument);
  if ((added & ~kAllSeals) != 0) return -EINVAL;
  if ((present & F_SEAL_SEAL) != 0) return -EPERM;
  if ((added & ~present & F_SEAL_WRITE) != 0 && data().is_mapped_for_writing()) return -EBUSY;
  inode().seals = present | added;
  return 0;
}

}  // namespace keelson::packaged

#include "sim/kernel/descriptors/pipe.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/capability.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>

#include <algorithm>
#include <bit>
#include <csignal>
#include <utility>

#include "core/base/check.h"
#include "sim/kernel/core/clocks.h"
#include "sim/kernel/core/io_buffer.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/tracing/memory.h"
#include "sim/kernel/tracing/tracee.h"

namespace keelson::packaged {

namespace {

PipeEnd::Identity new_pipe_identity(Thread& thread) {
  struct stat about = {};
  about.st_dev = 13;
  about.st_ino = thread.kernel.next_inode();
  about.st_mode = S_IFIFO | 0600;
  about.st_nlink = 1;
  about.st_uid = thread.process.credentials.user.files;
  about.st_gid = thread.process.credentials.group.files;
  about.st_blksize = kPageBytes;
  about.st_atim = as_timespec(thread.kernel.clocks.now_by(CLOCK_REALTIME));
  about.st_mtim = about.st_ctim = about.st_atim;
  return {fmt::format("pipe:[{}]", about.st_ino), [about](struct stat& into) { into = about; }};
}

Outcome open_end(Thread& thread, const std::shared_ptr<Pipe>& pipe, PipeEnd::Identity identity,
                 int flags, std::shared_ptr<Description>& opened) {
  const int mode = flags & O_ACCMODE;
  if (mode == O_ACCMODE) return -EINVAL;
  const bool is_fifo = identity.name.starts_with('/');
  const bool is_alone = is_fifo && ((mode == O_RDONLY && !pipe->has_writer()) ||
                                    (mode == O_WRONLY && !pipe->has_reader()));
  if (is_alone && mode == O_WRONLY && (flags & O_NONBLOCK) != 0) return -ENXIO;
  const int kept = (flags & (O_ACCMODE | O_NONBLOCK | O_APPEND | O_NOATIME)) | kLargeFile;
  auto end = std::make_shared<PipeEnd>(thread.kernel, pipe, std::move(identity), kept);
  thread.kernel.changed();
  if (is_alone && end->blocks()) {
    const auto openings = [&] {
      return mode == O_RDONLY ? pipe->writer_openings() : pipe->reader_openings();
    };
    const std::uint64_t before = openings();
    const Outcome met =
        attempt_or_wait(thread, true, [&] { return openings() == before ? -EAGAIN : 0; });
    if (met < 0) return met;
  }
  opened = std::move(end);
  return 0;
}

}  // namespace

PipeEnd::PipeEnd(Kernel& kernel, std::shared_ptr<Pipe> pipe, Identity identity, int open_flags)
    : Description(kernel), pipe_(std::move(pipe)), identity_(std::move(identity)) {
  CHECK(pipe_ != nullptr);
  flags = open_flags;
  pipe_->attach(*this);
  if (!pipe_->has_writer()) writer_openings_at_open_ = pipe_->writer_openings();
}

PipeEnd::~PipeEnd() {
  pipe_->detach(*this);
}

Outcome PipeEnd::wait_for_bytes(Thread& thread, bool waits) {
  return attempt_here(thread, waits, [&] {
    if (!pipe_->is_empty()) return 1;
    return pipe_->has_writer() ? -EAGAIN : 0;
  });
}

Outcome PipeEnd::wait_for_room(Thread& thread, bool waits) {
  const Outcome outcome = attempt_here(thread, waits, [&] {
    if (!pipe_->has_reader()) return -EPIPE;
    return pipe_->is_full() ? -EAGAIN : 0;
  });
  if (outcome == -EPIPE) thread.raise(SIGPIPE);
  return outcome;
}

Outcome PipeEnd::read(Thread& thread, std::span<char> into) {
  IoBuffer buffer = IoBuffer::to_fill(into);
  return read_into(thread, buffer, false);
}

Outcome PipeEnd::write(Thread& thread, BytesView bytes) {
  IoBuffer buffer = IoBuffer::to_drain(bytes);
  return write_from(thread, buffer, false);
}

Outcome PipeEnd::read_into(Thread& thread, IoBuffer& buffer, bool waits) {
  if (buffer.left() == 0) return 0;
  if (const Outcome found = wait_for_bytes(thread, waits); found <= 0) return found;
  return buffer.done_or(pipe_->drain(buffer));
}

Outcome PipeEnd::write_from(Thread& thread, IoBuffer& buffer, bool waits) {
  Outcome outcome = pipe_->has_reader() ? pipe_->merge(buffer) : 0;
  while (outcome == 0 && buffer.left() > 0) {
    outcome = wait_for_room(thread, waits);
    if (outcome == 0) outcome = pipe_->fill_pages(buffer, (flags & O_DIRECT) != 0);
  }
  return buffer.done_or(outcome);
}

Outcome PipeEnd::ioctl(Thread& thread, std::uint64_t request, std::uint64_t argument) {
  if (request != FIONREAD) return -ENOTTY;
  return write_value(thread.tracee(), argument, static_cast<int>(pipe_->size()));
}

Outcome PipeEnd::fcntl(Thread& thread, int command, std::uint64_t argument) {
  if (command == F_GETPIPE_SZ) return static_cast<Outcome>(pipe_->capacity());
  if (command != F_SETPIPE_SZ) return -EINVAL;
  constexpr std::size_t kUserLimit = 1 << 20;  // fs.pipe-max-size
  constexpr std::size_t kMemoryLimit = 64 << 20;
  const std::size_t size = static_cast<std::uint32_t>(argument);
  if (size > std::size_t{1} << 31) return -EINVAL;
  const bool is_privileged = thread.process.credentials.can(CAP_SYS_RESOURCE);
  if (size > kUserLimit && size > pipe_->capacity() && !is_privileged) return -EPERM;
  return size > kMemoryLimit ? -ENOMEM : pipe_->set_capacity(size);
}

std::uint32_t PipeEnd::ready() const {
  std::uint32_t events = 0;
  if (is_readable()) {
    if (!pipe_->is_empty()) events |= EPOLLIN | EPOLLRDNORM;
    if (!pipe_->has_writer() && writer_openings_at_open_ != pipe_->writer_openings()) {
      events |= EPOLLHUP;
    }
  }
  if (is_writable()) {
    if (!pipe_->is_full()) events |= EPOLLOUT | EPOLLWRNORM;
    if (!pipe_->has_reader()) events |= EPOLLERR;
  }
  return events;
}

Outcome open_pipe(Thread& thread, std::uint64_t address, int flags) {
  if ((flags & ~(O_CLOEXEC | O_NONBLOCK | O_DIRECT)) != 0) return -EINVAL;
  const auto pipe = std::make_shared<Pipe>();
  const PipeEnd::Identity identity = new_pipe_identity(thread);
  auto writer = std::make_shared<PipeEnd>(thread.kernel, pipe, identity,
                                          O_WRONLY | (flags & (O_NONBLOCK | O_DIRECT)));
  auto reader =
      std::make_shared<PipeEnd>(thread.kernel, pipe, identity, O_RDONLY | (flags & O_NONBLOCK));
  return thread.process.descriptors.open_pair(thread, address, std::move(reader), std::move(writer),
                                              (flags & O_CLOEXEC) != 0);
}

Outcome open_fifo(Thread& thread, const Fifo& fifo, int flags,
                  std::shared_ptr<Description>& opened) {
  std::shared_ptr<Pipe> pipe = fifo.pipe.lock();
  if (!pipe) fifo.pipe = pipe = std::make_shared<Pipe>();
  return open_end(thread, pipe, {fifo.path, fifo.fill}, flags, opened);
}

Outcome reopen_pipe(Thread& thread, Description& end, int flags,
                    std::shared_ptr<Description>& opened) {
  const auto* const known = dynamic_cast<PipeEnd*>(&end);
  if (known == nullptr) return -ENXIO;
  const std::shared_ptr<Pipe> pipe = known->pipe();  // `end` may be closed during the wait.
  return open_end(thread, pipe, known->identity(), flags, opened);
}

std::size_t Pipe::size() const {
  std::size_t size = 0;
  for (const Page& page : pages_) size += page.bytes.size() - page.begin;
  return size;
}

std::size_t Pipe::room() const {
  return is_full() ? 0 : (page_limit_ - pages_.size()) * kPageBytes;
}

std::size_t Pipe::capacity() const {
  return page_limit_ * kPageBytes;
}

Outcome Pipe::set_capacity(std::size_t bytes) {
  const std::size_t pages = std::bit_ceil(std::max(bytes, kPageBytes)) / kPageBytes;
  if (pages < pages_.size()) return -EBUSY;
  page_limit_ = pages;
  tell(EPOLLOUT | EPOLLWRNORM);
  return static_cast<Outcome>(capacity());
}

Outcome Pipe::merge(IoBuffer& buffer) {
  const std::size_t size = buffer.left() % kPageBytes;
  if (size == 0 || is_empty()) return 0;
  Page& last = pages_.back();
  if (!last.can_grow || last.bytes.size() + size > kPageBytes) return 0;
  if (!buffer.take(size, last.bytes)) return -EFAULT;
  tell(EPOLLIN | EPOLLRDNORM);
  return 0;
}

Outcome Pipe::fill_pages(IoBuffer& buffer, bool as_packets) {
  const std::size_t before = pages_.size();
  bool is_copied = true;
  while (is_copied && buffer.left() > 0 && !is_full()) {
    Page page{.bytes = {}, .can_grow = !as_packets, .is_packet = as_packets};
    is_copied = buffer.take(std::min(buffer.left(), kPageBytes), page.bytes);
    if (is_copied) pages_.push_back(std::move(page));
  }
  if (pages_.size() > before) tell(EPOLLIN | EPOLLRDNORM);
  return is_copied ? 0 : -EFAULT;
}

void Pipe::append(BytesView bytes) {
  CHECK(!bytes.empty());
  for (std::size_t at = 0; at < bytes.size(); at += kPageBytes) {
    pages_.push_back({.bytes = Bytes(bytes.substr(at, kPageBytes))});
  }
  tell(EPOLLIN | EPOLLRDNORM);
}

Outcome Pipe::drain(IoBuffer& buffer) {
  // One copy for all pages: each costs a system call of the real kernel.
  Bytes bytes;
  std::size_t consumed = 0;
  for (const Page& page : pages_) {
    const BytesView unread = BytesView(page.bytes).substr(page.begin);
    const BytesView piece = unread.substr(0, buffer.left() - bytes.size());
    bytes += piece;
    consumed += page.is_packet ? unread.size() : piece.size();
    if (page.is_packet || bytes.size() == buffer.left()) break;
  }
  if (!buffer.put(bytes)) return -EFAULT;
  discard(consumed);
  return 0;
}

Bytes Pipe::peek(std::size_t limit) const {
  Bytes bytes;
  for (const Page& page : pages_) {
    if (bytes.size() == limit) break;
    bytes.append(page.bytes, page.begin, limit - bytes.size());
  }
  return bytes;
}

void Pipe::discard(std::size_t size) {
  const bool was_full = is_full();
  while (size > 0 && !is_empty()) {
    Page& page = pages_.front();
    CHECK(page.begin < page.bytes.size());
    const std::size_t piece = std::min(size, page.bytes.size() - page.begin);
    page.begin += piece;
    size -= piece;
    if (page.begin == page.bytes.size()) pages_.pop_front();
  }
  if (was_full && !is_full()) tell(EPOLLOUT | EPOLLWRNORM);
}

void Pipe::attach(Description& end) {
  CHECK(end.is_readable() || end.is_writable());
  ends_.push_back(&end);
  readers_ += end.is_readable();
  reader_openings_ += end.is_readable();
  writers_ += end.is_writable();
  writer_openings_ += end.is_writable();
}

void Pipe::detach(Description& end) {
  std::erase(ends_, &end);
  readers_ -= end.is_readable();
  writers_ -= end.is_writable();
  CHECK(readers_ >= 0 && writers_ >= 0);
  if (has_reader() != has_writer()) tell(EPOLLIN | EPOLLOUT | EPOLLHUP | EPOLLERR);
}

void Pipe::tell(std::uint32_t events) {
  for (Description* const end : ends_) {
    const bool is_meant = ((events & EPOLLIN) != 0 && end->is_readable()) ||
                          ((events & EPOLLOUT) != 0 && end->is_writable());
    if (is_meant) end->changed(events);
  }
}

}  // namespace keelson::packaged

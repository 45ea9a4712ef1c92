// The system calls that move bytes between descriptors without the program's memory.
#include <fcntl.h>
#include <sys/syscall.h>

#include <algorithm>
#include <optional>

#include "core/base/check.h"
#include "sim/kernel/core/io_buffer.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/descriptors/call_lists.h"
#include "sim/kernel/descriptors/pipe.h"
#include "sim/kernel/tracing/memory.h"

namespace keelson::packaged {

namespace {

constexpr std::uint64_t kSpliceFlags =
    SPLICE_F_MOVE | SPLICE_F_NONBLOCK | SPLICE_F_MORE | SPLICE_F_GIFT;

// Without a value, a transfer uses and moves the description's own position.
using SpliceOffset = std::optional<std::int64_t>;

Outcome read_splice_offset(const Thread& thread, std::uint64_t address, SpliceOffset& offset) {
  if (address == 0) return 0;
  offset = read_value<std::int64_t>(thread.tracee(), address);
  if (!offset) return -EFAULT;
  return *offset < 0 ? -EINVAL : 0;
}

Outcome pipe_to_pipe(Thread& thread, PipeEnd& from, PipeEnd& to, std::size_t size, bool waits,
                     bool consumes) {
  if (from.pipe() == to.pipe()) return -EINVAL;
  waits = waits && from.blocks() && to.blocks();
  do {
    const Outcome found = from.wait_for_bytes(thread, waits);
    if (found < 0) return found;
    if (const Outcome bad = to.wait_for_room(thread, waits)) return bad;
    if (found == 0) return 0;
  } while (from.pipe()->is_empty());
  const Bytes bytes = from.pipe()->peek(std::min(size, to.pipe()->room()));
  to.pipe()->append(bytes);
  if (consumes) from.pipe()->discard(bytes.size());
  return static_cast<Outcome>(bytes.size());
}

Outcome splice_into_pipe(Thread& thread, Description& from, SpliceOffset& offset, PipeEnd& to,
                         std::size_t size, bool waits) {
  const mode_t type = from.file_type();
  if (type == 0 || type == S_IFDIR) return -EINVAL;
  if (const Outcome bad = to.wait_for_room(thread, waits && to.blocks())) return bad;
  Bytes bytes(std::min(size, to.pipe()->room()), '\0');
  IoBuffer buffer = IoBuffer::to_fill(bytes);
  const Outcome count =
      offset ? from.read_at(thread, bytes, *offset) : from.read_into(thread, buffer, from.blocks());
  if (count <= 0) return count;
  CHECK(static_cast<std::size_t>(count) <= bytes.size());
  to.pipe()->append(BytesView(bytes).substr(0, count));
  if (offset) *offset += count;
  return count;
}

Outcome splice_out_of_pipe(Thread& thread, PipeEnd& from, Description& to, SpliceOffset& offset,
                           std::size_t size, bool waits) {
  if ((to.flags & O_APPEND) != 0 || to.file_type() == 0) return -EINVAL;
  if (const Outcome found = from.wait_for_bytes(thread, waits && from.blocks()); found <= 0) {
    return found;
  }
  const Bytes bytes = from.pipe()->peek(size);
  IoBuffer buffer = IoBuffer::to_drain(bytes);
  const Outcome count =
      offset ? to.write_at(thread, bytes, *offset) : to.write_from(thread, buffer, to.blocks());
  if (count <= 0) return count;
  from.pipe()->discard(count);
  if (offset) *offset += count;
  return count;
}

Outcome call_splice(Thread& thread, const Arguments& call) {
  if (call[4] == 0) return 0;
  if ((static_cast<unsigned>(call[5]) & ~kSpliceFlags) != 0) return -EINVAL;
  const auto from = thread.process.descriptors.find(call.as_int(0));
  const auto to = thread.process.descriptors.find(call.as_int(2));
  if (!from || !to) return -EBADF;
  auto* const source = dynamic_cast<PipeEnd*>(from.get());
  auto* const sink = dynamic_cast<PipeEnd*>(to.get());
  if ((source && call[1] != 0) || (sink && call[3] != 0)) return -ESPIPE;
  const std::uint64_t address = source ? call[3] : call[1];
  SpliceOffset offset;
  if (const Outcome bad = read_splice_offset(thread, address, offset)) return bad;
  if (!from->is_readable() || !to->is_writable()) return -EBADF;
  if (!source && !sink) return -EINVAL;
  const bool waits = (call[5] & SPLICE_F_NONBLOCK) == 0;
  if (source && sink) return pipe_to_pipe(thread, *source, *sink, call[4], waits, true);
  if (offset && (source ? to : from)->can_be_polled()) return -EINVAL;
  const Outcome count = source ? splice_out_of_pipe(thread, *source, *to, offset, call[4], waits)
                               : splice_into_pipe(thread, *from, offset, *sink, call[4], waits);
  return offset && write_value(thread.tracee(), address, *offset) < 0 ? -EFAULT : count;
}

Outcome call_tee(Thread& thread, const Arguments& call) {
  if ((static_cast<unsigned>(call[3]) & ~kSpliceFlags) != 0) return -EINVAL;
  if (call[2] == 0) return 0;
  const auto from = thread.process.descriptors.find(call.as_int(0));
  const auto to = thread.process.descriptors.find(call.as_int(1));
  if (!from || !to || !from->is_readable() || !to->is_writable()) return -EBADF;
  auto* const source = dynamic_cast<PipeEnd*>(from.get());
  auto* const sink = dynamic_cast<PipeEnd*>(to.get());
  if (!source || !sink) return -EINVAL;
  return pipe_to_pipe(thread, *source, *sink, call[2], (call[3] & SPLICE_F_NONBLOCK) == 0, false);
}

Outcome call_vmsplice(Thread& thread, const Arguments& call) {
  if ((static_cast<unsigned>(call[3]) & ~kSpliceFlags) != 0) return -EINVAL;
  const auto end = thread.process.descriptors.find_as<PipeEnd>(call.as_int(0));
  if (!end) return -EBADF;
  std::vector<iovec> parts;
  if (const Outcome bad = read_vector(thread.tracee(), call[1], call[2], parts)) return bad;
  IoBuffer buffer(thread.tracee(), std::move(parts));
  if (buffer.left() == 0) return 0;
  const bool waits = (call[3] & SPLICE_F_NONBLOCK) == 0;
  if (!end->is_writable()) return end->read_into(thread, buffer, waits);
  if (const Outcome bad = end->wait_for_room(thread, waits)) return bad;
  return buffer.done_or(end->pipe()->fill_pages(buffer, false));
}

// Copies from a file until `size` bytes are sent, the file ends, or `to` takes no more.
Outcome send_from_file(Thread& thread, Description& from, std::int64_t offset, Description& to,
                       std::size_t size) {
  constexpr std::size_t kStep = 256 << 10;
  Bytes bytes;
  Outcome sent = 0;
  while (size > 0) {
    bytes.resize(std::min(size, kStep));
    const Outcome found = from.read_at(thread, bytes, offset + sent);
    if (found <= 0) return sent > 0 ? sent : found;
    IoBuffer buffer = IoBuffer::to_drain(BytesView(bytes).substr(0, found));
    const Outcome count = to.write_from(thread, buffer, to.blocks());
    if (count < 0) return sent > 0 ? sent : count;
    CHECK(count <= found);
    sent += count;
    size -= count;
    if (count < found) break;
  }
  return sent;
}

Outcome call_sendfile(Thread& thread, const Arguments& call) {
  SpliceOffset offset;
  if (const Outcome bad = read_splice_offset(thread, call[2], offset)) return bad;
  const auto from = thread.process.descriptors.find(call.as_int(1));
  if (!from || !from->is_readable()) return -EBADF;
  const mode_t type = from->file_type();
  if (offset && (type == S_IFIFO || type == S_IFSOCK)) return -ESPIPE;
  if (call.as_long(3) < 0) return -EINVAL;
  const auto to = thread.process.descriptors.find(call.as_int(0));
  if (!to || !to->is_writable()) return -EBADF;
  const std::size_t size = std::min(call[3], kTransferLimit);
  Outcome count = 0;
  if (auto* const sink = dynamic_cast<PipeEnd*>(to.get())) {
    if (type == S_IFIFO) return -EINVAL;
    if (size > 0) count = splice_into_pipe(thread, *from, offset, *sink, size, true);
  } else {
    if ((to->flags & O_APPEND) != 0 || (type != S_IFREG && type != S_IFCHR)) return -EINVAL;
    const std::int64_t begin = offset ? *offset : from->seek(0, SEEK_CUR);
    if (begin < 0 || begin > INT64_MAX - static_cast<std::int64_t>(size)) return -EINVAL;
    count = send_from_file(thread, *from, begin, *to, size);
    if (count > 0 && offset) *offset += count;
    if (count > 0 && !offset) from->seek(begin + count, SEEK_SET);
  }
  return offset && write_value(thread.tracee(), call[2], *offset) < 0 ? -EFAULT : count;
}

}  // namespace

Calls splice_calls() {
  static constexpr NumberedCall kCalls[] = {
      {SYS_splice, call_splice},
      {SYS_tee, call_tee},
      {SYS_vmsplice, call_vmsplice},
      {SYS_sendfile, call_sendfile},
  };
  return kCalls;
}

}  // namespace keelson::packaged

// Tested by tests/sim/kernel/both/files_checks.py and aio_checks.py.
#include "sim/kernel/files/calls/transfer.h"

#include <algorithm>

#include "core/base/check.h"
#include "sim/kernel/core/io_buffer.h"
#include "sim/kernel/files/regular_file.h"

namespace keelson::packaged {

namespace {

// For a description that is no regular file, such as a device or a file of /proc.
Outcome transfer_at(Thread& thread, Description& description, IoBuffer& buffer,
                    std::uint64_t offset, bool writes) {
  constexpr std::size_t kMaxBytes = 16 << 20;  // Callers handle short counts.
  const std::size_t size = std::min(buffer.left(), kMaxBytes);
  Bytes bytes;
  if (writes)
    return buffer.take(size, bytes) ? description.write_at(thread, bytes, offset) : -EFAULT;
  bytes.resize(size);
  const Outcome got = description.read_at(thread, bytes, offset);
  CHECK(got <= static_cast<Outcome>(size));
  return got <= 0 || buffer.put(BytesView(bytes).substr(0, static_cast<std::size_t>(got)))
             ? got
             : -EFAULT;
}

}  // namespace

Outcome transfer(Thread& thread, Description& description, IoBuffer& buffer, const Transfer& how) {
  if (auto* const file = dynamic_cast<RegularFile*>(&description)) {
    if (!how.writes) return file->read_bytes(buffer, how.offset);
    const int more_flags = ((how.flags & RWF_DSYNC) != 0 ? O_DSYNC : 0) |
                           ((how.flags & RWF_SYNC) != 0 ? O_SYNC : 0) |
                           ((how.flags & RWF_APPEND) != 0 ? O_APPEND : 0);
    return file->write_bytes(thread, buffer, how.offset, more_flags);
  }
  if (how.offset) return transfer_at(thread, description, buffer, *how.offset, how.writes);
  const bool waits = description.blocks() && (how.flags & RWF_NOWAIT) == 0;
  return how.writes ? description.write_from(thread, buffer, waits)
                    : description.read_into(thread, buffer, waits);
}

}  // namespace keelson::packaged

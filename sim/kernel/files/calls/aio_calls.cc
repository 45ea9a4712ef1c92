// The system calls of Linux AIO. io_submit() itself reads, writes and syncs, as Linux does for
// files with a page cache. Tested by tests/sim/kernel/both/aio_checks.py.
#include <sys/mman.h>
#include <sys/syscall.h>

#include <algorithm>

#include "core/base/check.h"
#include "sim/kernel/core/clocks.h"
#include "sim/kernel/core/io_buffer.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/descriptors/event_counter.h"
#include "sim/kernel/files/aio_context.h"
#include "sim/kernel/files/calls/file_calls.h"
#include "sim/kernel/files/calls/transfer.h"
#include "sim/kernel/files/mappings.h"
#include "sim/kernel/files/regular_file.h"
#include "sim/kernel/files/special_files.h"
#include "sim/kernel/tracing/memory.h"

namespace keelson::packaged {

namespace {

using Request = AioContext::Request;

std::shared_ptr<AioContext> find_context(const Thread& thread, std::uint64_t id) {
  const auto found = thread.process.aio_contexts.find(id);
  return found != thread.process.aio_contexts.end() ? found->second : nullptr;
}

Outcome call_io_setup(Thread& thread, const Arguments& call) {
  constexpr std::uint64_t kMaxEvents = 65536;  // It is /proc/sys/fs/aio-max-nr.
  const auto events = static_cast<std::uint32_t>(call[0]);
  const auto before = read_value<aio_context_t>(thread.tracee(), call[1]);
  if (!before) return -EFAULT;
  if (*before != 0 || events == 0 || events > INT32_MAX) return -EINVAL;
  if (aio_events_of(thread.kernel) + events > kMaxEvents) return -EAGAIN;
  const auto context = std::make_shared<AioContext>(thread.kernel, events);
  Mappings& mappings = *thread.process.mappings;
  const Outcome mapped = mappings.map(
      thread, context->ring(), {0, context->ring_bytes(), PROT_READ | PROT_WRITE, MAP_SHARED});
  if (mapped < 0) return mapped;
  const auto id = static_cast<std::uint64_t>(mapped);
  CHECK(id % kPageBytes == 0);
  if (write_value(thread.tracee(), call[1], id) < 0) {
    (void)mappings.unmap(thread, id, context->ring_bytes());
    return -EFAULT;
  }
  thread.process.aio_contexts[id] = context;
  return 0;
}

Outcome call_io_destroy(Thread& thread, const Arguments& call) {
  const auto context = find_context(thread, call[0]);
  if (!context) return -EINVAL;
  thread.process.aio_contexts.erase(call[0]);
  (void)thread.process.mappings->unmap(thread, call[0], context->ring_bytes());
  thread.kernel.changed();
  return 0;
}

Outcome submit_transfer(Thread& thread, AioContext& context, const Request& request) {
  CHECK(request.target != nullptr);
  const iocb& block = request.block;
  const int operation = block.aio_lio_opcode;
  Description& target = *request.target;
  Transfer how{.writes = operation == IOCB_CMD_PWRITE || operation == IOCB_CMD_PWRITEV,
               .flags = static_cast<int>(block.aio_rw_flags)};
  if ((how.flags & ~kKnownTransferFlags) != 0) return -EOPNOTSUPP;
  if (!(how.writes ? target.is_writable() : target.is_readable())) return -EBADF;
  if (dynamic_cast<OpenDirectory*>(&target) != nullptr) return -EINVAL;
  std::vector<iovec> parts = {{reinterpret_cast<void*>(block.aio_buf), block.aio_nbytes}};
  if (operation == IOCB_CMD_PREADV || operation == IOCB_CMD_PWRITEV) {
    const Outcome got = read_vector(thread.tracee(), block.aio_buf, block.aio_nbytes, parts);
    if (got < 0) return got;
  }
  if (block.aio_offset < 0) return -EINVAL;
  if (dynamic_cast<OpenFile*>(&target) != nullptr) how.offset = block.aio_offset;
  IoBuffer buffer(thread.tracee(), std::move(parts));
  context.begin();
  const Outcome result = transfer(thread, target, buffer, how);
  context.complete(request, result == kInterrupted || result == kEndsWait ? -EINTR : result);
  return 0;
}

Outcome submit_sync(AioContext& context, const Request& request) {
  auto* const file = dynamic_cast<OpenFile*>(request.target.get());
  if (file == nullptr || request.block.aio_buf != 0) return -EINVAL;
  context.begin();
  const bool is_data_only = request.block.aio_lio_opcode == IOCB_CMD_FDSYNC;
  CHECK(is_data_only || request.block.aio_lio_opcode == IOCB_CMD_FSYNC);
  context.complete(request, is_data_only ? file->sync_data() : file->sync());
  return 0;
}

Outcome submit(Thread& thread, AioContext& context, std::uint64_t address) {
  const auto block = read_value<iocb>(thread.tracee(), address);
  if (!block) return -EFAULT;
  if (block->aio_reserved2 != 0 || block->aio_nbytes > INT64_MAX) return -EINVAL;
  if (!context.has_room()) return -EAGAIN;
  DescriptorTable& descriptors = thread.process.descriptors;
  Request request{address, *block, descriptors.find(static_cast<int>(block->aio_fildes))};
  if (!request.target) return -EBADF;
  if ((block->aio_flags & IOCB_FLAG_RESFD) != 0) {
    request.counter = descriptors.find(static_cast<int>(block->aio_resfd));
    if (!request.counter) return -EBADF;
    if (!is_event_counter(*request.counter)) return -EINVAL;
  }
  const bool has_range =
      block->aio_offset != 0 || block->aio_nbytes != 0 || block->aio_rw_flags != 0;
  switch (block->aio_lio_opcode) {
    case IOCB_CMD_PREAD:
    case IOCB_CMD_PREADV:
    case IOCB_CMD_PWRITE:
    case IOCB_CMD_PWRITEV:
      return submit_transfer(thread, context, request);
    case IOCB_CMD_FSYNC:
    case IOCB_CMD_FDSYNC:
      return has_range ? -EINVAL : submit_sync(context, request);
    case IOCB_CMD_POLL:
      if (has_range || block->aio_buf > UINT16_MAX) return -EINVAL;
      context.poll(std::move(request));
      return 0;
    default:
      return -EINVAL;
  }
}

Outcome call_io_submit(Thread& thread, const Arguments& call) {
  const auto context = find_context(thread, call[0]);
  if (!context || call.as_long(1) < 0) return -EINVAL;
  for (Outcome done = 0; done < call.as_long(1); ++done) {
    const auto address = read_value<std::uint64_t>(thread.tracee(), call[2] + done * sizeof(void*));
    const Outcome outcome = address ? submit(thread, *context, *address) : -EFAULT;
    if (outcome < 0) return done > 0 ? done : outcome;
  }
  return call.as_long(1);
}

Outcome call_io_cancel(Thread& thread, const Arguments& call) {
  if (!read_value<iocb>(thread.tracee(), call[1])) return -EFAULT;
  const auto context = find_context(thread, call[0]);
  return context && context->cancel(call[1]) ? -EINPROGRESS : -EINVAL;
}

Outcome aio_deadline(const Thread& thread, std::uint64_t address, Deadline& deadline) {
  if (address == 0) return 0;
  auto span = read_value<timespec>(thread.tracee(), address);
  if (!span) return -EFAULT;
  // Linux does not check this timeout, and programs give more than a second in nanoseconds.
  constexpr std::int64_t kCenturySeconds = 3'155'760'000;
  if (span->tv_sec >= kCenturySeconds) return 0;
  span->tv_sec = std::max(span->tv_sec, -kCenturySeconds);
  span = {span->tv_sec + span->tv_nsec / kNsPerSecond, span->tv_nsec % kNsPerSecond};
  if (!is_valid(*span)) span = timespec{};
  deadline = thread.kernel.clocks.in(span_of(*span));
  return 0;
}

Outcome call_io_getevents(Thread& thread, const Arguments& call) {
  const std::int64_t least = call.as_long(1), most = call.as_long(2);
  Deadline deadline = Deadline::never();
  if (const Outcome bad = aio_deadline(thread, call[4], deadline); bad < 0) return bad;
  if (call.number == SYS_io_pgetevents && call[5] != 0) {
    const auto mask = read_value<std::uint64_t>(thread.tracee(), call[5]);
    if (!mask || !thread.wait_with_mask(*mask)) return -EFAULT;
  }
  if (least < 0 || least > most) return -EINVAL;
  Outcome taken = 0;
  const auto take = [&]() -> Outcome {
    const auto context = find_context(thread, call[0]);
    if (!context) return -EINVAL;
    for (std::optional<io_event> event; taken < most && (event = context->next_event()); ++taken) {
      if (write_value(thread.tracee(), call[3] + taken * sizeof(io_event), *event) < 0) {
        return -EFAULT;
      }
      context->drop_event();
    }
    return taken >= least ? 0 : -EAGAIN;
  };
  const Outcome outcome = thread.wait(take, deadline, 0);
  CHECK(taken <= most);
  if (taken > 0) return taken;
  return outcome == kInterrupted ? kEndsWait : outcome;
}

}  // namespace

Calls aio_calls() {
  static constexpr NumberedCall kCalls[] = {
      {SYS_io_setup, call_io_setup},
      {SYS_io_destroy, call_io_destroy},
      {SYS_io_submit, call_io_submit, Support::partial,
       "It returns when its reads, writes and syncs are done, also with O_DIRECT."},
      {SYS_io_cancel, call_io_cancel},
      {SYS_io_getevents, call_io_getevents},
      {SYS_io_pgetevents, call_io_getevents},
  };
  return kCalls;
}

}  // namespace keelson::packaged

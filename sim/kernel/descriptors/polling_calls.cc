// poll(), select() and epoll.
#include <poll.h>
#include <sys/syscall.h>

#include <algorithm>
#include <bit>
#include <climits>
#include <optional>

#include "core/base/check.h"
#include "sim/kernel/core/clocks.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/descriptors/call_lists.h"
#include "sim/kernel/descriptors/epoll.h"
#include "sim/kernel/tracing/memory.h"

namespace keelson::packaged {

namespace {

// Waits until count() is not 0, and returns 0 at the deadline. No signal restarts the call.
template <typename Count>
Outcome wait_for_events(Thread& thread, Deadline deadline, const Thread::Sources& sources,
                        Count count) {
  const Outcome outcome = thread.wait_on(
      sources,
      [&]() -> Outcome {
        const Outcome found = count();
        return found == 0 ? -EAGAIN : found;
      },
      deadline, 0);
  return outcome == kInterrupted ? kEndsWait : outcome;
}

// A wait of some milliseconds ends up to one later, as on a kernel that counts ticks. Programs that
// round down the time to their next timer would otherwise wait again for the rest of it. This
// spares etcd a third of its calls.
Deadline deadline_in_ms(const Thread& thread, int ms) {
  if (ms < 0) return Deadline::never();
  return thread.kernel.clocks.in(std::chrono::milliseconds(ms == 0 ? 0 : std::int64_t{ms} + 1));
}

Outcome deadline_after(const Thread& thread, const timespec& span, Deadline& deadline) {
  constexpr std::int64_t kCenturySeconds = 3'155'760'000;
  if (!is_valid(span)) return -EINVAL;
  if (span.tv_sec < kCenturySeconds) deadline = thread.kernel.clocks.in(span_of(span));
  return 0;
}

// Leaves the deadline as it is if the address is null.
Outcome read_timeout(const Thread& thread, std::uint64_t address, Deadline& deadline) {
  if (address == 0) return 0;
  const auto span = read_value<timespec>(thread.tracee(), address);
  return span ? deadline_after(thread, *span, deadline) : -EFAULT;
}

// Linux tells the time that is left, and ignores a fault in doing so.
template <typename Convert>
void write_time_left(const Thread& thread, std::uint64_t address, Deadline deadline, Convert as) {
  if (deadline.is_never()) return;
  const Duration left = std::max(deadline.at - thread.kernel.clocks.now(), Duration::zero());
  write_value(thread.tracee(), address, as(left));
}

Outcome use_signal_mask(Thread& thread, std::uint64_t address, std::uint64_t size) {
  if (address != 0 && size != sizeof(std::uint64_t)) return -EINVAL;
  return thread.wait_with_mask(address) ? 0 : -EFAULT;
}

template <typename Value>
std::span<char> bytes_of_all(std::vector<Value>& values) {
  return {reinterpret_cast<char*>(values.data()), values.size() * sizeof(Value)};
}

// --- epoll ---

Outcome call_epoll_create(Thread& thread, const Arguments& call) {
  const int flags = call.number == SYS_epoll_create1 ? call.as_int(0) : 0;
  if (call.number == SYS_epoll_create && call.as_int(0) <= 0) return -EINVAL;
  if ((flags & ~EPOLL_CLOEXEC) != 0) return -EINVAL;
  return thread.process.descriptors.open_new(std::make_shared<Epoll>(thread.kernel), flags);
}

Outcome call_epoll_ctl(Thread& thread, const Arguments& call) {
  std::optional<epoll_event> wanted = epoll_event{};
  if (call.as_int(1) != EPOLL_CTL_DEL) wanted = read_value<epoll_event>(thread.tracee(), call[3]);
  if (!wanted) return -EFAULT;
  const auto open = thread.process.descriptors.find(call.as_int(0));
  const auto target = thread.process.descriptors.find(call.as_int(2));
  if (!open || !target) return -EBADF;
  if (!target->can_be_polled()) return -EPERM;
  auto* const epoll = dynamic_cast<Epoll*>(open.get());
  return epoll ? epoll->control(call.as_int(1), call.as_int(2), *target, *wanted) : -EINVAL;
}

Outcome call_epoll_wait(Thread& thread, const Arguments& call) {
  Deadline deadline = Deadline::never();
  if (call.number != SYS_epoll_pwait2) {
    deadline = deadline_in_ms(thread, call.as_int(3));
  } else if (const Outcome bad = read_timeout(thread, call[3], deadline)) {
    return bad;
  }
  if (call.number != SYS_epoll_wait) {
    if (const Outcome bad = use_signal_mask(thread, call[4], call[5])) return bad;
  }
  const auto limit = static_cast<std::size_t>(call.as_int(2));
  if (limit == 0 || limit > INT_MAX / sizeof(epoll_event)) return -EINVAL;
  const auto open = thread.process.descriptors.find(call.as_int(0));
  if (!open) return -EBADF;
  auto* const epoll = dynamic_cast<Epoll*>(open.get());
  if (epoll == nullptr) return -EINVAL;
  const auto sources = [&] { return std::vector{open.get()}; };
  return wait_for_events(thread, deadline, sources,
                         [&] { return epoll->collect(thread, call[1], limit); });
}

// --- poll ---

Outcome poll_once(const DescriptorTable& table, std::vector<pollfd>& entries) {
  Outcome count = 0;
  for (pollfd& entry : entries) {
    entry.revents = 0;
    if (entry.fd < 0) continue;
    const auto open = table.find(entry.fd);
    const std::uint32_t wanted = static_cast<std::uint16_t>(entry.events) | POLLERR | POLLHUP;
    entry.revents = static_cast<short>(open ? open->ready() & wanted : POLLNVAL);
    count += entry.revents != 0;
    if (entry.revents == 0) open->is_awaited = true;
  }
  return count;
}

Outcome poll_until(Thread& thread, const Arguments& call, Deadline deadline) {
  const DescriptorTable& table = thread.process.descriptors;
  const auto size = static_cast<std::uint32_t>(call[1]);
  if (std::cmp_greater(size, table.limit())) return -EINVAL;
  std::vector<pollfd> entries(size);
  const std::span<char> bytes = bytes_of_all(entries);
  if (!thread.tracee().read(call[0], bytes)) return -EFAULT;
  const auto sources = [&] {
    std::vector<Description*> all;
    all.reserve(entries.size());
    for (const pollfd& entry : entries) all.push_back(table.find(entry.fd).get());
    return all;
  };
  const Outcome count =
      wait_for_events(thread, deadline, sources, [&] { return poll_once(table, entries); });
  return thread.tracee().write(call[0], {bytes.data(), bytes.size()}) ? count : -EFAULT;
}

Outcome call_poll(Thread& thread, const Arguments& call) {
  return poll_until(thread, call, deadline_in_ms(thread, call.as_int(2)));
}

Outcome call_ppoll(Thread& thread, const Arguments& call) {
  Deadline deadline = Deadline::never();
  if (const Outcome bad = read_timeout(thread, call[2], deadline)) return bad;
  if (const Outcome bad = use_signal_mask(thread, call[3], call[4])) return bad;
  const Outcome count = poll_until(thread, call, deadline);
  write_time_left(thread, call[2], deadline, as_timespec);
  return count;
}

// --- select ---

// The bits for reading, writing and exceptions. A set that the program did not pass is empty.
using SelectSets = std::array<std::vector<std::uint64_t>, 3>;

Outcome select_once(const DescriptorTable& table, const SelectSets& wanted, SelectSets& found) {
  constexpr std::array<std::uint32_t, 3> kEvents = {
      POLLIN | POLLRDNORM | POLLRDBAND | POLLHUP | POLLERR,
      POLLOUT | POLLWRNORM | POLLWRBAND | POLLERR, POLLPRI};
  Outcome count = 0;
  for (std::size_t set = 0; set < wanted.size(); ++set) {
    found[set].assign(wanted[set].size(), 0);
    for (std::size_t word = 0; word < wanted[set].size(); ++word) {
      for (std::uint64_t bits = wanted[set][word]; bits != 0; bits &= bits - 1) {
        const int bit = std::countr_zero(bits);
        const auto open = table.find(static_cast<int>(word) * 64 + bit);
        if (!open) return -EBADF;
        if ((open->ready() & kEvents[set]) == 0) {
          open->is_awaited = true;
          continue;
        }
        found[set][word] |= std::uint64_t{1} << bit;
        ++count;
      }
    }
  }
  return count;
}

std::vector<Description*> selected_descriptions(const DescriptorTable& table,
                                                const SelectSets& wanted) {
  std::vector<Description*> all;
  for (const std::vector<std::uint64_t>& set : wanted) {
    for (std::size_t bit = 0; bit < set.size() * 64; ++bit) {
      if ((set[bit / 64] >> bit % 64 & 1) == 0) continue;
      all.push_back(table.find(static_cast<int>(bit)).get());
    }
  }
  return all;
}

Outcome select_until(Thread& thread, const Arguments& call, Deadline deadline) {
  if (call.as_int(0) < 0) return -EINVAL;
  const DescriptorTable& table = thread.process.descriptors;
  // Linux ignores the bits beyond its table, which grows in powers of two.
  const std::size_t table_size = std::bit_ceil<std::size_t>(std::max(table.size(), 64));
  const std::size_t bits = std::min<std::size_t>(call.as_int(0), table_size);
  SelectSets wanted;
  for (std::size_t set = 0; set < wanted.size(); ++set) {
    if (call[set + 1] == 0) continue;
    wanted[set].resize((bits + 63) / 64);
    if (!thread.tracee().read(call[set + 1], bytes_of_all(wanted[set]))) return -EFAULT;
    if (bits % 64 != 0) wanted[set].back() &= (std::uint64_t{1} << bits % 64) - 1;
  }
  SelectSets found;
  const auto sources = [&] { return selected_descriptions(table, wanted); };
  const Outcome count =
      wait_for_events(thread, deadline, sources, [&] { return select_once(table, wanted, found); });
  for (std::size_t set = 0; set < found.size() && count >= 0; ++set) {
    CHECK(found[set].size() == wanted[set].size());
    const std::span<char> bytes = bytes_of_all(found[set]);
    if (!thread.tracee().write(call[set + 1], {bytes.data(), bytes.size()})) return -EFAULT;
  }
  return count;
}

Outcome call_select(Thread& thread, const Arguments& call) {
  Deadline deadline = Deadline::never();
  if (call[4] != 0) {
    const auto given = read_value<timeval>(thread.tracee(), call[4]);
    if (!given) return -EFAULT;
    timespec span = {.tv_sec = 0, .tv_nsec = given->tv_usec % 1'000'000 * 1000};
    if (__builtin_add_overflow(given->tv_sec, given->tv_usec / 1'000'000, &span.tv_sec)) {
      return -EINVAL;
    }
    if (const Outcome bad = deadline_after(thread, span, deadline)) return bad;
  }
  const Outcome count = select_until(thread, call, deadline);
  write_time_left(thread, call[4], deadline, as_timeval);
  return count;
}

Outcome call_pselect(Thread& thread, const Arguments& call) {
  using MaskAndSize = std::array<std::uint64_t, 2>;
  const auto mask =
      call[5] == 0 ? MaskAndSize{} : read_value<MaskAndSize>(thread.tracee(), call[5]);
  if (!mask) return -EFAULT;
  Deadline deadline = Deadline::never();
  if (const Outcome bad = read_timeout(thread, call[4], deadline)) return bad;
  if (const Outcome bad = use_signal_mask(thread, (*mask)[0], (*mask)[1])) return bad;
  const Outcome count = select_until(thread, call, deadline);
  write_time_left(thread, call[4], deadline, as_timespec);
  return count;
}

}  // namespace

Calls polling_calls() {
  static constexpr NumberedCall kCalls[] = {
      {SYS_epoll_create, call_epoll_create},
      {SYS_epoll_create1, call_epoll_create},
      {SYS_epoll_ctl, call_epoll_ctl},
      {SYS_epoll_wait, call_epoll_wait},
      {SYS_epoll_pwait, call_epoll_wait},
      {SYS_epoll_pwait2, call_epoll_wait},
      {SYS_poll, call_poll},
      {SYS_ppoll, call_ppoll},
      {SYS_select, call_select},
      {SYS_pselect6, call_pselect},
  };
  return kCalls;
}

}  // namespace keelson::packaged

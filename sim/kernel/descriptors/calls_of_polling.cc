// Tested by tests/sim/kernel/program_test.cc.
#include <fcntl.h>
#include <poll.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/select.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>

#include <algorithm>
#include <cstring>
#include <optional>
#include <vector>

#include "core/base/check.h"
#include "sim/kernel/calls/calls.h"
#include "sim/kernel/kernel.h"
#include "sim/kernel/calls/memory.h"
#include "sim/posix/clocks.h"
#include "sim/posix/pipes.h"
#include "sim/posix/poller.h"

namespace keelson::packaged {

namespace {

// Waits until attempt() finds something, and else gives 0 at the deadline. A signal is EINTR.
Outcome wait_for_events(Thread& thread, const std::function<Outcome()>& attempt,
                        Deadline deadline) {
  const Outcome outcome = thread.wait(
      [&]() -> Outcome {
        const Outcome count = attempt();
        return count == 0 ? -EAGAIN : count;
      },
      deadline, 0);
  return outcome == kInterrupted ? kEndsWait : outcome;
}

// A wait of some milliseconds ends up to one later, as on a kernel that counts ticks. Programs that
// round down the time to their next timer would wait again otherwise, for the rest of it: this
// spares etcd a third of its calls.
Deadline deadline_in_ms(const Thread& thread, int ms) {
  if (ms < 0) return Deadline::never();
  const int ticks = ms == 0 ? 0 : ms + 1;
  return thread.process.kernel.clocks.in(std::chrono::milliseconds(ticks));
}

// --- epoll ---

Outcome call_epoll_create(Thread& thread, const Arguments& call) {
  const int flags = call.number == SYS_epoll_create1 ? call.as_int(0) : 0;
  return open_made(thread, std::make_shared<posix::Poller>(thread.process.kernel), flags);
}

Outcome call_epoll_ctl(Thread& thread, const Arguments& call) {
  const auto poller = thread.process.find_as<posix::Poller>(call.as_int(0));
  if (!poller) return -EBADF;
  epoll_event wanted = {};
  if (call.as_int(1) != EPOLL_CTL_DEL) {
    const auto given = read_value<epoll_event>(thread.tracee(), call[3]);
    if (!given) return -EFAULT;
    wanted = *given;
  }
  return poller->control(call.as_int(1), call.as_int(2), thread.process.find(call.as_int(2)),
                         wanted);
}

Outcome wait_for_poller(Thread& thread, const Arguments& call, Deadline deadline) {
  const auto poller = thread.process.find_as<posix::Poller>(call.as_int(0));
  if (!poller) return -EBADF;
  constexpr int kMost = 4096;
  if (call.as_int(2) <= 0) return -EINVAL;
  std::vector<epoll_event> events(static_cast<std::size_t>(std::min(call.as_int(2), kMost)));
  const Outcome count = wait_for_events(
      thread, [&] { return static_cast<Outcome>(poller->poll(events)); }, deadline);
  if (count <= 0) return count;
  CHECK(static_cast<std::size_t>(count) <= events.size());
  const std::size_t size = static_cast<std::size_t>(count) * sizeof(epoll_event);
  const BytesView octets(reinterpret_cast<const char*>(events.data()), size);
  return thread.tracee().write(call[1], octets) ? count : -EFAULT;
}

Outcome call_epoll_wait(Thread& thread, const Arguments& call) {
  if (call.number == SYS_epoll_pwait && !thread.wait_with_mask(call[4])) return -EFAULT;
  return wait_for_poller(thread, call, deadline_in_ms(thread, call.as_int(3)));
}

// The span at this address; never, if there is none.
std::optional<Deadline> read_deadline(const Thread& thread, std::uint64_t address) {
  if (address == 0) return Deadline::never();
  const auto span = read_value<timespec>(thread.tracee(), address);
  if (!span) return std::nullopt;
  return thread.process.kernel.clocks.in(posix::span_of(*span));
}

Outcome call_epoll_pwait2(Thread& thread, const Arguments& call) {
  const auto deadline = read_deadline(thread, call[3]);
  if (!thread.wait_with_mask(call[4])) return -EFAULT;
  return deadline ? wait_for_poller(thread, call, *deadline) : -EFAULT;
}

// --- poll and select ---

Outcome poll_until(Thread& thread, const Arguments& call, Deadline deadline) {
  constexpr std::uint64_t kMost = 65536;
  if (call[1] > kMost) return -EINVAL;
  std::vector<pollfd> all(call[1]);
  const std::span octets(reinterpret_cast<char*>(all.data()), all.size() * sizeof(pollfd));
  if (!thread.tracee().read(call[0], octets)) return -EFAULT;
  const Outcome count = wait_for_events(
      thread,
      [&] {
        Outcome ready = 0;
        for (pollfd& each : all) {
          const auto open = thread.process.find(each.fd);
          const auto wanted = static_cast<std::uint32_t>(each.events) | POLLERR | POLLHUP;
          const std::uint32_t news = open ? open->ready() & wanted : POLLNVAL;
          each.revents = each.fd < 0 ? 0 : static_cast<short>(news);
          if (each.revents != 0) ++ready;
        }
        return ready;
      },
      deadline);
  if (count < 0) return count;
  return thread.tracee().write(call[0], {octets.data(), octets.size()}) ? count : -EFAULT;
}

Outcome call_poll(Thread& thread, const Arguments& call) {
  return poll_until(thread, call, deadline_in_ms(thread, call.as_int(2)));
}

Outcome call_ppoll(Thread& thread, const Arguments& call) {
  const auto deadline = read_deadline(thread, call[2]);
  if (!thread.wait_with_mask(call[3])) return -EFAULT;
  return deadline ? poll_until(thread, call, *deadline) : -EFAULT;
}

Outcome select_until(Thread& thread, const Arguments& call, Deadline deadline) {
  constexpr std::array<std::uint32_t, 3> kWanted = {
      posix::kReadable | posix::kHungUp | posix::kFailed, posix::kWritable | posix::kFailed, 0};
  std::array<fd_set, 3> wanted = {}, found = {};
  const int most = std::clamp(call.as_int(0), 0, FD_SETSIZE);
  const std::size_t size = static_cast<std::size_t>(most + 63) / 64 * 8;
  for (std::size_t kind = 0; kind < 3; ++kind) {
    const std::span place(reinterpret_cast<char*>(&wanted.at(kind)), size);
    if (call[kind + 1] != 0 && !thread.tracee().read(call[kind + 1], place)) return -EFAULT;
  }
  const Outcome count = wait_for_events(
      thread,
      [&]() -> Outcome {
        found = {};
        Outcome ready = 0;
        for (int descriptor = 0; descriptor < most; ++descriptor) {
          for (std::size_t kind = 0; kind < 3; ++kind) {
            if (!FD_ISSET(descriptor, &wanted.at(kind))) continue;
            const auto open = thread.process.find(descriptor);
            if (!open) return -EBADF;
            if ((open->ready() & kWanted.at(kind)) == 0) continue;
            FD_SET(descriptor, &found.at(kind));
            ++ready;
          }
        }
        return ready;
      },
      deadline);
  for (std::size_t kind = 0; kind < 3 && count >= 0; ++kind) {
    const BytesView octets(reinterpret_cast<const char*>(&found.at(kind)), size);
    if (call[kind + 1] != 0 && !thread.tracee().write(call[kind + 1], octets)) return -EFAULT;
  }
  return count;
}

Outcome call_select(Thread& thread, const Arguments& call) {
  if (call[4] == 0) return select_until(thread, call, Deadline::never());
  const auto span = read_value<timeval>(thread.tracee(), call[4]);
  if (!span) return -EFAULT;
  return select_until(thread, call,
                      thread.process.kernel.clocks.in(std::chrono::seconds((*span).tv_sec) +
                                                      std::chrono::microseconds((*span).tv_usec)));
}

Outcome call_pselect(Thread& thread, const Arguments& call) {
  const auto deadline = read_deadline(thread, call[4]);
  // The last argument leads to the mask's address.
  const auto mask = call[5] == 0 ? std::optional<std::uint64_t>(0)
                                 : read_value<std::uint64_t>(thread.tracee(), call[5]);
  if (!mask || !thread.wait_with_mask(*mask)) return -EFAULT;
  return deadline ? select_until(thread, call, *deadline) : -EFAULT;
}

// --- counters and timers ---

Outcome call_eventfd(Thread& thread, const Arguments& call) {
  const int flags = call.number == SYS_eventfd2 ? call.as_int(1) : 0;
  const auto value = call[0] & 0xffffffff;
  return open_made(thread,
                   posix::make_counter(thread.process.kernel, value, (flags & EFD_SEMAPHORE) != 0),
                   flags);
}

Outcome call_timerfd_create(Thread& thread, const Arguments& call) {
  return open_made(thread,
                   std::make_shared<posix::AlarmClock>(thread.process.kernel, call.as_int(0)),
                   call.as_int(1));
}

Outcome call_timerfd_settime(Thread& thread, const Arguments& call) {
  const auto alarm = thread.process.find_as<posix::AlarmClock>(call.as_int(0));
  if (!alarm) return -EINVAL;
  const auto when = read_value<itimerspec>(thread.tracee(), call[2]);
  if (!when) return -EFAULT;
  const auto is_time = [](const timespec& time) {
    return time.tv_sec >= 0 && time.tv_nsec >= 0 && time.tv_nsec < 1'000'000'000;
  };
  if (!is_time((*when).it_value) || !is_time((*when).it_interval)) return -EINVAL;
  if (call[3] != 0 && write_value(thread.tracee(), call[3], alarm->left()) < 0) return -EFAULT;
  alarm->set(*when, (call[1] & TFD_TIMER_ABSTIME) != 0);
  return 0;
}

Outcome call_timerfd_gettime(Thread& thread, const Arguments& call) {
  const auto alarm = thread.process.find_as<posix::AlarmClock>(call.as_int(0));
  return alarm ? write_value(thread.tracee(), call[1], alarm->left()) : -EINVAL;
}

}  // namespace

std::span<const NumberedCall> calls_of_polling() {
  static constexpr NumberedCall kCalls[] = {
      {SYS_epoll_create, call_epoll_create},
      {SYS_epoll_create1, call_epoll_create},
      {SYS_epoll_ctl, call_epoll_ctl},
      {SYS_epoll_wait, call_epoll_wait},
      {SYS_epoll_pwait, call_epoll_wait},
      {SYS_epoll_pwait2, call_epoll_pwait2},
      {SYS_poll, call_poll},
      {SYS_ppoll, call_ppoll},
      {SYS_select, call_select},
      {SYS_pselect6, call_pselect},
      {SYS_eventfd, call_eventfd},
      {SYS_eventfd2, call_eventfd},
      {SYS_timerfd_create, call_timerfd_create},
      {SYS_timerfd_settime, call_timerfd_settime},
      {SYS_timerfd_gettime, call_timerfd_gettime},
  };
  return kCalls;
}

}  // namespace keelson::packaged

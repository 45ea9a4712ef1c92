// Tested by tests/sim/kernel/program_test.cc.
#include "sim/kernel/descriptors/transfers.h"

#include <fcntl.h>
#include <sys/socket.h>

#include <algorithm>
#include <csignal>

#include "core/base/check.h"
#include "sim/kernel/kernel.h"

namespace keelson::packaged {

namespace {

constexpr std::size_t kMostAtOnce = 64 << 20;

Deadline deadline_for(const Thread& thread, Duration limit) {
  return limit == Duration::zero() ? Deadline::never() : thread.process.kernel.clocks.in(limit);
}

bool blocks(const posix::Description& description, int flags) {
  return (description.flags & O_NONBLOCK) == 0 && (flags & MSG_DONTWAIT) == 0;
}

}  // namespace

std::size_t size_of(const std::vector<iovec>& parts) {
  std::size_t size = 0;
  for (const iovec& part : parts) size += part.iov_len;
  return size;
}

bool scatter(const Tracee& tracee, BytesView octets, const std::vector<iovec>& parts) {
  for (const iovec& part : parts) {
    const BytesView mine = octets.substr(0, part.iov_len);
    if (!tracee.write(reinterpret_cast<std::uint64_t>(part.iov_base), mine)) return false;
    octets.remove_prefix(mine.size());
  }
  CHECK(octets.empty());
  return true;
}

bool gather(const Tracee& tracee, const std::vector<iovec>& parts, Bytes& octets) {
  octets.resize(size_of(parts));
  std::size_t at = 0;
  for (const iovec& part : parts) {
    const std::span place(octets.data() + at, part.iov_len);
    if (!tracee.read(reinterpret_cast<std::uint64_t>(part.iov_base), place)) return false;
    at += part.iov_len;
  }
  return true;
}

Outcome read_into(Thread& thread, const std::shared_ptr<posix::Description>& from,
                  const std::vector<iovec>& parts, int flags) {
  if (!from) return -EBADF;
  Bytes octets(std::min(size_of(parts), kMostAtOnce), '\0');
  const auto attempt = [&] {
    return (flags & MSG_PEEK) != 0 ? from->peek(octets) : from->read(octets);
  };
  const Outcome size = blocks(*from, flags)
                           ? thread.wait(attempt, deadline_for(thread, from->read_limit), -EAGAIN)
                           : attempt();
  if (size <= 0) return size;
  const BytesView got = BytesView(octets).substr(0, static_cast<std::size_t>(size));
  return scatter(thread.tracee(), got, parts) ? size : -EFAULT;
}

Outcome write_all(Thread& thread, const std::shared_ptr<posix::Description>& to, BytesView octets,
                  int flags) {
  if (!to) return -EBADF;
  const bool waits = blocks(*to, flags);
  const Deadline deadline = deadline_for(thread, to->write_limit);
  Outcome written = 0;
  do {
    const BytesView rest = octets.substr(static_cast<std::size_t>(written));
    const auto attempt = [&] { return to->write(rest); };
    const Outcome more = waits ? thread.wait(attempt, deadline, -EAGAIN) : attempt();
    if (more == -EPIPE && (flags & MSG_NOSIGNAL) == 0) {
      siginfo_t about = {};
      about.si_signo = SIGPIPE;
      thread.process.signal(SIGPIPE, about, &thread);
    }
    if (more < 0) return written > 0 ? written : more;
    written += more;
    CHECK(static_cast<std::size_t>(written) <= octets.size());
  } while (waits && static_cast<std::size_t>(written) < octets.size());
  return written;
}

Outcome write_from(Thread& thread, const std::shared_ptr<posix::Description>& to,
                   const std::vector<iovec>& parts, int flags) {
  if (!to) return -EBADF;
  Bytes octets;
  if (!gather(thread.tracee(), parts, octets)) return -EFAULT;
  return write_all(thread, to, octets, flags);
}

}  // namespace keelson::packaged

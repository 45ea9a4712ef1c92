#include "sim/kernel/network/socket.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/capability.h>
#include <linux/sockios.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>

#include <bit>
#include <utility>

#include "core/base/check.h"
#include "sim/kernel/core/clocks.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/network/interfaces.h"
#include "sim/kernel/network/network_stack.h"
#include "sim/kernel/tracing/memory.h"

namespace keelson::packaged {

SocketWait::SocketWait(Thread& thread, bool blocks, Duration timeout, Description* source)
    : thread_(thread),
      source_(source),
      blocks_(blocks && timeout > Duration::zero()),
      deadline_(timeout == Duration::max() ? Deadline::never() : thread.kernel.clocks.in(timeout)) {
}

Outcome SocketWait::operator()(const std::function<Outcome()>& attempt) const {
  if (!blocks_) return attempt();
  Thread::Sources sources;
  if (source_ != nullptr) sources = [this] { return std::vector{source_}; };
  const Outcome outcome = thread_.wait_on(sources, attempt, deadline_, -EAGAIN);
  // A call with a timeout is not restarted after a signal.
  return outcome == kInterrupted && !deadline_.is_never() ? kEndsWait : outcome;
}

Socket::Socket(Kernel& kernel, SocketKind its_kind, uid_t its_owner)
    : Description(kernel), kind(its_kind), inode(kernel.next_inode()), owner(its_owner) {
  flags = O_RDWR;
}

Outcome Socket::listen(Thread&, std::size_t) {
  return -EOPNOTSUPP;
}

Outcome Socket::accept(std::shared_ptr<Socket>&) {
  return -EOPNOTSUPP;
}

Outcome Socket::shutdown(bool, bool) {
  return -EOPNOTSUPP;
}

bool Socket::has_level(int) const {
  return false;
}

Outcome Socket::set_option(Thread& thread, int level, int name, BytesView value) {
  if (level != SOL_SOCKET && !has_level(level)) {
    return kind.family == AF_UNIX ? -EOPNOTSUPP : -ENOPROTOOPT;
  }
  if (level == SOL_SOCKET) {
    if (name == SO_BINDTODEVICE) {
      const BytesView device = value.substr(0, value.find('\0'));
      if (!device.empty() && !kernel_.network().interfaces().find(device)) return -ENODEV;
      options.device = device;
      return 0;
    }
    const bool needs_privilege =
        name == SO_SNDBUFFORCE || name == SO_RCVBUFFORCE || name == SO_MARK;
    if (needs_privilege && !thread.process.credentials.can(CAP_NET_ADMIN)) return -EPERM;
  }
  const Outcome outcome = options.set(level, name, value);
  if (outcome == -ENOPROTOOPT) {
    return kernel_.unsupported(fmt::format("setsockopt(level {}, option {})", level, name),
                               outcome);
  }
  if (level == SOL_SOCKET && name == SO_SNDBUF) changed(kWriteEvents);
  if (level == SOL_SOCKET && name == SO_RCVLOWAT) changed(kReadEvents);
  return outcome;
}

Outcome Socket::get_option(int level, int name, Bytes& value) {
  if (level != SOL_SOCKET) return has_level(level) ? options.get(level, name, value) : -EOPNOTSUPP;
  const auto give = [&](const auto& answer) {
    value = packed_value(answer);
    return 0;
  };
  switch (name) {
    case SO_DOMAIN:
      return give(kind.family);
    case SO_TYPE:
      return give(kind.type);
    case SO_PROTOCOL:
      return give(kind.protocol);
    case SO_ERROR:
      return give(static_cast<int>(-take_error()));
    case SO_ACCEPTCONN:
      return give(int{is_listening()});
    case SO_COOKIE:
      return give(inode);
    case SO_PEERCRED:
      return give(ucred{0, ~uid_t{0}, ~gid_t{0}});
    default:
      return options.get(level, name, value);
  }
}

Outcome Socket::read(Thread& thread, std::span<char> into) {
  IoBuffer buffer = IoBuffer::to_fill(into);
  return read_into(thread, buffer, false);
}

Outcome Socket::write(Thread& thread, BytesView bytes) {
  IoBuffer buffer = IoBuffer::to_drain(bytes);
  return write_from(thread, buffer, false);
}

Outcome Socket::read_into(Thread& thread, IoBuffer& buffer, bool waits) {
  if (buffer.left() == 0) return 0;
  SocketMessage message(buffer, waits ? 0 : MSG_DONTWAIT);
  return receive(thread, message);
}

Outcome Socket::write_from(Thread& thread, IoBuffer& buffer, bool waits) {
  SocketMessage message(buffer, waits ? 0 : MSG_DONTWAIT);
  return send(thread, message);
}

Outcome Socket::ioctl(Thread& thread, std::uint64_t request, std::uint64_t argument) {
  switch (request) {
    case FIONREAD:
    case SIOCOUTQ:
    case SIOCOUTQNSD: {
      if (is_listening()) return -EINVAL;
      const std::size_t size = request == FIONREAD ? unread_size() : unsent_size();
      return write_value(thread.tracee(), argument, static_cast<int>(size));
    }
    case FIOGETOWN:
    case SIOCGPGRP:
      return write_value(thread.tracee(), argument,
                         signal_owner.type == F_OWNER_PGRP ? -signal_owner.id : signal_owner.id);
    case FIOSETOWN:
    case SIOCSPGRP: {
      const auto id = read_value<int>(thread.tracee(), argument);
      if (!id) return -EFAULT;
      if (*id == INT32_MIN) return -EINVAL;
      signal_owner.type = *id < 0 ? F_OWNER_PGRP : F_OWNER_PID;
      signal_owner.id = std::abs(*id);
      return 0;
    }
    default:
      return kernel_.network().interfaces().ioctl(thread, request, argument);
  }
}

void Socket::fill(struct stat& about) const {
  about = {};
  about.st_dev = 8;
  about.st_ino = inode;
  about.st_mode = S_IFSOCK | 0777;
  about.st_nlink = 1;
  about.st_uid = owner;
  about.st_blksize = kPageBytes;
}

std::string Socket::name() const {
  return fmt::format("socket:[{}]", inode);
}

std::size_t Socket::charge_for(std::size_t size) {
  constexpr std::size_t kTrailer = 320;
  constexpr std::size_t kHeader = 256;
  return kHeader + (size < 4 * kPageBytes ? std::bit_ceil(size + kTrailer) : size + kPageBytes);
}

Outcome Socket::copy_datagram(BytesView datagram, SocketMessage& message) {
  const BytesView fitting = datagram.substr(0, message.data.left());
  if (!message.data.put(fitting)) return -EFAULT;
  if (fitting.size() < datagram.size()) message.result_flags |= MSG_TRUNC;
  return static_cast<Outcome>(message.has(MSG_TRUNC) ? datagram.size() : fitting.size());
}

SocketWait Socket::wait_to_send(Thread& thread, const SocketMessage& message) const {
  return {thread, !message.has(MSG_DONTWAIT), options.send_timeout};
}

SocketWait Socket::wait_to_receive(Thread& thread, const SocketMessage& message) const {
  return {thread, !message.has(MSG_DONTWAIT), options.receive_timeout, const_cast<Socket*>(this)};
}

Outcome Socket::take_error() {
  CHECK(error_ >= 0);
  return -std::exchange(error_, 0);
}

std::uint32_t Socket::closing_events() const {
  static_assert(kReadEvents == (EPOLLIN | EPOLLRDNORM) && kWriteEvents == (EPOLLOUT | EPOLLWRNORM));
  std::uint32_t events = error_ != 0 ? EPOLLERR : 0U;
  if (is_read_shut_) events |= kReadEvents | EPOLLRDHUP;
  if (is_read_shut_ && is_write_shut_) events |= EPOLLHUP;
  return events;
}

void Socket::add_timestamp(Duration arrived, SocketMessage& message) const {
  if (options.is_on(SOL_SOCKET, SO_TIMESTAMPNS)) {
    message.controls.push_back({SOL_SOCKET, SO_TIMESTAMPNS, packed_value(as_timespec(arrived))});
  } else if (options.is_on(SOL_SOCKET, SO_TIMESTAMP)) {
    message.controls.push_back({SOL_SOCKET, SO_TIMESTAMP, packed_value(as_timeval(arrived))});
  }
}

}  // namespace keelson::packaged

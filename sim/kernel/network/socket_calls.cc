// The system calls that make, name, connect and configure sockets.
#include <fmt/format.h>
#include <linux/netlink.h>
#include <netinet/in.h>
#include <sys/syscall.h>

#include <algorithm>

#include "core/base/check.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/network/icmp_socket.h"
#include "sim/kernel/network/messages.h"
#include "sim/kernel/network/netlink_socket.h"
#include "sim/kernel/network/tcp_socket.h"
#include "sim/kernel/network/udp_socket.h"
#include "sim/kernel/network/unix_socket.h"
#include "sim/kernel/tracing/memory.h"

namespace keelson::packaged {

namespace {

constexpr int kSocketFlags = SOCK_NONBLOCK | SOCK_CLOEXEC;

bool is_icmp(const SocketKind& kind) {
  return (kind.type == SOCK_RAW || kind.type == SOCK_DGRAM) &&
         kind.protocol == (kind.family == AF_INET ? int{IPPROTO_ICMP} : int{IPPROTO_ICMPV6});
}

Outcome make_socket(Thread& thread, const Arguments& call, std::shared_ptr<Socket>& made) {
  const SocketKind kind = {call.as_int(0), call.as_int(1) & ~kSocketFlags, call.as_int(2)};
  if (kind.type < 0 || kind.type > SOCK_PACKET) return -EINVAL;
  if (kind.family <= 0 || kind.family >= AF_MAX) return -EAFNOSUPPORT;
  Kernel& kernel = thread.kernel;
  const uid_t owner = thread.process.credentials.user.files;
  const auto lacking = [&](Outcome error) {
    return kernel.unsupported(fmt::format("socket(family {}, type {}, protocol {})", kind.family,
                                          kind.type, kind.protocol),
                              error);
  };
  if (kind.family == AF_UNIX) {
    if (kind.protocol != 0 && kind.protocol != PF_UNIX) return -EPROTONOSUPPORT;
    const int type = kind.type == SOCK_RAW ? SOCK_DGRAM : kind.type;
    if (type != SOCK_STREAM && type != SOCK_DGRAM && type != SOCK_SEQPACKET)
      return -ESOCKTNOSUPPORT;
    made = std::make_shared<UnixSocket>(kernel, type, owner);
  } else if (kind.family == AF_NETLINK) {
    if (kind.type != SOCK_RAW && kind.type != SOCK_DGRAM) return -ESOCKTNOSUPPORT;
    if (kind.protocol != NETLINK_ROUTE) return lacking(-EPROTONOSUPPORT);
    made = std::make_shared<NetlinkSocket>(kernel, kind, owner);
  } else if (kind.family != AF_INET && kind.family != AF_INET6) {
    return lacking(-EAFNOSUPPORT);
  } else if (kind.protocol < 0 || kind.protocol >= IPPROTO_MAX) {
    return -EINVAL;
  } else if (kind.type == SOCK_STREAM && (kind.protocol == 0 || kind.protocol == IPPROTO_TCP)) {
    made = std::make_shared<TcpSocket>(kernel, kind.family, owner);
  } else if (kind.type == SOCK_DGRAM && (kind.protocol == 0 || kind.protocol == IPPROTO_UDP)) {
    made = std::make_shared<UdpSocket>(kernel, kind.family, owner);
  } else if (is_icmp(kind)) {
    if (const Outcome bad = IcmpSocket::check_permission(thread, kind.type)) return bad;
    made = std::make_shared<IcmpSocket>(kernel, kind, owner);
  } else if (kind.type == SOCK_STREAM || kind.type == SOCK_DGRAM) {
    return lacking(-EPROTONOSUPPORT);
  } else {
    return lacking(kind.type == SOCK_RAW ? -EPERM : -ESOCKTNOSUPPORT);
  }
  made->flags |= call.as_int(1) & SOCK_NONBLOCK;
  return 0;
}

Outcome call_socket(Thread& thread, const Arguments& call) {
  std::shared_ptr<Socket> socket;
  if (const Outcome bad = make_socket(thread, call, socket)) return bad;
  return thread.process.descriptors.open(socket, (call.as_int(1) & SOCK_CLOEXEC) != 0);
}

Outcome call_socketpair(Thread& thread, const Arguments& call) {
  std::shared_ptr<Socket> first;
  std::shared_ptr<Socket> second;
  if (const Outcome bad = make_socket(thread, call, first)) return bad;
  if (first->kind.family != AF_UNIX) return -EOPNOTSUPP;
  if (const Outcome bad = make_socket(thread, call, second)) return bad;
  UnixSocket::make_pair(thread, static_cast<UnixSocket&>(*first),
                        static_cast<UnixSocket&>(*second));
  return thread.process.descriptors.open_pair(thread, call[3], first, second,
                                              (call.as_int(1) & SOCK_CLOEXEC) != 0);
}

Outcome bind_or_connect(Thread& thread, Socket& socket, const Arguments& call) {
  Bytes name;
  if (const Outcome bad = read_socket_name(thread, call[1], call.as_int(2), name)) return bad;
  return call.number == SYS_bind ? socket.bind(thread, name) : socket.connect(thread, name);
}

Outcome listen_on(Thread& thread, Socket& socket, const Arguments& call) {
  return socket.listen(
      thread, std::min<std::size_t>(static_cast<unsigned>(call[1]), Socket::kBacklogLimit));
}

Outcome accept_from(Thread& thread, Socket& socket, const Arguments& call) {
  const int flags = call.number == SYS_accept4 ? call.as_int(3) : 0;
  if ((flags & ~kSocketFlags) != 0) return -EINVAL;
  DescriptorTable& table = thread.process.descriptors;
  std::shared_ptr<Socket> accepted;
  const SocketWait wait(thread, socket.blocks(), socket.options.receive_timeout, &socket);
  if (const Outcome bad =
          wait([&] { return table.has_room() ? socket.accept(accepted) : -EMFILE; })) {
    return bad;
  }
  CHECK(accepted != nullptr);
  if (call[1] != 0) {
    if (const Outcome bad = write_socket_name(thread, accepted->peer_name(), call[1], call[2])) {
      return bad;
    }
  }
  return table.open_new(accepted, flags);
}

Outcome shut_down(Thread&, Socket& socket, const Arguments& call) {
  const int how = call.as_int(1);
  if (how < SHUT_RD || how > SHUT_RDWR) return -EINVAL;
  return socket.shutdown(how != SHUT_WR, how != SHUT_RD);
}

Outcome tell_local_name(Thread& thread, Socket& socket, const Arguments& call) {
  return write_socket_name(thread, socket.local_name(), call[1], call[2]);
}

Outcome tell_peer_name(Thread& thread, Socket& socket, const Arguments& call) {
  if (!socket.has_peer()) return -ENOTCONN;
  return write_socket_name(thread, socket.peer_name(), call[1], call[2]);
}

Outcome set_socket_option(Thread& thread, Socket& socket, const Arguments& call) {
  constexpr int kLongestOption = 512;
  if (call.as_int(4) < 0) return -EINVAL;
  Bytes value(std::min(call.as_int(4), kLongestOption), '\0');
  if (!thread.tracee().read(call[3], value)) return -EFAULT;
  return socket.set_option(thread, call.as_int(1), call.as_int(2), value);
}

Outcome get_socket_option(Thread& thread, Socket& socket, const Arguments& call) {
  const auto size = read_value<int>(thread.tracee(), call[4]);
  if (!size) return -EFAULT;
  if (*size < 0) return -EINVAL;
  Bytes value;
  if (const Outcome bad = socket.get_option(call.as_int(1), call.as_int(2), value)) return bad;
  const int needed = static_cast<int>(value.size());
  if (call.as_int(1) == SOL_SOCKET && call.as_int(2) == SO_PEERGROUPS && needed > *size) {
    return write_value(thread.tracee(), call[4], needed) < 0 ? -EFAULT : -ERANGE;
  }
  value.resize(std::min(needed, *size));
  if (!thread.tracee().write(call[3], value)) return -EFAULT;
  return write_value(thread.tracee(), call[4], static_cast<int>(value.size()));
}

}  // namespace

CallLists network_calls() {
  static constexpr NumberedCall kCalls[] = {
      {SYS_socket, call_socket, Support::partial,
       "TCP, UDP, ICMP echo, Unix sockets and queries of NETLINK_ROUTE. IPv6 reaches only ::1."},
      {SYS_socketpair, call_socketpair},
      {SYS_bind, with_socket<bind_or_connect>},
      {SYS_connect, with_socket<bind_or_connect>},
      {SYS_listen, with_socket<listen_on>},
      {SYS_accept, with_socket<accept_from>},
      {SYS_accept4, with_socket<accept_from>},
      {SYS_shutdown, with_socket<shut_down>},
      {SYS_getsockname, with_socket<tell_local_name>},
      {SYS_getpeername, with_socket<tell_peer_name>},
      {SYS_setsockopt, with_socket<set_socket_option>, Support::partial,
       "Options that tune packets, such as TCP_NODELAY, are kept but have no effect."},
      {SYS_getsockopt, with_socket<get_socket_option>, Support::partial,
       "TCP_INFO has the state and sizes, but no measurements."},
  };
  static const Calls kLists[] = {kCalls, message_calls()};
  return kLists;
}

}  // namespace keelson::packaged

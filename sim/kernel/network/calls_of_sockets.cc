// Tested by tests/sim/kernel/program_test.cc.
#include <fcntl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/un.h>

#include <algorithm>
#include <cstring>
#include <optional>

#include "core/base/check.h"
#include "sim/kernel/calls/calls.h"
#include "sim/kernel/kernel.h"
#include "sim/kernel/network/local_socket.h"
#include "sim/kernel/calls/memory.h"
#include "sim/kernel/network/messages.h"
#include "sim/kernel/descriptors/transfers.h"
#include "sim/posix/socket.h"

namespace keelson::packaged {

namespace {

Outcome call_socket(Thread& thread, const Arguments& call) {
  constexpr int kKinds = 0xf;
  const int domain = call.as_int(0);
  if (domain != AF_INET && domain != AF_UNIX) return -EAFNOSUPPORT;
  if ((call.as_int(1) & kKinds) != SOCK_STREAM) return -EPROTONOSUPPORT;
  posix::Kernel& kernel = thread.process.kernel;
  if (domain == AF_UNIX) {
    return open_made(thread, std::make_shared<LocalSocket>(kernel), call.as_int(1));
  }
  return open_made(thread, std::make_shared<posix::Socket>(kernel), call.as_int(1));
}

Outcome call_socketpair(Thread& thread, const Arguments& call) {
  const auto [first, second] = LocalSocket::make_pair(thread.process.kernel);
  const std::array<int, 2> both = {open_made(thread, first, call.as_int(1)),
                                   open_made(thread, second, call.as_int(1))};
  return write_value(thread.tracee(), call[3], both);
}

std::shared_ptr<LocalSocket> find_local(const Thread& thread, const Arguments& call) {
  return thread.process.find_as<LocalSocket>(call.as_int(0));
}

// The path in a Unix socket's address. Nothing if the address is of another kind, or has no path.
std::optional<std::string> read_socket_path(const Thread& thread, const Arguments& call) {
  sockaddr_un address = {};
  const std::size_t size = std::min<std::size_t>(call[2], sizeof address);
  const std::span place(reinterpret_cast<char*>(&address), size);
  if (!thread.tracee().read(call[1], place) || address.sun_family != AF_UNIX) return std::nullopt;
  const std::string path(address.sun_path, strnlen(address.sun_path, sizeof address.sun_path));
  if (path.empty()) return std::nullopt;
  const Process& process = thread.process;
  return process.kernel.files.resolve(
      path.starts_with('/') ? path : process.working_directory + "/" + path);
}

// The socket's name is an empty file on the disk, which stays when the socket is gone.
Outcome bind_local(Thread& thread, const Arguments& call, LocalSocket& socket) {
  const auto path = read_socket_path(thread, call);
  if (!path) return -EINVAL;
  std::shared_ptr<posix::Description> name;
  const Outcome made =
      thread.process.kernel.files.open(thread.process, *path, O_CREAT | O_EXCL | O_WRONLY, name);
  if (made < 0) return made == -EEXIST ? -EADDRINUSE : made;
  socket.path = *path;
  return 0;
}

// Null: it is no socket of the network.
std::shared_ptr<posix::Socket> find_socket(const Thread& thread, const Arguments& call) {
  return thread.process.find_as<posix::Socket>(call.as_int(0));
}

Outcome not_a_socket(const Thread& thread, const Arguments& call) {
  return thread.process.find(call.as_int(0)) ? -ENOTSOCK : -EBADF;
}

// An address of IPv4; nothing if it is of another kind.
std::optional<sockaddr_in> read_address(const Thread& thread, std::uint64_t at,
                                        std::uint64_t size) {
  if (size < sizeof(sockaddr_in)) return std::nullopt;
  const auto address = read_value<sockaddr_in>(thread.tracee(), at);
  return address && (*address).sin_family == AF_INET ? address : std::nullopt;
}

Outcome write_address(const Thread& thread, const sockaddr_in& address, std::uint64_t into,
                      std::uint64_t size_at) {
  if (into == 0) return 0;
  const auto room = read_value<socklen_t>(thread.tracee(), size_at);
  if (!room) return -EFAULT;
  const BytesView octets(reinterpret_cast<const char*>(&address), sizeof address);
  if (!thread.tracee().write(into, octets.substr(0, *room))) return -EFAULT;
  return write_value(thread.tracee(), size_at, socklen_t{sizeof address});
}

// Who connects to a Unix socket has no name.
Outcome write_local_address(const Thread& thread, const Arguments& call) {
  const sa_family_t family = AF_UNIX;
  if (write_value(thread.tracee(), call[1], family) < 0) return -EFAULT;
  return write_value(thread.tracee(), call[2], socklen_t{sizeof family});
}

Outcome call_bind(Thread& thread, const Arguments& call) {
  if (const auto local = find_local(thread, call)) return bind_local(thread, call, *local);
  const auto socket = find_socket(thread, call);
  if (!socket) return not_a_socket(thread, call);
  const auto address = read_address(thread, call[1], call[2]);
  return address ? socket->bind(*address) : -EAFNOSUPPORT;
}

Outcome call_listen(Thread& thread, const Arguments& call) {
  if (const auto local = find_local(thread, call)) {
    local->listen();
    thread.process.kernel.local_listeners[local->path] = local;
    return 0;
  }
  const auto socket = find_socket(thread, call);
  return socket ? socket->listen() : not_a_socket(thread, call);
}

Outcome accept_local(Thread& thread, const Arguments& call,
                     const std::shared_ptr<LocalSocket>& socket) {
  std::shared_ptr<LocalSocket> accepted;
  const auto attempt = [&] { return socket->accept(accepted); };
  const Outcome outcome = (socket->flags & O_NONBLOCK) != 0
                              ? attempt()
                              : thread.wait(attempt, Deadline::never(), -EAGAIN);
  if (outcome < 0) return outcome;
  if (call[1] != 0 && write_local_address(thread, call) < 0) return -EFAULT;
  return open_made(thread, accepted, call.number == SYS_accept4 ? call.as_int(3) : 0);
}

Outcome call_accept(Thread& thread, const Arguments& call) {
  if (const auto local = find_local(thread, call)) return accept_local(thread, call, local);
  const auto socket = find_socket(thread, call);
  if (!socket) return not_a_socket(thread, call);
  std::shared_ptr<posix::Socket> accepted;
  const auto attempt = [&] { return socket->accept(accepted); };
  const Outcome outcome = (socket->flags & O_NONBLOCK) != 0
                              ? attempt()
                              : thread.wait(attempt, Deadline::never(), -EAGAIN);
  if (outcome < 0) return outcome;
  CHECK(accepted != nullptr);
  sockaddr_in from = {};
  if (accepted->remote(from) == 0 && write_address(thread, from, call[1], call[2]) < 0) {
    return -EFAULT;
  }
  return open_made(thread, accepted, call.number == SYS_accept4 ? call.as_int(3) : 0);
}

Outcome connect_local(Thread& thread, const Arguments& call, LocalSocket& socket) {
  const auto path = read_socket_path(thread, call);
  if (!path) return -EINVAL;
  const auto& listeners = thread.process.kernel.local_listeners;
  const auto found = listeners.find(*path);
  const auto listener = found == listeners.end() ? nullptr : found->second.lock();
  return listener ? socket.connect(*listener) : -ECONNREFUSED;
}

Outcome call_connect(Thread& thread, const Arguments& call) {
  if (const auto local = find_local(thread, call)) return connect_local(thread, call, *local);
  const auto socket = find_socket(thread, call);
  if (!socket) return not_a_socket(thread, call);
  const auto address = read_address(thread, call[1], call[2]);
  if (!address) return -EAFNOSUPPORT;
  const Outcome begun = socket->connect(*address);
  if (begun != -EINPROGRESS || (socket->flags & O_NONBLOCK) != 0) return begun;
  const Outcome ended =
      thread.wait([&]() -> Outcome { return socket->is_connecting() ? -EAGAIN : 0; },
                  Deadline::never(), -EAGAIN);
  return ended < 0 ? ended : -socket->take_error();
}

Outcome call_shutdown(Thread& thread, const Arguments& call) {
  if (const auto local = find_local(thread, call)) {
    if (call.as_int(1) != SHUT_RD) local->shut_down_writing();
    return 0;
  }
  const auto socket = find_socket(thread, call);
  return socket ? socket->shutdown(call.as_int(1)) : not_a_socket(thread, call);
}

Outcome call_getsockname(Thread& thread, const Arguments& call) {
  if (find_local(thread, call)) return write_local_address(thread, call);
  const auto socket = find_socket(thread, call);
  if (!socket) return not_a_socket(thread, call);
  return write_address(thread, socket->local(), call[1], call[2]);
}

Outcome call_getpeername(Thread& thread, const Arguments& call) {
  if (find_local(thread, call)) return write_local_address(thread, call);
  const auto socket = find_socket(thread, call);
  if (!socket) return not_a_socket(thread, call);
  sockaddr_in remote = {};
  const Outcome found = socket->remote(remote);
  return found < 0 ? found : write_address(thread, remote, call[1], call[2]);
}

// --- options ---

// Null: the option is none of those that limit how long a call waits.
Duration* limit_for(posix::Description& socket, const Arguments& call) {
  if (call.as_int(1) != SOL_SOCKET) return nullptr;
  if (call.as_int(2) == SO_RCVTIMEO) return &socket.read_limit;
  return call.as_int(2) == SO_SNDTIMEO ? &socket.write_limit : nullptr;
}

Outcome call_getsockopt(Thread& thread, const Arguments& call) {
  const auto socket = find_socket(thread, call);
  const auto local = find_local(thread, call);
  if (!socket && !local) return not_a_socket(thread, call);
  if (local && call.as_int(1) == SOL_SOCKET && call.as_int(2) == SO_PEERCRED) {
    const Process& process = thread.process;  // All who talk so are one user.
    const std::array<std::uint32_t, 3> who = {static_cast<std::uint32_t>(process.id), process.user,
                                              process.group_of_user};
    return write_value(thread.tracee(), call[3], who);
  }
  constexpr int kBufferBytes = 256 << 10;
  int told = 0;
  if (call.as_int(1) == SOL_SOCKET) {
    switch (call.as_int(2)) {
      case SO_ERROR:
        told = socket ? socket->take_error() : 0;
        break;
      case SO_TYPE:
        told = SOCK_STREAM;
        break;
      case SO_ACCEPTCONN:
        told = (socket ? socket->is_listening() : local->is_listening()) ? 1 : 0;
        break;
      case SO_SNDBUF:
      case SO_RCVBUF:
        told = kBufferBytes;
        break;
      default:
        break;
    }
  }
  const auto room = read_value<socklen_t>(thread.tracee(), call[4]);
  if (!room) return -EFAULT;
  if (*room < sizeof told) return -EINVAL;
  if (write_value(thread.tracee(), call[3], told) < 0) return -EFAULT;
  return write_value(thread.tracee(), call[4], socklen_t{sizeof told});
}

// All but the limits change how fast a stream is, and not what comes of it.
Outcome call_setsockopt(Thread& thread, const Arguments& call) {
  const auto open = thread.process.find(call.as_int(0));
  if (!open) return -EBADF;
  Duration* const limit = limit_for(*open, call);
  if (limit == nullptr) {
    return find_socket(thread, call) || find_local(thread, call) ? 0 : -ENOTSOCK;
  }
  const auto span = read_value<timeval>(thread.tracee(), call[3]);
  if (!span) return -EFAULT;
  if (call[4] < sizeof *span || (*span).tv_sec < 0) return -EINVAL;
  *limit = std::chrono::seconds((*span).tv_sec) + std::chrono::microseconds((*span).tv_usec);
  return 0;
}

// --- messages: all sockets are streams ---

Outcome call_sendto(Thread& thread, const Arguments& call) {
  return write_from(thread, thread.process.find(call.as_int(0)), one_part(call[1], call[2]),
                    call.as_int(3));
}

Outcome call_recvfrom(Thread& thread, const Arguments& call) {
  if (call[5] != 0 && write_value(thread.tracee(), call[5], socklen_t{0}) < 0) return -EFAULT;
  return read_into(thread, thread.process.find(call.as_int(0)), one_part(call[1], call[2]),
                   call.as_int(3));
}

Outcome call_sendmsg(Thread& thread, const Arguments& call) {
  return send_message(thread, call.as_int(0), call[1], call.as_int(2));
}

Outcome call_recvmsg(Thread& thread, const Arguments& call) {
  return receive_message(thread, call.as_int(0), call[1], call.as_int(2));
}

}  // namespace

std::span<const NumberedCall> calls_of_sockets() {
  static constexpr NumberedCall kCalls[] = {
      {SYS_socket, call_socket},
      {SYS_socketpair, call_socketpair},
      {SYS_bind, call_bind},
      {SYS_listen, call_listen},
      {SYS_accept, call_accept},
      {SYS_accept4, call_accept},
      {SYS_connect, call_connect},
      {SYS_shutdown, call_shutdown},
      {SYS_getsockname, call_getsockname},
      {SYS_getpeername, call_getpeername},
      {SYS_getsockopt, call_getsockopt},
      {SYS_setsockopt, call_setsockopt},
      {SYS_sendto, call_sendto},
      {SYS_recvfrom, call_recvfrom},
      {SYS_sendmsg, call_sendmsg},
      {SYS_recvmsg, call_recvmsg},
  };
  return kCalls;
}

}  // namespace keelson::packaged

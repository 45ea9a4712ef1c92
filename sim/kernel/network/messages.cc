#include "sim/kernel/network/messages.h"

#include <sys/syscall.h>

#include <algorithm>
#include <climits>
#include <cstddef>

#include "core/base/check.h"
#include "sim/kernel/core/clocks.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/network/ip_address.h"
#include "sim/kernel/network/socket.h"
#include "sim/kernel/tracing/memory.h"

namespace keelson::packaged {

namespace {

std::uint64_t address_of(const void* pointer) {
  return reinterpret_cast<std::uint64_t>(pointer);
}

int message_flags(const Socket& socket, int given) {
  return socket.blocks() ? given : given | MSG_DONTWAIT;
}

Outcome read_message_header(Thread& thread, std::uint64_t address, msghdr& header,
                            std::vector<iovec>& parts) {
  const auto given = read_value<msghdr>(thread.tracee(), address);
  if (!given) return -EFAULT;
  header = *given;
  if (header.msg_name == nullptr) header.msg_namelen = 0;
  if (static_cast<int>(header.msg_namelen) < 0) return -EINVAL;
  if (header.msg_iovlen > IOV_MAX) return -EMSGSIZE;
  return read_vector(thread.tracee(), address_of(header.msg_iov), header.msg_iovlen, parts);
}

Outcome read_controls(Thread& thread, const msghdr& header, std::vector<ControlMessage>& controls) {
  constexpr std::size_t kControlLimit = 20480;  // net.core.optmem_max
  if (header.msg_controllen >= kControlLimit) return -ENOBUFS;
  Bytes bytes(header.msg_controllen, '\0');
  if (!thread.tracee().read(address_of(header.msg_control), bytes)) return -EFAULT;
  for (BytesView rest = bytes; rest.size() >= sizeof(cmsghdr);) {
    const std::size_t size = unpacked_value<std::size_t>(rest);
    if (size < sizeof(cmsghdr) || size > rest.size()) return -EINVAL;
    controls.push_back({unpacked_value<int>(rest.substr(offsetof(cmsghdr, cmsg_level))),
                        unpacked_value<int>(rest.substr(offsetof(cmsghdr, cmsg_type))),
                        Bytes(rest.substr(sizeof(cmsghdr), size - sizeof(cmsghdr)))});
    rest.remove_prefix(std::min(CMSG_ALIGN(size), rest.size()));
  }
  return 0;
}

// Appends as much of the control message as fits into `limit` bytes. False: not all of it did.
bool append_control(const ControlMessage& control, std::size_t limit, Bytes& bytes) {
  CHECK(bytes.size() <= limit);
  if (limit - bytes.size() < sizeof(cmsghdr)) return false;
  const BytesView data = BytesView(control.data).substr(0, limit - bytes.size() - sizeof(cmsghdr));
  bytes += packed_value(sizeof(cmsghdr) + data.size());
  bytes += packed_value(std::array{control.level, control.type});
  bytes += data;
  bytes.resize(std::min(CMSG_ALIGN(bytes.size()), limit));
  return data.size() == control.data.size();
}

// Also opens the descriptions that were passed, as far as there is room for their descriptors.
Bytes encode_controls(Thread& thread, SocketMessage& message, std::size_t limit) {
  Bytes bytes;
  for (const ControlMessage& control : message.controls) {
    if (!append_control(control, limit, bytes)) message.result_flags |= MSG_CTRUNC;
  }
  ControlMessage rights = {SOL_SOCKET, SCM_RIGHTS, {}};
  for (const auto& passed : message.passed) {
    const bool fits = CMSG_LEN(rights.data.size() + sizeof(int)) <= limit - bytes.size();
    const Outcome descriptor =
        fits ? thread.process.descriptors.open(passed, message.has(MSG_CMSG_CLOEXEC)) : -1;
    if (descriptor < 0) {
      message.result_flags |= MSG_CTRUNC;
      break;
    }
    rights.data += packed_value(static_cast<int>(descriptor));
  }
  if (!rights.data.empty()) append_control(rights, limit, bytes);
  return bytes;
}

Outcome send_message(Thread& thread, Socket& socket, std::uint64_t address, int flags,
                     bool& is_whole) {
  msghdr header = {};
  std::vector<iovec> parts;
  if (const Outcome bad = read_message_header(thread, address, header, parts)) return bad;
  IoBuffer data(thread.tracee(), std::move(parts));
  SocketMessage message(data, message_flags(socket, flags));
  const int name_size = std::min<int>(header.msg_namelen, sizeof(sockaddr_storage));
  if (const Outcome bad =
          read_socket_name(thread, address_of(header.msg_name), name_size, message.name)) {
    return bad;
  }
  if (const Outcome bad = read_controls(thread, header, message.controls)) return bad;
  const Outcome sent = socket.send(thread, message);
  is_whole = data.left() == 0;
  return sent;
}

Outcome receive_message(Thread& thread, Socket& socket, std::uint64_t address, int flags) {
  msghdr header = {};
  std::vector<iovec> parts;
  if (const Outcome bad = read_message_header(thread, address, header, parts)) return bad;
  IoBuffer data(thread.tracee(), std::move(parts));
  SocketMessage message(data, message_flags(socket, flags));
  const Outcome size = socket.receive(thread, message);
  if (size < 0) return size;
  const Bytes controls =
      encode_controls(thread, message, header.msg_control == nullptr ? 0 : header.msg_controllen);
  const Tracee& tracee = thread.tracee();
  if (!tracee.write(address_of(header.msg_name), message.name.substr(0, header.msg_namelen)) ||
      !tracee.write(address_of(header.msg_control), controls)) {
    return -EFAULT;
  }
  if (header.msg_name != nullptr) header.msg_namelen = static_cast<socklen_t>(message.name.size());
  header.msg_controllen = controls.size();
  header.msg_flags = message.result_flags | (flags & MSG_CMSG_CLOEXEC);
  return write_value(tracee, address, header) < 0 ? -EFAULT : size;
}

Outcome call_sendto(Thread& thread, Socket& socket, const Arguments& call) {
  IoBuffer data(thread.tracee(), call[1], call[2]);
  SocketMessage message(data, message_flags(socket, call.as_int(3)));
  const Outcome error =
      call[4] == 0 ? 0 : read_socket_name(thread, call[4], call.as_int(5), message.name);
  return error != 0 ? error : socket.send(thread, message);
}

Outcome call_recvfrom(Thread& thread, Socket& socket, const Arguments& call) {
  IoBuffer data(thread.tracee(), call[1], call[2]);
  SocketMessage message(data, message_flags(socket, call.as_int(3)));
  const Outcome size = socket.receive(thread, message);
  if (size < 0 || call[4] == 0) return size;
  const Outcome error = write_socket_name(thread, message.name, call[4], call[5]);
  return error != 0 ? error : size;
}

Outcome call_sendmsg_or_recvmsg(Thread& thread, Socket& socket, const Arguments& call) {
  if (call.number == SYS_recvmsg) return receive_message(thread, socket, call[1], call.as_int(2));
  bool is_whole = false;
  return send_message(thread, socket, call[1], call.as_int(2), is_whole);
}

// As on Linux, the timeout of recvmmsg() is looked at only after each message.
Outcome call_sendmmsg_or_recvmmsg(Thread& thread, const Arguments& call) {
  const bool sends = call.number == SYS_sendmmsg;
  Duration timeout = Duration::max();
  if (!sends && call[4] != 0) {
    const auto given = read_value<timespec>(thread.tracee(), call[4]);
    if (!given) return -EFAULT;
    if (!is_valid(*given)) return -EINVAL;
    timeout = span_of(*given);
  }
  Outcome error = 0;
  const auto socket = find_socket_of(thread, call.as_int(0), error);
  if (!socket) return error;
  const Instant began = thread.kernel.clocks.now();
  const Outcome limit = std::min<Outcome>(static_cast<std::uint32_t>(call[2]), IOV_MAX);
  int flags = call.as_int(3);
  Outcome count = 0;
  for (bool goes_on = true; goes_on && count < limit; ++count) {
    const std::uint64_t address = call[1] + count * sizeof(mmsghdr);
    Outcome size = sends ? send_message(thread, *socket, address, flags, goes_on)
                         : receive_message(thread, *socket, address, flags);
    if (size >= 0) {
      size = write_value(thread.tracee(), address + sizeof(msghdr), static_cast<unsigned>(size));
    }
    if (size < 0) return count > 0 ? count : size;
    if (!sends && (flags & MSG_WAITFORONE) != 0) flags |= MSG_DONTWAIT;
    if (thread.kernel.clocks.now() - began >= timeout) goes_on = false;
  }
  return count;
}

}  // namespace

std::shared_ptr<Socket> find_socket_of(Thread& thread, int descriptor, Outcome& error) {
  const auto open = thread.process.descriptors.find(descriptor);
  auto socket = std::dynamic_pointer_cast<Socket>(open);
  if (!socket) error = open ? -ENOTSOCK : -EBADF;
  return socket;
}

Outcome read_socket_name(Thread& thread, std::uint64_t address, int size, Bytes& name) {
  if (size < 0 || size > static_cast<int>(sizeof(sockaddr_storage))) return -EINVAL;
  name.resize(size);
  return thread.tracee().read(address, name) ? 0 : -EFAULT;
}

Outcome write_socket_name(Thread& thread, BytesView name, std::uint64_t address,
                          std::uint64_t size_address) {
  CHECK(name.size() <= sizeof(sockaddr_storage));
  const auto size = read_value<int>(thread.tracee(), size_address);
  if (!size) return -EFAULT;
  if (*size < 0) return -EINVAL;
  if (!thread.tracee().write(address, name.substr(0, *size))) return -EFAULT;
  return write_value(thread.tracee(), size_address, static_cast<int>(name.size()));
}

Calls message_calls() {
  static constexpr NumberedCall kCalls[] = {
      {SYS_sendto, with_socket<call_sendto>},
      {SYS_recvfrom, with_socket<call_recvfrom>},
      {SYS_sendmsg, with_socket<call_sendmsg_or_recvmsg>},
      {SYS_recvmsg, with_socket<call_sendmsg_or_recvmsg>},
      {SYS_sendmmsg, call_sendmmsg_or_recvmmsg},
      {SYS_recvmmsg, call_sendmmsg_or_recvmmsg},
  };
  return kCalls;
}

}  // namespace keelson::packaged

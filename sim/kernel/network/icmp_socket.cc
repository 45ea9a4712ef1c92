// Tested by tests/scenarios/compose/test_networks.py.
#include "sim/kernel/network/icmp_socket.h"

#include <linux/capability.h>
#include <netinet/icmp6.h>
#include <netinet/ip.h>
#include <netinet/ip_icmp.h>
#include <netinet/tcp.h>

#include <algorithm>
#include <utility>

#include "core/base/check.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/network/interfaces.h"
#include "sim/kernel/network/network_stack.h"
#include "sim/machine.h"
#include "sim/network/sim_network.h"
#include "sim/world.h"

namespace keelson::packaged {

namespace {

// A message begins with its type, a code, a checksum, an identifier and a sequence number.
constexpr std::size_t kHeaderBytes = 8, kChecksumAt = 2, kIdentifierAt = 4;
constexpr int kHopLimit = 64;

std::uint8_t type_of(const IcmpPacket& packet) {
  CHECK(packet.message.size() >= kHeaderBytes);
  return static_cast<std::uint8_t>(packet.message[0]);
}

std::uint8_t echo_request(const IcmpPacket& packet) {
  return packet.to.is_v4() ? ICMP_ECHO : ICMP6_ECHO_REQUEST;
}

std::uint8_t echo_reply(const IcmpPacket& packet) {
  return packet.to.is_v4() ? ICMP_ECHOREPLY : ICMP6_ECHO_REPLY;
}

// RFC 1071. It is 0 for bytes that include their right checksum.
std::uint16_t internet_checksum(BytesView bytes) {
  std::uint32_t sum = 0;
  for (std::size_t at = 0; at < bytes.size(); at += 2)
    sum += unpacked_value<std::uint16_t>(bytes.substr(at, 2));
  while (sum > UINT16_MAX) sum = (sum & UINT16_MAX) + (sum >> 16);
  return static_cast<std::uint16_t>(~sum);
}

// That of ICMPv6 also covers the addresses.
std::uint16_t checksum_of(const IcmpPacket& packet) {
  if (packet.to.is_v4()) return internet_checksum(packet.message);
  return internet_checksum(packed_value(packet.from) + packed_value(packet.to) +
                           packed_value(htonl(static_cast<std::uint32_t>(packet.message.size()))) +
                           packed_value(htonl(IPPROTO_ICMPV6)) + packet.message);
}

void set_checksum(IcmpPacket& packet) {
  CHECK(packet.message.size() >= kHeaderBytes);
  packet.message.replace(kChecksumAt, 2, 2, '\0');
  packet.message.replace(kChecksumAt, 2, packed_value(checksum_of(packet)));
}

Bytes ip_header(const IcmpPacket& packet) {
  CHECK(packet.to.is_v4());
  CHECK(sizeof(iphdr) + packet.message.size() <= UINT16_MAX);
  iphdr header = {};
  header.version = 4;
  header.ihl = sizeof header / 4;
  header.tot_len = htons(static_cast<std::uint16_t>(sizeof header + packet.message.size()));
  header.ttl = kHopLimit;
  header.protocol = IPPROTO_ICMP;
  header.saddr = htonl(packet.from.number());
  header.daddr = htonl(packet.to.number());
  header.check = internet_checksum(packed_value(header));
  return packed_value(header);
}

}  // namespace

Icmp::Icmp(Kernel& kernel, const Interfaces& interfaces)
    : ports(kernel),
      kernel_(kernel),
      interfaces_(interfaces),
      network_(kernel.machine.world().network().datagrams()) {
  network_.attach(kernel_.machine.name(), *this);
}

Icmp::~Icmp() {
  network_.detach(kernel_.machine.name(), *this);
}

// Linux does not answer a broadcast, so that goes nowhere.
void Icmp::send(IcmpPacket packet) {
  if (interfaces_.is_local(packet.to)) return deliver(std::move(packet));
  const auto machine = interfaces_.machine_at(packet.to);
  if (!machine || *machine == kernel_.machine.name()) return;
  // The address in front says on which of its networks the machine is meant.
  network_.send({.from = kernel_.machine.name(),
                 .to = *machine,
                 .payload = packed_value(packet.to.number()) + packet.message});
}

bool Icmp::on_datagram(const sim::Datagram& datagram) {
  if (datagram.from_port != 0 || datagram.to_port != 0) return false;
  const std::vector<Interfaces::Path> paths = interfaces_.paths_to(datagram.from);
  // A container that does not run has no interface.
  const bool is_down = interfaces_.is_of_container() && kernel_.processes().empty();
  constexpr std::size_t kAddressBytes = sizeof(std::uint32_t);
  if (paths.empty() || is_down || datagram.payload.size() < kAddressBytes + kHeaderBytes) {
    return true;
  }
  const IpAddress meant = IpAddress::v4(unpacked_value<std::uint32_t>(datagram.payload));
  const auto named = std::ranges::find(paths, meant, &Interfaces::Path::own);
  const Interfaces::Path& path = named != paths.end() ? *named : paths.front();
  deliver({.from = path.peer, .to = path.own, .message = datagram.payload.substr(kAddressBytes)});
  return true;
}

void Icmp::deliver(IcmpPacket packet) {
  packet.arrived = kernel_.clocks.now_by(CLOCK_REALTIME);
  for (const auto& [inode, socket] : sockets) socket->on_packet(packet);
  if (type_of(packet) != echo_request(packet) || checksum_of(packet) != 0) return;
  std::swap(packet.from, packet.to);
  packet.message[0] = static_cast<char>(echo_reply(packet));
  set_checksum(packet);
  send(std::move(packet));
}

Outcome IcmpSocket::check_permission(const Thread& thread, int type) {
  const Credentials& who = thread.process.credentials;
  if (type == SOCK_RAW) return who.can(CAP_NET_RAW) ? 0 : -EPERM;
  const Icmp& icmp = thread.kernel.network().icmp();
  const auto may_ping = [&](unsigned group) {
    return group >= icmp.first_group && group <= icmp.last_group;
  };
  return may_ping(who.group.effective) || std::ranges::any_of(who.groups, may_ping) ? 0 : -EACCES;
}

IcmpSocket::IcmpSocket(Kernel& kernel, SocketKind its_kind, uid_t its_owner)
    : InetSocket(kernel, its_kind, its_owner, kernel.network().icmp().ports) {
  CHECK(kind.type == SOCK_RAW || kind.type == SOCK_DGRAM);
  const bool is_new = stack_.icmp().sockets.emplace(inode, this).second;
  CHECK(is_new);
}

IcmpSocket::~IcmpSocket() {
  const std::size_t erased = stack_.icmp().sockets.erase(inode);
  CHECK(erased == 1);
}

int IcmpSocket::state() const {
  return is_connected_ ? TCP_ESTABLISHED : TCP_CLOSE;
}

Outcome IcmpSocket::connect(Thread&, BytesView name) {
  if (family_in(name) == AF_UNSPEC) {
    is_connected_ = false;
    forget_source();
    return 0;
  }
  IpEndpoint destination;
  IpAddress source;
  if (const Outcome bad = read_destination(name, destination)) return bad;
  if (const Outcome bad = route(destination.address, source)) return bad;
  if (kind.type == SOCK_DGRAM && !ensure_port()) return -EAGAIN;
  local_.address = source;
  remote_ = destination;
  is_connected_ = true;
  return 0;
}

Outcome IcmpSocket::send(Thread&, SocketMessage& message) {
  if (message.data.left() > UINT16_MAX - sizeof(iphdr)) return -EMSGSIZE;
  if (message.data.left() < kHeaderBytes) return -EINVAL;
  if (message.name.empty() && !is_connected_) return -EDESTADDRREQ;
  IpEndpoint to = remote_;
  if (!message.name.empty()) {
    if (const Outcome bad = read_destination(message.name, to)) return bad;
  }
  if (to.address.is_v4() != (kind.family == AF_INET)) return -EINVAL;
  if (interfaces_.is_broadcast(to.address) && !options.is_on(SOL_SOCKET, SO_BROADCAST))
    return -EACCES;
  IcmpPacket packet{.from = {}, .to = to.address, .message = {}};
  if (const Outcome bad = route(packet.to, packet.from)) return bad;
  if (!message.data.take(message.data.left(), packet.message)) return -EFAULT;
  if (kind.type == SOCK_DGRAM) {
    if (type_of(packet) != echo_request(packet) || packet.message[1] != 0) return -EINVAL;
    if (!ensure_port()) return -EAGAIN;
    packet.message.replace(kIdentifierAt, 2, packed_value(htons(local_.port)));
  }
  if (kind.type == SOCK_DGRAM || kind.family == AF_INET6) set_checksum(packet);
  stack_.icmp().send(std::move(packet));
  return message.data.done_or(0);
}

void IcmpSocket::on_packet(const IcmpPacket& packet) {
  if (packet.to.is_v4() != (kind.family == AF_INET) || fit_for(packet.to) == 0) return;
  const std::uint16_t identifier =
      ntohs(unpacked_value<std::uint16_t>(BytesView(packet.message).substr(kIdentifierAt)));
  const bool is_wanted =
      kind.type == SOCK_DGRAM
          ? type_of(packet) == echo_reply(packet) && has_port_ && identifier == local_.port
          : !blocked_types_[type_of(packet)] && (!is_connected_ || packet.from == remote_.address);
  if (!is_wanted || std::cmp_greater(charged_, options.receive_buffer)) return;
  charged_ += charge_for(packet.message.size());
  queue_.push_back(packet);
  changed(kReadEvents);
}

Bytes IcmpSocket::as_read(const IcmpPacket& packet) const {
  const bool has_ip_header = kind.type == SOCK_RAW && kind.family == AF_INET;
  return has_ip_header ? ip_header(packet) + packet.message : packet.message;
}

Outcome IcmpSocket::receive(Thread& thread, SocketMessage& message) {
  if (message.has(MSG_ERRQUEUE)) return -EAGAIN;
  return wait_to_receive(thread, message)([&]() -> Outcome {
    if (queue_.empty()) return -EAGAIN;
    const IcmpPacket& packet = queue_.front();
    const Outcome size = copy_datagram(as_read(packet), message);
    message.name = socket_name(kind.family, {packet.from, 0});
    add_timestamp(packet.arrived, message);
    if (options.is_on(SOL_IP, IP_RECVTTL))
      message.controls.push_back({SOL_IP, IP_TTL, packed_value(kHopLimit)});
    if (options.is_on(SOL_IPV6, IPV6_RECVHOPLIMIT)) {
      message.controls.push_back({SOL_IPV6, IPV6_HOPLIMIT, packed_value(kHopLimit)});
    }
    if (!message.has(MSG_PEEK)) {
      CHECK(charged_ >= charge_for(packet.message.size()));
      charged_ -= charge_for(packet.message.size());
      queue_.pop_front();
    }
    return size;
  });
}

Outcome IcmpSocket::set_option(Thread& thread, int level, int name, BytesView value) {
  constexpr int kFilter = 1;  // ICMP_FILTER and ICMP6_FILTER. Each bit blocks one type.
  if (kind.type == SOCK_RAW && name == kFilter &&
      level == (kind.family == AF_INET ? SOL_RAW : SOL_ICMPV6)) {
    blocked_types_.reset();
    for (std::size_t type = 0; type < std::min(8 * value.size(), blocked_types_.size()); ++type) {
      blocked_types_[type] = (value[type / 8] >> type % 8 & 1) != 0;
    }
    return 0;
  }
  // ping sets these, too. No packet has IP options, and ICMPv6 always has its checksum. Its socket
  // filter only spares it the replies to others, which it also tells apart by itself.
  const bool is_needless = (level == SOL_IP && name == IP_RETOPTS) ||
                           (level == SOL_RAW && name == IPV6_CHECKSUM) ||
                           (level == SOL_SOCKET && name == SO_ATTACH_FILTER);
  return is_needless ? 0 : InetSocket::set_option(thread, level, name, value);
}

std::size_t IcmpSocket::unread_size() const {
  return queue_.empty() ? 0 : as_read(queue_.front()).size();
}

std::uint32_t IcmpSocket::ready() const {
  return kWriteEvents | (queue_.empty() ? 0 : kReadEvents);
}

}  // namespace keelson::packaged

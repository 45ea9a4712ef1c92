#include "sim/kernel/network/udp_socket.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <netinet/udp.h>
#include <sys/epoll.h>

#include <algorithm>
#include <utility>

#include "core/base/check.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/network/interfaces.h"
#include "sim/kernel/network/name_server.h"
#include "sim/kernel/network/network_stack.h"
#include "sim/machine.h"
#include "sim/network/sim_network.h"
#include "sim/world.h"

namespace keelson::packaged {

namespace {

// The struct sock_extended_err of Linux.
struct ExtendedError {
  std::uint32_t error;
  std::uint8_t origin;
  std::uint8_t type;
  std::uint8_t code;
  std::uint8_t unused[9] = {};
};

IpAddress v4_in(BytesView bytes) {
  return IpAddress::v4(ntohl(unpacked_value<std::uint32_t>(bytes)));
}

// A control message overrides the socket's option.
Outcome set_header_fields(const SocketOptions& options, const SocketMessage& message,
                          UdpPacket& packet) {
  const bool is_v4 = packet.to.address.is_v4();
  const int level = is_v4 ? SOL_IP : SOL_IPV6;
  const int class_name = is_v4 ? IP_TOS : IPV6_TCLASS;
  const int hops_name = is_v4 ? IP_TTL : IPV6_HOPLIMIT;
  packet.hop_limit = options.number(level, is_v4 ? IP_TTL : IPV6_UNICAST_HOPS);
  packet.traffic_class = options.number(level, class_name);
  for (const ControlMessage& control : message.controls) {
    if (control.level != level || (control.type != class_name && control.type != hops_name))
      continue;
    const bool is_byte = is_v4 && control.type == IP_TOS && control.data.size() == 1;
    const int value = unpacked_value<int>(control.data);
    if ((control.data.size() != sizeof value && !is_byte) || value < -1 || value > 255)
      return -EINVAL;
    if (value >= 0) (control.type == hops_name ? packet.hop_limit : packet.traffic_class) = value;
  }
  return 0;
}

// Returns the sockets that fit best. With SO_REUSEPORT there may be several.
std::vector<UdpSocket*> best_udp_sockets(const PortTable& ports, const IpEndpoint& from,
                                         const IpEndpoint& to, bool takes_all) {
  std::vector<UdpSocket*> best;
  int best_fit = 1;
  for (const auto& [key, each] : ports.sockets_on(to.port)) {
    auto* const socket = static_cast<UdpSocket*>(each);
    const int fit = std::min(socket->fit_between(from, to.address), takes_all ? 1 : INT32_MAX);
    if (fit > best_fit) best.clear();
    if (fit >= best_fit) best.push_back(socket);
    best_fit = std::max(best_fit, fit);
  }
  return best;
}

}  // namespace

Udp::Udp(Kernel& kernel, const Interfaces& interfaces)
    : ports(kernel),
      kernel_(kernel),
      interfaces_(interfaces),
      network_(kernel.machine.world().network().datagrams()) {
  network_.attach(kernel_.machine.name(), *this);
}

Udp::~Udp() {
  network_.detach(kernel_.machine.name(), *this);
}

void Udp::send(UdpPacket packet, bool loops) {
  const IpAddress to = packet.to.address;
  if (to.is_multicast() || interfaces_.is_broadcast(to)) {
    for (const auto& machine : kernel_.machine.world().machines()) {
      if (machine.get() == &kernel_.machine || packet.from.address.is_loopback()) continue;
      const auto carries = [&](const Interfaces::Path& path) {
        return to.is_multicast() || path.own == packet.from.address;
      };
      if (std::ranges::none_of(interfaces_.paths_to(machine->name()), carries)) continue;
      send_to_machine(machine->name(), packet, to.number());
    }
    if (loops || !to.is_multicast()) deliver(std::move(packet));
  } else if (NameServer* const server = kernel_.network().name_server_at(packet.to)) {
    const Bytes answer = server->answer_datagram(packet.payload);
    if (!answer.empty()) deliver({.from = packet.to, .to = packet.from, .payload = answer});
  } else if (interfaces_.is_local(to)) {
    if (!deliver(packet)) refuse(packet);
  } else if (const auto machine = interfaces_.machine_at(to)) {
    if (*machine != kernel_.machine.name()) send_to_machine(*machine, packet, 0);
  }
}

void Udp::send_to_machine(const std::string& machine, const UdpPacket& packet,
                          std::uint32_t group) {
  network_.send({.from = kernel_.machine.name(),
                 .to = machine,
                 .from_port = packet.from.port,
                 .to_port = packet.to.port,
                 .group = group,
                 .payload = packet.payload});
}

bool Udp::on_datagram(const sim::Datagram& datagram) {
  const IpAddress group = IpAddress::v4(datagram.group);
  std::vector<Interfaces::Path> paths = interfaces_.paths_to(datagram.from);
  // A broadcast has come through the network that it names.
  const auto named =
      std::ranges::find(paths, interfaces_.toward(group).address, &Interfaces::Path::own);
  if (datagram.group != 0 && named != paths.end()) std::iter_swap(paths.begin(), named);
  return std::ranges::any_of(paths, [&](const Interfaces::Path& path) {
    return deliver({.from = {path.peer, datagram.from_port},
                    .to = {datagram.group != 0 ? group : path.own, datagram.to_port},
                    .payload = datagram.payload});
  });
}

void Udp::on_refused(const sim::Datagram& datagram) {
  for (const Interfaces::Path& path : interfaces_.paths_to(datagram.to)) {
    refuse({.from = {path.own, datagram.from_port},
            .to = {path.peer, datagram.to_port},
            .payload = datagram.payload});
  }
}

bool Udp::deliver(UdpPacket packet) {
  const IpAddress& to = packet.to.address;
  const bool is_for_all = to.is_multicast() || interfaces_.is_broadcast(to);
  const auto is_member = [&](const auto& entry) {
    return static_cast<UdpSocket*>(entry.second)->is_member_of(to);
  };
  if (to.is_multicast() && std::ranges::none_of(ports.sockets(), is_member)) return false;
  const std::vector<UdpSocket*> sockets =
      best_udp_sockets(ports, packet.from, packet.to, is_for_all);
  if (sockets.empty()) return false;
  packet.arrived = kernel_.clocks.now_by(CLOCK_REALTIME);
  if (is_for_all) {
    for (UdpSocket* const socket : sockets) socket->on_packet(packet);
  } else if (sockets.back()->options.is_on(SOL_SOCKET, SO_REUSEPORT)) {
    sockets[packet.from.port % sockets.size()]->on_packet(packet);
  } else {
    sockets.back()->on_packet(packet);
  }
  return true;
}

void Udp::refuse(const UdpPacket& packet) {
  const std::vector<UdpSocket*> sockets = best_udp_sockets(ports, packet.to, packet.from, false);
  if (!sockets.empty()) sockets.back()->on_refused(packet);
}

UdpSocket::UdpSocket(Kernel& kernel, int family, uid_t its_owner)
    : InetSocket(kernel, {family, SOCK_DGRAM, IPPROTO_UDP}, its_owner,
                 kernel.network().udp().ports) {}

int UdpSocket::state() const {
  return is_connected_ ? TCP_ESTABLISHED : TCP_CLOSE;
}

int UdpSocket::fit_between(const IpEndpoint& from, const IpAddress& to) const {
  const int fit = fit_for(to);
  if (fit == 0 || !is_connected_) return fit;
  const bool is_from_peer =
      from.address == remote_.address && (remote_.port == 0 || from.port == remote_.port);
  return is_from_peer ? fit + 4 : 0;
}

Outcome UdpSocket::check_broadcast(const IpAddress& destination) const {
  const bool is_allowed =
      !interfaces_.is_broadcast(destination) || options.is_on(SOL_SOCKET, SO_BROADCAST);
  return is_allowed ? 0 : -EACCES;
}

Outcome UdpSocket::connect(Thread&, BytesView name) {
  if (family_in(name) == AF_UNSPEC) {
    is_connected_ = false;
    forget_source();
    release_port();
    if (!has_port_) local_.port = 0;
    return 0;
  }
  if (!ensure_port()) return -EAGAIN;
  IpEndpoint destination;
  IpAddress source;
  if (const Outcome bad = read_destination(name, destination)) return bad;
  if (const Outcome bad = route(destination.address, source)) return bad;
  if (const Outcome bad = check_broadcast(destination.address)) return bad;
  if (local_.address.is_any()) local_.address = source;
  remote_ = destination;
  is_connected_ = true;
  return 0;
}

Outcome UdpSocket::shutdown(bool reading, bool writing) {
  is_read_shut_ |= reading;
  is_write_shut_ |= writing;
  changed(kAllEvents);
  return is_connected_ ? 0 : -ENOTCONN;
}

Outcome UdpSocket::address_packet(const SocketMessage& message, UdpPacket& packet) const {
  packet.to = remote_;
  if (!message.name.empty()) {
    if (const Outcome bad = read_destination(message.name, packet.to)) return bad;
    if (packet.to.port == 0) return -EINVAL;
  } else if (!is_connected_) {
    return -EDESTADDRREQ;
  }
  packet.from.port = local_.port;
  if (const Outcome bad = route(packet.to.address, packet.from.address)) return bad;
  for (const ControlMessage& control : message.controls) {
    IpAddress source;
    if (control.level == SOL_IP && control.type == IP_PKTINFO) {
      if (control.data.size() != sizeof(in_pktinfo)) return -EINVAL;
      source = v4_in(BytesView(control.data).substr(offsetof(in_pktinfo, ipi_spec_dst)));
    } else if (control.level == SOL_IPV6 && control.type == IPV6_PKTINFO) {
      if (control.data.size() < sizeof(in6_pktinfo)) return -EINVAL;
      source.bytes = unpacked_value<decltype(source.bytes)>(control.data);
    } else if (control.level == SOL_UDP) {
      return kernel_.unsupported("sendmsg() with UDP_SEGMENT", -EINVAL);
    }
    if (source.is_any() || source.is_v4() != packet.to.address.is_v4()) continue;
    if (!interfaces_.is_local(source)) return source.is_v4() ? -ENETUNREACH : -EINVAL;
    if (source.is_loopback() && !interfaces_.is_local(packet.to.address)) return -EINVAL;
    packet.from.address = source;
  }
  if (const Outcome bad = set_header_fields(options, message, packet)) return bad;
  return check_broadcast(packet.to.address);
}

Outcome UdpSocket::send(Thread&, SocketMessage& message) {
  if (!ensure_port()) return -EAGAIN;
  if (message.data.left() > UINT16_MAX) return -EMSGSIZE;
  if (message.has(MSG_OOB)) return -EOPNOTSUPP;
  UdpPacket packet;
  if (corked_) {
    packet = *std::exchange(corked_, std::nullopt);
  } else if (const Outcome bad = address_packet(message, packet)) {
    return bad;
  }
  const std::size_t limit = packet.to.address.is_v4() ? 65507 : 65527;
  if (packet.payload.size() + message.data.left() > limit) return -EMSGSIZE;
  if (error_ != 0) return take_error();
  if (is_write_shut_) return -EPIPE;
  if (!message.data.take(message.data.left(), packet.payload)) return -EFAULT;
  if (message.has(MSG_MORE) || options.is_on(SOL_UDP, UDP_CORK)) {
    corked_ = std::move(packet);
  } else {
    stack_.udp().send(std::move(packet), options.is_on(SOL_IP, IP_MULTICAST_LOOP));
    changed(kWriteEvents);  // The datagram has left the send buffer.
  }
  return message.data.done_or(0);
}

void UdpSocket::on_packet(const UdpPacket& packet) {
  if (std::cmp_greater(charged_, options.receive_buffer)) return;
  charged_ += charge_for(packet.payload.size());
  queue_.push_back(packet);
  changed(kReadEvents);
}

void UdpSocket::on_refused(const UdpPacket& packet) {
  const bool keeps_errors = kind.family == AF_INET ? options.is_on(SOL_IP, IP_RECVERR)
                                                   : options.is_on(SOL_IPV6, IPV6_RECVERR);
  if (!keeps_errors && !is_connected_) return;
  if (keeps_errors && std::cmp_less(charged_, options.receive_buffer)) {
    charged_ += charge_for(packet.payload.size());
    refused_.push_back(packet);
  }
  error_ = ECONNREFUSED;
  changed(EPOLLERR);
}

void UdpSocket::describe(const UdpPacket& packet, SocketMessage& message) const {
  message.name = socket_name(kind.family, packet.from);
  add_timestamp(packet.arrived, message);
  const IpAddress& to = packet.to.address;
  const int index = interfaces_.toward(to).index;
  const auto add = [&](int level, int option, int type, const auto& data) {
    if (options.is_on(level, option)) message.controls.push_back({level, type, packed_value(data)});
  };
  add(SOL_IPV6, IPV6_RECVPKTINFO, IPV6_PKTINFO, std::pair(to.bytes, index));
  if (!to.is_v4()) {
    add(SOL_IPV6, IPV6_RECVHOPLIMIT, IPV6_HOPLIMIT, packet.hop_limit);
    add(SOL_IPV6, IPV6_RECVTCLASS, IPV6_TCLASS, packet.traffic_class);
    return;
  }
  const IpAddress own = interfaces_.is_local(to) ? to : interfaces_.toward(to).address;
  add(SOL_IP, IP_PKTINFO, IP_PKTINFO,
      in_pktinfo{index, {htonl(own.number())}, {htonl(to.number())}});
  add(SOL_IP, IP_RECVTTL, IP_TTL, packet.hop_limit);
  add(SOL_IP, IP_RECVTOS, IP_TOS, static_cast<char>(packet.traffic_class));
  add(SOL_IP, IP_RECVORIGDSTADDR, IP_ORIGDSTADDR,
      unpacked_value<sockaddr_in>(socket_name(AF_INET, packet.to)));
}

Outcome UdpSocket::receive_error(SocketMessage& message) {
  if (refused_.empty()) return -EAGAIN;
  const UdpPacket packet = std::move(refused_.front());
  refused_.pop_front();
  charged_ -= charge_for(packet.payload.size());
  error_ = refused_.empty() ? 0 : ECONNREFUSED;
  // Both are "port unreachable", of ICMP and of ICMPv6.
  const ExtendedError error = packet.to.address.is_v4() ? ExtendedError{ECONNREFUSED, 2, 3, 3}
                                                        : ExtendedError{ECONNREFUSED, 3, 1, 4};
  const bool is_v4 = kind.family == AF_INET;
  message.controls.push_back(
      {is_v4 ? SOL_IP : SOL_IPV6, is_v4 ? IP_RECVERR : IPV6_RECVERR,
       packed_value(error) + socket_name(kind.family, {packet.to.address, 0})});
  message.name = socket_name(kind.family, packet.to);
  message.result_flags |= MSG_ERRQUEUE;
  return copy_datagram(packet.payload, message);
}

Outcome UdpSocket::receive(Thread& thread, SocketMessage& message) {
  if (message.has(MSG_ERRQUEUE)) return receive_error(message);
  return wait_to_receive(thread, message)([&]() -> Outcome {
    if (error_ != 0) return take_error();
    if (queue_.empty()) return is_read_shut_ && !message.has(MSG_DONTWAIT) ? 0 : -EAGAIN;
    const UdpPacket& packet = queue_.front();
    const Outcome size = copy_datagram(packet.payload, message);
    describe(packet, message);
    if (!message.has(MSG_PEEK)) {
      CHECK(charged_ >= charge_for(packet.payload.size()));
      charged_ -= charge_for(packet.payload.size());
      queue_.pop_front();
    }
    return size;
  });
}

Outcome UdpSocket::change_membership(bool joins, const IpAddress& group) {
  constexpr std::size_t kGroupLimit = 20;  // net.ipv4.igmp_max_memberships
  if (!group.is_multicast()) return -EINVAL;
  if (!joins) return groups_.erase(group) == 1 ? 0 : -EADDRNOTAVAIL;
  if (groups_.size() == kGroupLimit) return -ENOBUFS;
  groups_.insert(group);  // Programs join a group once for each interface.
  return 0;
}

Outcome UdpSocket::set_option(Thread& thread, int level, int name, BytesView value) {
  if (level == SOL_IP && (name == IP_ADD_MEMBERSHIP || name == IP_DROP_MEMBERSHIP)) {
    if (value.size() < sizeof(ip_mreq)) return -EINVAL;
    return change_membership(name == IP_ADD_MEMBERSHIP, v4_in(value));
  }
  if (level == SOL_IPV6 && has_level(level) &&
      (name == IPV6_JOIN_GROUP || name == IPV6_LEAVE_GROUP)) {
    if (value.size() < sizeof(ipv6_mreq)) return -EINVAL;
    return change_membership(name == IPV6_JOIN_GROUP, unpacked_value<IpAddress>(value));
  }
  if (level == SOL_IP && name == IP_MULTICAST_IF) {
    // A multicast goes to all networks, so there is nothing to choose.
    if (value.size() < sizeof(in_addr)) return -EINVAL;
    const IpAddress chosen = v4_in(value.size() < sizeof(ip_mreq) ? value : value.substr(4));
    return chosen.is_any() || interfaces_.is_local(chosen) ? 0 : -EADDRNOTAVAIL;
  }
  const Outcome outcome = InetSocket::set_option(thread, level, name, value);
  if (corked_ && level == SOL_UDP && !options.is_on(SOL_UDP, UDP_CORK)) {
    stack_.udp().send(*std::exchange(corked_, std::nullopt),
                      options.is_on(SOL_IP, IP_MULTICAST_LOOP));
  }
  return outcome;
}

std::size_t UdpSocket::unread_size() const {
  return queue_.empty() ? 0 : queue_.front().payload.size();
}

std::uint32_t UdpSocket::ready() const {
  return closing_events() | kWriteEvents | EPOLLWRBAND | (queue_.empty() ? 0 : kReadEvents) |
         (refused_.empty() ? 0U : EPOLLERR);
}

}  // namespace keelson::packaged

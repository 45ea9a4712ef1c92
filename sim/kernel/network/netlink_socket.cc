#include "sim/kernel/network/netlink_socket.h"

#include <fmt/format.h>
#include <linux/rtnetlink.h>

#include <bit>
#include <utility>

#include "core/base/check.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/network/interfaces.h"
#include "sim/kernel/network/network_stack.h"

namespace keelson::packaged {

namespace {

// The bodies of the messages of an answer.
using NetlinkBodies = std::vector<Bytes>;

Bytes netlink_name(std::uint32_t port, std::uint32_t groups) {
  return packed_value(sockaddr_nl{AF_NETLINK, 0, port, groups});
}

Bytes route_attribute(std::uint16_t type, BytesView data) {
  Bytes bytes = packed_value(rtattr{static_cast<std::uint16_t>(RTA_LENGTH(data.size())), type});
  bytes += data;
  bytes.resize(RTA_ALIGN(bytes.size()));
  return bytes;
}

// Looks in the attributes that follow the first `skip` bytes. Returns nothing if it is not there.
BytesView find_route_attribute(BytesView body, std::size_t skip, std::uint16_t type) {
  while (skip + sizeof(rtattr) <= body.size()) {
    const auto header = unpacked_value<rtattr>(body.substr(skip));
    if (header.rta_len < sizeof header) break;
    if (header.rta_type == type) return body.substr(skip, header.rta_len).substr(sizeof header);
    skip += RTA_ALIGN(header.rta_len);
  }
  return {};
}

Bytes link_body(const NetworkInterface& link) {
  constexpr unsigned kLowerUp = 1 << 16;
  const bool is_loopback = link.address.is_loopback();
  const char operational_state = is_loopback ? 0 : 6;  // Unknown, or up.
  return packed_value(
             ifinfomsg{AF_UNSPEC, 0, link.hardware_type, link.index, link.flags | kLowerUp, 0}) +
         route_attribute(IFLA_IFNAME, std::string(link.name) + '\0') +
         route_attribute(IFLA_TXQLEN, packed_value(1000)) +
         route_attribute(IFLA_OPERSTATE, packed_value(operational_state)) +
         route_attribute(IFLA_MTU, packed_value(link.mtu)) +
         route_attribute(IFLA_ADDRESS, packed_value(link.hardware_address)) +
         route_attribute(IFLA_BROADCAST, Bytes(6, is_loopback ? '\0' : '\xff'));
}

Bytes address_body(const NetworkInterface& link, const IpAddress& address) {
  const bool is_v4 = address.is_v4();
  ifaddrmsg header = {};
  header.ifa_family = is_v4 ? AF_INET : AF_INET6;
  header.ifa_prefixlen = is_v4 ? link.prefix_length : 128;
  header.ifa_flags = IFA_F_PERMANENT;
  header.ifa_scope = address.is_loopback() ? RT_SCOPE_HOST : RT_SCOPE_UNIVERSE;
  header.ifa_index = link.index;
  Bytes body = packed_value(header) + route_attribute(IFA_ADDRESS, address.packed());
  if (is_v4) {
    body += route_attribute(IFA_LOCAL, address.packed());
    if (!address.is_loopback()) body += route_attribute(IFA_BROADCAST, link.broadcast().packed());
    body += route_attribute(IFA_LABEL, std::string(link.name) + '\0');
  }
  return body + route_attribute(IFA_CACHEINFO, packed_value(ifa_cacheinfo{~0U, ~0U, 0, 0}));
}

// The route to the addresses that begin with this prefix.
Bytes route_body(const Interfaces& interfaces, const IpAddress& to, int prefix_length) {
  const NetworkInterface& outer = interfaces.toward(to);
  const bool is_local = interfaces.is_local(to);
  const bool is_direct = is_local || outer.covers(to);
  rtmsg header = {};
  header.rtm_family = to.is_v4() ? AF_INET : AF_INET6;
  header.rtm_dst_len = prefix_length;
  header.rtm_table = RT_TABLE_MAIN;
  header.rtm_protocol = is_direct ? RTPROT_KERNEL : RTPROT_BOOT;
  header.rtm_scope = is_direct ? RT_SCOPE_LINK : RT_SCOPE_UNIVERSE;
  header.rtm_type = is_local ? RTN_LOCAL : RTN_UNICAST;
  Bytes body = packed_value(header) + route_attribute(RTA_TABLE, packed_value(int{RT_TABLE_MAIN}));
  if (prefix_length > 0) {
    body += route_attribute(RTA_DST, to.packed());
    body += route_attribute(RTA_PREFSRC, (is_local ? to : outer.address).packed());
  }
  if (!is_direct) body += route_attribute(RTA_GATEWAY, interfaces.gateway().packed());
  return body +
         route_attribute(RTA_OIF, packed_value((is_local ? interfaces.loopback() : outer).index));
}

// Other tables, such as that of neighbours, are empty.
NetlinkBodies dump_table(const Interfaces& interfaces, int type, int family) {
  NetlinkBodies bodies;
  for (const NetworkInterface& link : interfaces.all()) {
    if (type == RTM_GETLINK) bodies.push_back(link_body(link));
    if (type == RTM_GETADDR && family != AF_INET6)
      bodies.push_back(address_body(link, link.address));
  }
  if (type == RTM_GETADDR && family != AF_INET) {
    bodies.push_back(address_body(interfaces.loopback(), IpAddress::loopback(false)));
  }
  if (type == RTM_GETROUTE && family != AF_INET6 && interfaces.is_online()) {
    bodies.push_back(route_body(interfaces, IpAddress::v4(0), 0));
    for (const NetworkInterface& link : interfaces.all()) {
      if (link.address.is_loopback()) continue;
      bodies.push_back(route_body(interfaces, link.network(), link.prefix_length));
    }
  }
  return bodies;
}

Outcome query_one(Kernel& kernel, int type, BytesView request, Bytes& body) {
  const Interfaces& interfaces = kernel.network().interfaces();
  if (type == RTM_GETLINK) {
    const int index = unpacked_value<ifinfomsg>(request).ifi_index;
    const BytesView name = find_route_attribute(request, sizeof(ifinfomsg), IFLA_IFNAME);
    const NetworkInterface* const link =
        index > 0 ? interfaces.find(index) : interfaces.find(name.substr(0, name.find('\0')));
    if (link == nullptr) return -ENODEV;
    body = link_body(*link);
  } else if (type == RTM_GETROUTE) {
    const BytesView given = find_route_attribute(request, sizeof(rtmsg), RTA_DST);
    const IpAddress to = given.size() == sizeof(IpAddress)
                             ? unpacked_value<IpAddress>(given)
                             : IpAddress::v4(std::byteswap(unpacked_value<std::uint32_t>(given)));
    if (!interfaces.source_for(to)) return -ENETUNREACH;
    body = route_body(interfaces, to, to.is_v4() ? 32 : 128);
  } else if (type >= NLMSG_MIN_TYPE) {
    return kernel.unsupported(fmt::format("netlink message of type {}", type), -EOPNOTSUPP);
  }
  return 0;
}

}  // namespace

NetlinkSocket::NetlinkSocket(Kernel& kernel, SocketKind its_kind, uid_t its_owner)
    : Socket(kernel, its_kind, its_owner), stack_(kernel.network()) {}

NetlinkSocket::~NetlinkSocket() {
  stack_.netlink_ports.erase(port_);
}

// The first socket of a process gets the process's id, and others get negative numbers.
void NetlinkSocket::ensure_port(const Thread& thread) {
  if (port_ != 0) return;
  port_ = thread.process.id;
  for (std::uint32_t other = -4097U; !stack_.netlink_ports.insert(port_).second; --other)
    port_ = other;
}

Outcome NetlinkSocket::bind(Thread& thread, BytesView name) {
  if (name.size() < sizeof(sockaddr_nl) || family_in(name) != AF_NETLINK) return -EINVAL;
  const auto wanted = unpacked_value<sockaddr_nl>(name);
  if (port_ != 0 && wanted.nl_pid != port_) return -EINVAL;
  if (port_ == 0 && wanted.nl_pid != 0) {
    if (!stack_.netlink_ports.insert(wanted.nl_pid).second) return -EADDRINUSE;
    port_ = wanted.nl_pid;
  }
  ensure_port(thread);
  groups_ = wanted.nl_groups;
  return 0;
}

Outcome NetlinkSocket::connect(Thread& thread, BytesView name) {
  if (family_in(name) != AF_NETLINK && family_in(name) != AF_UNSPEC) return -EINVAL;
  ensure_port(thread);
  return 0;
}

Bytes NetlinkSocket::local_name() const {
  return netlink_name(port_, groups_);
}

Bytes NetlinkSocket::peer_name() const {
  return netlink_name(0, 0);
}

void NetlinkSocket::answer(BytesView request) {
  CHECK(request.size() >= sizeof(nlmsghdr));
  constexpr std::size_t kAnswerLimit = 256;
  if (answers_.size() >= kAnswerLimit) {
    error_ = ENOBUFS;
    return;
  }
  const auto asked = unpacked_value<nlmsghdr>(request);
  const BytesView query = request.substr(sizeof asked);
  const auto framed = [&](int type, std::uint16_t its_flags, const Bytes& body) {
    const auto size = static_cast<std::uint32_t>(NLMSG_LENGTH(body.size()));
    return packed_value(nlmsghdr{size, static_cast<std::uint16_t>(type), its_flags, asked.nlmsg_seq,
                                 port_}) +
           body;
  };
  // Types come in fours: new, delete, get and set. The answer to a "get" is a "new".
  const int answer_type = asked.nlmsg_type - 2;
  const bool is_get = asked.nlmsg_type >= RTM_BASE && asked.nlmsg_type % 4 == 2;
  if (is_get && (asked.nlmsg_flags & NLM_F_DUMP) != 0) {
    Bytes all;
    const int family = unpacked_value<std::uint8_t>(query);
    for (const Bytes& body : dump_table(stack_.interfaces(), asked.nlmsg_type, family)) {
      all += framed(answer_type, NLM_F_MULTI, body);
    }
    if (!all.empty()) answers_.push_back(all);
    answers_.push_back(framed(NLMSG_DONE, NLM_F_MULTI, packed_value(0)));
    return;
  }
  Bytes body;
  const auto error = static_cast<int>(query_one(kernel_, asked.nlmsg_type, query, body));
  if (!body.empty()) answers_.push_back(framed(answer_type, 0, body));
  if (error != 0 || (asked.nlmsg_flags & NLM_F_ACK) != 0) {
    answers_.push_back(framed(NLMSG_ERROR, NLM_F_CAPPED, packed_value(nlmsgerr{error, asked})));
  }
}

Outcome NetlinkSocket::send(Thread& thread, SocketMessage& message) {
  if (message.has(MSG_OOB)) return -EOPNOTSUPP;
  if (unpacked_value<sockaddr_nl>(message.name).nl_pid != 0) {
    return kernel_.unsupported("netlink messages between processes", -ECONNREFUSED);
  }
  if (std::cmp_greater(message.data.left(), options.send_buffer - 32)) return -EMSGSIZE;
  ensure_port(thread);
  Bytes bytes;
  if (!message.data.take(message.data.left(), bytes)) return -EFAULT;
  for (BytesView rest = bytes; rest.size() >= sizeof(nlmsghdr);) {
    const auto header = unpacked_value<nlmsghdr>(rest);
    if (header.nlmsg_len < sizeof header || header.nlmsg_len > rest.size()) break;
    if ((header.nlmsg_flags & NLM_F_REQUEST) != 0) answer(rest.substr(0, header.nlmsg_len));
    rest.remove_prefix(std::min<std::size_t>(NLMSG_ALIGN(header.nlmsg_len), rest.size()));
  }
  changed(kReadEvents);
  return message.data.done_or(0);
}

Outcome NetlinkSocket::receive(Thread& thread, SocketMessage& message) {
  if (message.has(MSG_OOB)) return -EOPNOTSUPP;
  return wait_to_receive(thread, message)([&]() -> Outcome {
    if (error_ != 0) return take_error();
    if (answers_.empty()) return -EAGAIN;
    message.name = peer_name();
    const Outcome size = copy_datagram(answers_.front(), message);
    if (!message.has(MSG_PEEK)) answers_.pop_front();
    return size;
  });
}

std::uint32_t NetlinkSocket::ready() const {
  return closing_events() | kWriteEvents | (answers_.empty() ? 0 : kReadEvents);
}

}  // namespace keelson::packaged

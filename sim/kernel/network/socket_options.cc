#include "sim/kernel/network/socket_options.h"

#include <linux/netlink.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <netinet/udp.h>

#include <algorithm>
#include <climits>

#include "core/base/check.h"
#include "sim/kernel/core/clocks.h"
#include "sim/kernel/network/ip_address.h"

namespace keelson::packaged {

namespace {

struct NumberOption {
  int level;
  int name;
  int initial = 0;
  // A value outside the range is EINVAL. Without a range the option is a flag.
  int least = 0;
  int most = 0;
};

// Only some of these change what a socket does. The others tune what the simulated network lacks.
constexpr NumberOption kNumberOptions[] = {
    {SOL_SOCKET, SO_PASSCRED},
    {SOL_SOCKET, SO_OOBINLINE},
    {SOL_SOCKET, SO_TIMESTAMP},
    {SOL_SOCKET, SO_TIMESTAMPNS},
    {SOL_SOCKET, SO_REUSEADDR},
    {SOL_SOCKET, SO_REUSEPORT},
    {SOL_SOCKET, SO_KEEPALIVE},
    {SOL_SOCKET, SO_BROADCAST},
    {SOL_SOCKET, SO_DEBUG},
    {SOL_SOCKET, SO_DONTROUTE},
    {SOL_SOCKET, SO_NO_CHECK},
    {SOL_SOCKET, SO_PASSSEC},
    {SOL_SOCKET, SO_RXQ_OVFL},
    {SOL_SOCKET, SO_PRIORITY, 0, INT_MIN, INT_MAX},
    {SOL_SOCKET, SO_MARK, 0, INT_MIN, INT_MAX},
    {SOL_SOCKET, SO_BUSY_POLL, 0, 0, INT_MAX},
    {SOL_SOCKET, SO_INCOMING_CPU, -1, INT_MIN, INT_MAX},
    {SOL_SOCKET, SO_MAX_PACING_RATE, -1, INT_MIN, INT_MAX},
    {SOL_IP, IP_PKTINFO},
    {SOL_IP, IP_RECVERR},
    {SOL_IP, IP_RECVTOS},
    {SOL_IP, IP_RECVTTL},
    {SOL_IP, IP_RECVOPTS},
    {SOL_IP, IP_RECVORIGDSTADDR},
    {SOL_IP, IP_FREEBIND},
    {SOL_IP, IP_TRANSPARENT},
    {SOL_IP, IP_BIND_ADDRESS_NO_PORT},
    {SOL_IP, IP_TOS, 0, INT_MIN, INT_MAX},
    {SOL_IP, IP_TTL, 64, 1, 255},
    {SOL_IP, IP_MINTTL, 0, 0, 255},
    {SOL_IP, IP_MTU_DISCOVER, IP_PMTUDISC_WANT, 0, IP_PMTUDISC_OMIT},
    {SOL_IP, IP_MULTICAST_TTL, 1, 0, 255},
    {SOL_IP, IP_MULTICAST_LOOP, 1},
    {SOL_IP, IP_MULTICAST_ALL, 1, 0, 1},
    {SOL_IP, IP_UNICAST_IF, 0, INT_MIN, INT_MAX},
    {SOL_IPV6, IPV6_V6ONLY},
    {SOL_IPV6, IPV6_RECVPKTINFO},
    {SOL_IPV6, IPV6_RECVERR},
    {SOL_IPV6, IPV6_RECVHOPLIMIT},
    {SOL_IPV6, IPV6_RECVTCLASS},
    {SOL_IPV6, IPV6_RECVPATHMTU},
    {SOL_IPV6, IPV6_DONTFRAG},
    {SOL_IPV6, IPV6_FREEBIND},
    {SOL_IPV6, IPV6_TRANSPARENT},
    {SOL_IPV6, IPV6_TCLASS, 0, 0, 255},
    {SOL_IPV6, IPV6_UNICAST_HOPS, 64, 0, 255},
    {SOL_IPV6, IPV6_MULTICAST_HOPS, 1, 0, 255},
    {SOL_IPV6, IPV6_MULTICAST_LOOP, 1, 0, 1},
    {SOL_IPV6, IPV6_MULTICAST_ALL, 1},
    {SOL_IPV6, IPV6_MULTICAST_IF, 0, 0, 2},
    {SOL_IPV6, IPV6_UNICAST_IF, 0, INT_MIN, INT_MAX},
    {SOL_IPV6, IPV6_MTU, 0, 0, INT_MAX},
    {SOL_IPV6, IPV6_MTU_DISCOVER, IPV6_PMTUDISC_WANT, 0, IPV6_PMTUDISC_OMIT},
    {SOL_TCP, TCP_NODELAY},
    {SOL_TCP, TCP_CORK},
    {SOL_TCP, TCP_QUICKACK, 1},
    {SOL_TCP, TCP_THIN_LINEAR_TIMEOUTS, 0, 0, 1},
    {SOL_TCP, TCP_MAXSEG, 536, 88, 32767},
    {SOL_TCP, TCP_KEEPIDLE, 7200, 1, 32767},
    {SOL_TCP, TCP_KEEPINTVL, 75, 1, 32767},
    {SOL_TCP, TCP_KEEPCNT, 9, 1, 127},
    {SOL_TCP, TCP_SYNCNT, 6, 1, 127},
    {SOL_TCP, TCP_LINGER2, 60, INT_MIN, INT_MAX},
    {SOL_TCP, TCP_DEFER_ACCEPT, 0, INT_MIN, INT_MAX},
    {SOL_TCP, TCP_WINDOW_CLAMP, 0, INT_MIN, INT_MAX},
    {SOL_TCP, TCP_USER_TIMEOUT, 0, 0, INT_MAX},
    {SOL_TCP, TCP_FASTOPEN, 0, 0, INT_MAX},
    {SOL_TCP, TCP_FASTOPEN_CONNECT, 0, 0, 1},
    {SOL_TCP, TCP_NOTSENT_LOWAT, 0, INT_MIN, INT_MAX},
    {SOL_UDP, UDP_CORK},
    {SOL_NETLINK, NETLINK_NO_ENOBUFS},
    {SOL_NETLINK, NETLINK_BROADCAST_ERROR},
    {SOL_NETLINK, NETLINK_CAP_ACK},
    {SOL_NETLINK, NETLINK_EXT_ACK},
    {SOL_NETLINK, NETLINK_ADD_MEMBERSHIP, 0, 1, 64},
    {SOL_NETLINK, NETLINK_DROP_MEMBERSHIP, 0, 1, 64},
};

const NumberOption* find_number_option(int level, int name) {
  for (const NumberOption& option : kNumberOptions) {
    if (option.level == level && option.name == name) return &option;
  }
  return nullptr;
}

// Returns true if this value stands for the option's default.
bool means_default(int level, int name, int value) {
  if (level == SOL_TCP) return name == TCP_MAXSEG && value == 0;
  if (level == SOL_IP) return value == -1 && (name == IP_TTL || name == IP_MULTICAST_TTL);
  return level == SOL_IPV6 && value == -1 &&
         (name == IPV6_TCLASS || name == IPV6_UNICAST_HOPS || name == IPV6_MULTICAST_HOPS);
}

Outcome set_timeout_option(BytesView value, Duration& timeout) {
  constexpr std::int64_t kYearSeconds = 31'557'600;
  if (value.size() < sizeof(timeval)) return -EINVAL;
  const auto given = unpacked_value<timeval>(value);
  if (given.tv_usec < 0 || given.tv_usec >= 1'000'000) return -EDOM;
  if ((given.tv_sec == 0 && given.tv_usec == 0) || given.tv_sec > 100 * kYearSeconds) {
    timeout = Duration::max();
  } else {
    timeout = given.tv_sec < 0 ? Duration::zero() : span_of({given.tv_sec, given.tv_usec * 1000});
  }
  return 0;
}

// Linux doubles the size that a program asks for, to leave room for its bookkeeping.
int buffer_size_for(int wanted, bool is_forced, int least) {
  const unsigned most = is_forced ? 32 << 20 : SocketOptions::kDefaultBuffer;
  return std::max(static_cast<int>(std::min(static_cast<unsigned>(wanted), most)) * 2, least);
}

}  // namespace

int SocketOptions::number(int level, int name) const {
  if (const auto set = numbers_.find({level, name}); set != numbers_.end()) return set->second;
  const NumberOption* const option = find_number_option(level, name);
  CHECK(option != nullptr);
  return option->initial;
}

Outcome SocketOptions::set_number(int level, int name, BytesView value) {
  const NumberOption* const option = find_number_option(level, name);
  if (option == nullptr) return -ENOPROTOOPT;
  // The options of IPv4 may be given as one byte.
  if (value.size() < (level == SOL_IP ? 1 : sizeof(int))) return -EINVAL;
  int given = unpacked_value<int>(value.size() < sizeof(int) ? value.substr(0, 1) : value);
  if (means_default(level, name, given)) {
    given = option->initial;
  } else if (option->least == option->most) {
    given = given != 0;
  } else if (given < option->least || given > option->most) {
    return -EINVAL;
  }
  numbers_[{level, name}] = level == SOL_IP && name == IP_TOS ? given & 0xff : given;
  return 0;
}

Outcome SocketOptions::set(int level, int name, BytesView value) {
  if (level == SOL_TCP && name == TCP_CONGESTION) {
    const BytesView given = value.substr(0, value.find('\0'));
    if (given != "cubic" && given != "reno") return value.empty() ? -EINVAL : -ENOENT;
    congestion_control = given;
    return 0;
  }
  if (level != SOL_SOCKET) return set_number(level, name, value);
  if (value.size() < sizeof(int)) return -EINVAL;
  const int given = unpacked_value<int>(value);
  switch (name) {
    case SO_SNDBUF:
    case SO_SNDBUFFORCE:
      send_buffer = buffer_size_for(given, name == SO_SNDBUFFORCE, 4608);
      has_fixed_send_buffer = true;
      return 0;
    case SO_RCVBUF:
    case SO_RCVBUFFORCE:
      receive_buffer = buffer_size_for(given, name == SO_RCVBUFFORCE, 2304);
      return 0;
    case SO_RCVLOWAT:
      receive_low_water = given < 0 ? INT_MAX : std::max(given, 1);
      return 0;
    case SO_SNDTIMEO:
      return set_timeout_option(value, send_timeout);
    case SO_RCVTIMEO:
      return set_timeout_option(value, receive_timeout);
    case SO_LINGER:
      if (value.size() < sizeof(linger)) return -EINVAL;
      lingering.l_onoff = given != 0;
      if (given != 0) lingering.l_linger = unpacked_value<linger>(value).l_linger;
      return 0;
    default:
      return set_number(level, name, value);
  }
}

Outcome SocketOptions::get(int level, int name, Bytes& value) const {
  const auto is = [&](int its_level, int its_name) {
    return level == its_level && name == its_name;
  };
  if (is(SOL_SOCKET, SO_SNDBUF) || is(SOL_SOCKET, SO_RCVBUF)) {
    value = packed_value(name == SO_SNDBUF ? send_buffer : receive_buffer);
  } else if (is(SOL_SOCKET, SO_SNDLOWAT) || is(SOL_SOCKET, SO_RCVLOWAT)) {
    value = packed_value(name == SO_SNDLOWAT ? 1 : receive_low_water);
  } else if (is(SOL_SOCKET, SO_SNDTIMEO) || is(SOL_SOCKET, SO_RCVTIMEO)) {
    const Duration timeout = name == SO_SNDTIMEO ? send_timeout : receive_timeout;
    value = packed_value(timeout == Duration::max() ? timeval{} : as_timeval(timeout));
  } else if (is(SOL_SOCKET, SO_LINGER)) {
    value = packed_value(lingering);
  } else if (is(SOL_SOCKET, SO_BINDTODEVICE)) {
    value = device.empty() ? "" : device + '\0';
  } else if (is(SOL_TCP, TCP_CONGESTION)) {
    value = congestion_control;
    value.resize(16);
  } else if (find_number_option(level, name) != nullptr) {
    value = packed_value(number(level, name));
  } else {
    return -ENOPROTOOPT;
  }
  return 0;
}

}  // namespace keelson::packaged

// PortTable: which addresses and ports the sockets of one protocol are bound to.
#pragma once

#include <sys/types.h>

#include <deque>
#include <map>
#include <optional>

#include "core/runtime/clock.h"
#include "sim/kernel/network/ip_address.h"

namespace keelson::packaged {

class InetSocket;
class Kernel;

// What decides whether two sockets may share a port.
struct PortClaim {
  // Whether packets to this address are for the socket.
  bool covers(const IpAddress& destination) const;

  IpEndpoint local;
  bool is_v6_only = false;
  bool reuses_address = false;  // Never set for a listener: it does not share by SO_REUSEADDR.
  bool reuses_port = false;
  uid_t owner = 0;
};

// What remains of a TCP connection for a minute at the end that closed it first.
struct TimeWait {
  PortClaim claim;
  int family;
  Instant until;
};

class PortTable {
 public:
  using Key = std::pair<std::uint16_t, std::uint64_t>;   // The port, and the socket's inode.
  using Connection = std::pair<IpEndpoint, IpEndpoint>;  // The local end, and the remote one.

  explicit PortTable(Kernel& kernel) : kernel_(kernel) {}

  void add(InetSocket& socket);
  void remove(const InetSocket& socket);
  const std::map<Key, InetSocket*>& sockets() const { return sockets_; }
  struct Range {
    using Iterator = std::map<Key, InetSocket*>::const_iterator;

    Iterator begin() const { return first; }
    Iterator end() const { return last; }
    bool empty() const { return first == last; }

    Iterator first;
    Iterator last;
  };
  Range sockets_on(std::uint16_t port) const {
    return {sockets_.lower_bound({port, 0}), sockets_.upper_bound({port, UINT64_MAX})};
  }

  // Whether the socket's claim collides with that of another.
  bool is_taken(const InetSocket& socket, const PortClaim& claim);
  // Returns an unused port of the ephemeral range, or nothing if there is none.
  std::optional<std::uint16_t> free_port();

  void begin_time_wait(const InetSocket& socket);
  void end_time_wait(const Connection& connection);
  template <typename Visit>
  void for_each_time_wait(Visit visit) {
    expire();
    for (const auto& [key, wait] : time_waits_) visit(key.second, wait);
  }

 private:
  using TimeWaitKey = std::pair<std::uint16_t, Connection>;

  void expire();

  Kernel& kernel_;
  std::map<Key, InetSocket*> sockets_;
  std::optional<std::uint16_t> last_offset_;  // In the ephemeral range.
  std::map<TimeWaitKey, TimeWait> time_waits_;
  std::deque<std::pair<Instant, TimeWaitKey>> expiries_;
};

}  // namespace keelson::packaged

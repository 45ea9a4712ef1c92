// Tcp: what the TCP sockets of a machine share: ports, listeners and timers.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "core/runtime/sync.h"
#include "sim/kernel/network/port_table.h"
#include "sim/kernel/tracing/outcome.h"

namespace keelson::packaged {

class Interfaces;
class PortForwarding;
class TcpSocket;

class Tcp {
 public:
  Tcp(Kernel& kernel, const Interfaces& interfaces);
  ~Tcp();

  // -EADDRINUSE: another program of the machine, with a kernel of its own, listens on the port.
  Outcome add_listener(TcpSocket& socket);
  void remove_listener(TcpSocket& socket);
  // Returns the socket that takes a connection from this port, or null.
  TcpSocket* find_listener(const IpEndpoint& to, std::uint16_t from_port) const;
  // Whether such another program listens on the port. The simulated network leads to it.
  bool has_foreign_listener(std::uint16_t port) const;

  // Each socket has one timer, which calls TcpSocket::on_timer().
  void set_timer(TcpSocket& socket, Duration after);
  void cancel_timer(const TcpSocket& socket);

  PortTable ports;
  std::shared_ptr<PortForwarding> forwarding;  // It may be null.

 private:
  // Listens on a port of the simulated network for the sockets that other machines can reach.
  struct Entrance;

  void admit_connections(Entrance& entrance, std::uint16_t port);
  void run_timers();

  Kernel& kernel_;
  const Interfaces& interfaces_;
  std::map<std::uint16_t, std::vector<TcpSocket*>> listeners_;
  std::map<std::uint16_t, std::unique_ptr<Entrance>> entrances_;

  std::map<std::pair<Instant, std::uint64_t>, TcpSocket*> timers_;  // By time and inode.
  std::map<std::uint64_t, Instant> timer_of_;                       // By inode.
  WaitQueue timers_changed_;
  bool runs_timers_ = false;
};

}  // namespace keelson::packaged

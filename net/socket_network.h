// Network of the real world: TCP on a reactor.
//
// Every call first tries at once and waits only when the kernel has nothing for it, so that most
// reads and writes cost one system call. Descriptors are registered once, edge-triggered, for
// everything; a connection that others would have to wait for too long ends its turn by itself.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "core/runtime/network.h"
#include "core/runtime/scheduler.h"
#include "net/host_names.h"
#include "net/reactor.h"
#include "net/socket_connection.h"

namespace keelson {

class SharedPorts;

// The network of one node. Outlives its listeners and connections.
class SocketNetwork final : public Network {
 public:
  // `scheduler` runs the fibers that will read and write.
  SocketNetwork(Reactor& reactor, Scheduler& scheduler)
      : reactor_(reactor), scheduler_(scheduler), host_names_(reactor, scheduler) {}

  // From now on the node listens together with its siblings. `ports` outlives its listeners.
  void share_ports(SharedPorts& ports, std::size_t core) {
    ports_ = &ports;
    core_ = core;
  }

  Result<std::unique_ptr<Listener>> listen(const Address& asked) override;
  Result<std::unique_ptr<Connection>> connect(const Address& asked, Deadline deadline) override;

 private:
  // Those of a host that is given by name, or the one that is written there. Suspends.
  Result<std::vector<SocketAddress>> addresses_of(const Address& address, Deadline deadline);

  Reactor& reactor_;
  Scheduler& scheduler_;
  HostNames host_names_;
  SharedPorts* ports_ = nullptr;  // Is null if the node has its ports to itself.
  std::size_t core_ = 0;
};

// ConnectRace: connects to a host that has several addresses, of which some may be dead.
// Each attempt has a head start before the next one begins beside it, or none if those before it
// have failed; the first that succeeds is taken. So an address at which nobody answers costs
// little, whatever place it has (RFC 8305).
class ConnectRace {
 public:
  // RFC 8305's "Connection Attempt Delay".
  static constexpr Duration kHeadStart = std::chrono::milliseconds(250);

  // In the order in which they are tried. REQUIRES: there is one.
  ConnectRace(Reactor& reactor, Scheduler& scheduler, std::vector<SocketAddress> addresses);

  // Suspends. Errors: timed_out, unavailable (the last address that has refused).
  Result<std::unique_ptr<Connection>> run(Deadline deadline);

 private:
  void begin_next();
  // Null if there is none yet. Whoever has failed is gone afterwards.
  std::unique_ptr<SocketConnection> take_winner();

  Reactor& reactor_;
  Scheduler& scheduler_;
  const std::vector<SocketAddress> addresses_;
  std::size_t next_ = 0;  // Index in addresses_ of the first that was not tried yet.
  Instant next_at_;       // When the latest attempt has had its head start.
  WaitQueue progress_;
  std::optional<Error> failure_;  // The error of the latest attempt that failed.
  std::vector<std::unique_ptr<SocketConnection>> under_way_;
};

}  // namespace keelson

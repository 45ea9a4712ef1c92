// Network of the real world: TCP on a reactor.
//
// Every call first tries at once and waits only when the kernel has nothing for it, so that most
// reads and writes cost one system call. Descriptors are registered once, edge-triggered, for
// everything; a connection that others would have to wait for too long ends its turn by itself.
#pragma once

#include "core/runtime/network.h"
#include "core/runtime/scheduler.h"
#include "net/host_names.h"
#include "net/reactor.h"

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

}  // namespace keelson

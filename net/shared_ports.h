// SharedPorts: the listening sockets of a process that runs a node on each of several threads.
//
// Whichever node wakes first accepts a connection, and gives it to the ready node that has the
// fewest. SO_REUSEPORT would go by a hash, and leave cores idle when connections are few. A port
// that is listened on as "host:port/2" is routed instead: the dialler's first bytes name the core.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <vector>

#include "core/runtime/address.h"
#include "core/runtime/scheduler.h"
#include "net/socket.h"
#include "net/socket_address.h"

namespace keelson {

// Returns the bytes that begin a connection to this core. Neither TLS nor a peer's frame begins so,
// and a connection without them goes to core 0.
Bytes route_to(std::uint8_t core);

// Any thread may call any method. The object outlives all its listeners.
class SharedPorts {
 public:
  // A node, on its own thread.
  struct Member {
    std::size_t core;
    Reactor& reactor;
    Scheduler& scheduler;
  };

  explicit SharedPorts(std::size_t cores) : ready_until_(cores) {}

  // The first member that asks for an address calls `bind`. The port closes with its last listener.
  // Errors: those of `bind`.
  Result<std::unique_ptr<Listener>> listen(const Member& member, const AddressAndCore& where,
                                           const std::function<Result<Socket>()>& bind);

  // Lets the core have new connections for this long. So a node that is behind, or whose loop
  // stands still, gets none. While no core is ready, the lowest one that listens gets them all.
  void mark_ready(std::size_t core, Duration span);

 private:
  struct Accepted;
  struct Seat;
  struct Port;
  class SeatListener;

  // `core` is empty if any core may have it.
  void hand_over(Port& port, Accepted accepted, std::optional<std::size_t> core);

  std::mutex mutex_;  // Guards the members below, and all ports and seats.
  std::vector<std::weak_ptr<Port>> ports_;
  std::vector<std::chrono::steady_clock::time_point> ready_until_;  // By core.
};

}  // namespace keelson

#include "sim/kernel/network/tcp.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/check.h"
#include "core/runtime/address.h"
#include "sim/kernel/channel.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/network/interfaces.h"
#include "sim/kernel/network/network_stack.h"
#include "sim/kernel/network/tcp_socket.h"
#include "sim/kernel/port_forwarding.h"
#include "sim/machine.h"
#include "sim/network/sim_network.h"
#include "sim/world.h"

namespace keelson::packaged {

namespace {

// The simulated network knows only machines. If two share several networks, the client's socket
// says which one it has chosen. Without that socket, all paths stay possible.
void keep_chosen_path(std::vector<Interfaces::Path>& paths, const sim::Machine* client,
                      std::uint16_t from_port, std::uint16_t to_port) {
  Kernel* const kernel = paths.size() > 1 && client != nullptr ? kernel_of(*client) : nullptr;
  if (kernel == nullptr) return;
  for (const auto& [key, socket] : kernel->network().tcp().ports.sockets_on(from_port)) {
    const auto chosen = std::ranges::find(paths, socket->remote().address, &Interfaces::Path::own);
    if (socket->remote().port != to_port || chosen == paths.end()) continue;
    paths = {*chosen};
    return;
  }
}

}  // namespace

struct Tcp::Entrance {
  Entrance(std::unique_ptr<Listener> its_listener, Scheduler& scheduler)
      : listener(std::move(its_listener)), fiber(scheduler) {}

  std::unique_ptr<Listener> listener;
  TaskGroup fiber;
};

Tcp::Tcp(Kernel& kernel, const Interfaces& interfaces)
    : ports(kernel),
      kernel_(kernel),
      interfaces_(interfaces),
      timers_changed_(kernel.env.scheduler) {}

Tcp::~Tcp() = default;

Outcome Tcp::add_listener(TcpSocket& socket) {
  const std::uint16_t port = socket.local().port;
  const auto fits = [&](const Interfaces::Path& path) { return socket.fit_for(path.own) > 0; };
  if (std::ranges::any_of(interfaces_.paths_to(kernel_.machine.name()), fits) &&
      !entrances_.contains(port)) {
    auto listener = kernel_.env.network.listen(fmt::format("{}:{}", kernel_.machine.name(), port));
    if (!listener) return -EADDRINUSE;
    auto& entrance = entrances_[port];
    entrance = std::make_unique<Entrance>(*std::move(listener), kernel_.env.scheduler);
    entrance->fiber.spawn("listen",
                          [this, &own = *entrance, port] { admit_connections(own, port); });
  }
  listeners_[port].push_back(&socket);
  if (forwarding) forwarding->on_listen(port);
  return 0;
}

void Tcp::remove_listener(TcpSocket& socket) {
  const std::uint16_t port = socket.local().port;
  const std::size_t removed = std::erase(listeners_[port], &socket);
  CHECK(removed == 1);
  if (listeners_[port].empty()) listeners_.erase(port);
  const auto is_open = [&](const Interfaces::Path& path) {
    return find_listener({path.own, port}, 0) != nullptr;
  };
  if (std::ranges::none_of(interfaces_.paths_to(kernel_.machine.name()), is_open))
    entrances_.erase(port);
}

TcpSocket* Tcp::find_listener(const IpEndpoint& to, std::uint16_t from_port) const {
  const auto on_port = listeners_.find(to.port);
  if (on_port == listeners_.end()) return nullptr;
  std::vector<TcpSocket*> best;  // With SO_REUSEPORT there may be several.
  int best_fit = 1;
  for (TcpSocket* const socket : on_port->second) {
    const int fit = socket->fit_for(to.address);
    if (fit > best_fit) best.clear();
    if (fit >= best_fit) best.push_back(socket);
    best_fit = std::max(best_fit, fit);
  }
  return best.empty() ? nullptr : best[from_port % best.size()];
}

bool Tcp::has_foreign_listener(std::uint16_t port) const {
  const sim::Host& host = kernel_.machine.world().network().host(kernel_.machine.name());
  return host.listeners.contains(port) && !entrances_.contains(port);
}

// While a backlog is full, connections wait in the simulated network.
void Tcp::admit_connections(Entrance& entrance, std::uint16_t port) {
  while (true) {
    auto accepted = entrance.listener->accept(Deadline::never());
    CHECK(accepted.has_value());
    std::unique_ptr<sim::SimConnection> connection(
        static_cast<sim::SimConnection*>(accepted->release()));
    const auto peer = split_address(connection->peer());
    CHECK(peer.has_value());
    const std::string client(peer->host);
    std::vector<Interfaces::Path> paths = interfaces_.paths_to(client);
    keep_chosen_path(paths, kernel_.machine.world().find_machine(client), peer->port, port);
    const auto path = std::ranges::find_if(paths, [&](const Interfaces::Path& each) {
      return find_listener({each.own, port}, peer->port) != nullptr;
    });
    if (path == paths.end()) {
      connection->reset();
      continue;
    }
    const IpEndpoint local = {path->own, port};
    const IpEndpoint remote = {path->peer, peer->port};
    TcpSocket* listener = nullptr;
    while ((listener = find_listener(local, remote.port)) != nullptr &&
           listener->is_backlog_full()) {
      kernel_.wait_for_change(Deadline::never());
    }
    if (listener == nullptr) {
      connection->reset();
      continue;
    }
    TcpSocket& socket = listener->add_unaccepted(local, remote);
    socket.use_path(make_wire_path(socket, kernel_.env.scheduler, std::move(connection)));
  }
}

void Tcp::set_timer(TcpSocket& socket, Duration after) {
  CHECK(after > Duration::zero());
  cancel_timer(socket);
  const Instant at = kernel_.env.clock.now() + after;
  const auto entry = timers_.emplace(std::pair(at, socket.inode), &socket).first;
  timer_of_.emplace(socket.inode, at);
  if (!std::exchange(runs_timers_, true)) kernel_.spawn("TCP timers", [this] { run_timers(); });
  if (entry == timers_.begin()) timers_changed_.notify_all();
}

void Tcp::cancel_timer(const TcpSocket& socket) {
  if (const auto timer = timer_of_.extract(socket.inode))
    timers_.erase({timer.mapped(), socket.inode});
  CHECK(timers_.size() == timer_of_.size());
}

void Tcp::run_timers() {
  while (true) {
    const Deadline next =
        timers_.empty() ? Deadline::never() : Deadline{timers_.begin()->first.first};
    if (next.at > kernel_.env.clock.now()) {
      (void)timers_changed_.wait(next);
      continue;
    }
    TcpSocket& socket = *timers_.begin()->second;
    cancel_timer(socket);
    socket.on_timer();
  }
}

}  // namespace keelson::packaged

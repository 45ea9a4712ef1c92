// Tested by tests/conformance/network_properties.cc, tests/net/socket_network_test.cc and
// tests/net/connect_race_test.cc.
#include "net/socket_network.h"

#include <errno.h>
#include <limits.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "core/base/check.h"
#include "core/runtime/address.h"
#include "core/runtime/sync.h"
#include "net/shared_ports.h"
#include "net/socket_address.h"
#include "net/socket_connection.h"

namespace keelson {

namespace {

constexpr int kBacklog = 4096;

// For the host to listen on. A resolver asks each of its servers for five seconds, twice.
constexpr Duration kResolverPatience = std::chrono::seconds(30);

// Returns the host name from gethostname().
std::string name_of_this_machine() {
  std::array<char, HOST_NAME_MAX + 1> name{};
  (void)gethostname(name.data(), name.size() - 1);
  return name.data();
}

class SocketListener final : public Listener, private Reactor::Watcher {
 public:
  SocketListener(Reactor& reactor, Scheduler& scheduler, Socket socket)
      : reactor_(reactor),
        scheduler_(scheduler),
        socket_(std::move(socket)),
        address_(local_address(socket_.get())),
        acceptable_(scheduler) {
    socket_.watch(reactor_, EPOLLIN, *this);
  }

  Result<std::unique_ptr<Connection>> accept(Deadline deadline) override;
  Address address() const override { return print_address(address_); }

 private:
  void on_events(std::uint32_t) override { acceptable_.notify_all(); }

  Reactor& reactor_;
  Scheduler& scheduler_;
  Socket socket_;
  const SocketAddress address_;
  WaitQueue acceptable_;
  TurnBudget budget_;
};

Result<std::unique_ptr<Connection>> SocketListener::accept(Deadline deadline) {
  while (true) {
    if (budget_.is_used_up(reactor_)) {
      socket_.report_again(EPOLLIN);
      if (!acceptable_.wait(deadline))
        return Error{ErrorCode::timed_out, "busy until the deadline"};
      continue;
    }
    SocketAddress peer;
    TRY(Socket accepted, accept_socket(socket_, peer));
    if (accepted.is_open()) {
      budget_.spend(0);
      return std::unique_ptr<Connection>(
          new SocketConnection(reactor_, scheduler_, std::move(accepted), peer));
    }
    if (!acceptable_.wait(deadline)) {
      return Error{ErrorCode::timed_out, "no client connected before the deadline"};
    }
  }
}

// Most reasons pass: an address is assigned later than a machine has begun to run, a port is given
// back, a process has descriptors again. Leave to use the port is given by people.
Error cannot_listen(const Address& address, int error) {
  const bool may_pass = error != EACCES && error != EPERM && error != EAFNOSUPPORT;
  return {may_pass ? ErrorCode::unavailable : ErrorCode::invalid_argument,
          "cannot listen on " + address + ": " + std::strerror(error)};
}

// The address is for the message.
Result<Socket> bind_to(const SocketAddress& where, const Address& address) {
  Socket socket(::socket(where.storage.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!socket.is_open()) return cannot_listen(address, errno);
  const int on = 1;
  // Without it, the connections of an earlier process would keep the address for a minute.
  CHECK(setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0);
  if (bind(socket.get(), where.get(), where.size) != 0 || ::listen(socket.get(), kBacklog) != 0) {
    return cannot_listen(address, errno);
  }
  return socket;
}

Result<Socket> bind_to_first(const std::vector<SocketAddress>& places, const Address& address) {
  for (std::size_t i = 0;; ++i) {
    auto socket = bind_to(places[i], address);
    if (socket || i + 1 == places.size()) return socket;
  }
}

}  // namespace

Result<std::vector<SocketAddress>> SocketNetwork::addresses_of(const Address& address,
                                                               Deadline deadline) {
  TRY(const HostAndPort parts, split_address(address));
  if (parts.host != "localhost" && is_host_name(parts.host)) {
    return host_names_.find(parts.host, parts.port, deadline);
  }
  TRY(const SocketAddress literal, parse_address(address));
  return std::vector{literal};
}

Result<std::unique_ptr<Listener>> SocketNetwork::listen(const Address& asked) {
  const AddressAndCore where = ports_ != nullptr ? split_core(asked) : AddressAndCore{asked};
  const Address& address = where.address;
  TRY(const HostAndPort parts, split_address(address));
  auto found = addresses_of(address, Deadline::in(reactor_.clock(), kResolverPatience));
  if (!found && parts.host != "localhost" && is_host_name(parts.host)) {
    // The name server may not answer yet, or not know of this machine yet.
    return Error{ErrorCode::unavailable, found.error().message};
  }
  if (!found) return std::move(found).error();
  const auto places = places_to_listen(parts.host, name_of_this_machine(), *std::move(found));
  const auto bind = [&] { return bind_to_first(places, address); };
  if (ports_ != nullptr) return ports_->listen({core_, reactor_, scheduler_}, where, bind);
  TRY(Socket socket, bind());
  return std::unique_ptr<Listener>(new SocketListener(reactor_, scheduler_, std::move(socket)));
}

Result<std::unique_ptr<Connection>> SocketNetwork::connect(const Address& asked,
                                                           Deadline deadline) {
  const auto [address, core] = split_core(asked);
  TRY(auto found, addresses_of(address, deadline));
  if (found.front().port() == 0) {
    return Error{ErrorCode::invalid_argument, "\"" + address + "\": cannot connect to port 0"};
  }
  TRY(auto connection, ConnectRace(reactor_, scheduler_, std::move(found)).run(deadline));
  if (core) {
    const auto routed = connection->write(route_to(*core), deadline);
    if (!routed) return Error{ErrorCode::unavailable, routed.error().message};
  }
  return connection;
}

ConnectRace::ConnectRace(Reactor& reactor, Scheduler& scheduler,
                         std::vector<SocketAddress> addresses)
    : reactor_(reactor),
      scheduler_(scheduler),
      addresses_(std::move(addresses)),
      progress_(scheduler) {
  CHECK(!addresses_.empty());
}

Result<std::unique_ptr<Connection>> ConnectRace::run(Deadline deadline) {
  while (true) {
    const bool is_turn_of_next = under_way_.empty() || reactor_.clock().now() >= next_at_;
    if (is_turn_of_next && next_ < addresses_.size()) begin_next();
    if (auto winner = take_winner()) return std::unique_ptr<Connection>(std::move(winner));
    const bool has_next = next_ < addresses_.size();
    if (under_way_.empty() && !has_next) return *std::move(failure_);
    if (under_way_.empty()) continue;
    const Deadline until = has_next ? std::min(deadline, Deadline{next_at_}) : deadline;
    if (!progress_.wait(until) && until == deadline) {
      return Error{ErrorCode::timed_out, "no answer to the attempt to connect"};
    }
  }
}

void ConnectRace::begin_next() {
  const SocketAddress& where = addresses_[next_++];
  next_at_ = reactor_.clock().now() + kHeadStart;
  Socket socket(::socket(where.storage.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!socket.is_open() ||
      (::connect(socket.get(), where.get(), where.size) != 0 && errno != EINPROGRESS)) {
    failure_ = cannot_connect(where, errno);
    return;
  }
  under_way_.push_back(std::make_unique<SocketConnection>(reactor_, scheduler_, std::move(socket),
                                                          where, &progress_));
}

std::unique_ptr<SocketConnection> ConnectRace::take_winner() {
  for (auto attempt = under_way_.begin(); attempt != under_way_.end();) {
    auto outcome = (*attempt)->outcome_of_connect();
    if (outcome && *outcome) return std::move(*attempt);
    if (outcome) failure_ = std::move(*outcome).error();
    attempt = outcome ? under_way_.erase(attempt) : attempt + 1;
  }
  return nullptr;
}

}  // namespace keelson

// Tested by tests/net/shared_ports_test.cc and tests/real/cluster/cores_test.py.
#include "net/shared_ports.h"

#include <sys/epoll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <deque>
#include <tuple>
#include <utility>

#include "core/runtime/sync.h"
#include "core/runtime/task_group.h"
#include "net/socket_connection.h"

namespace keelson {

namespace {

// A routed connection is closed if it stays silent for this long, or if so many others are silent.
constexpr Duration kRouteTimeout = std::chrono::seconds(5);
constexpr std::size_t kUnroutedMax = 256;
// A node that stands still must not collect the descriptors that its siblings need.
constexpr std::size_t kWaitingMax = 1024;

}  // namespace

Bytes route_to(std::uint8_t core) {
  return {'\xff', 'K', static_cast<char>(core), '\xff'};
}

struct SharedPorts::Accepted {
  Socket socket;
  SocketAddress peer;
  std::shared_ptr<const void> ticket = {};
};

// One listener's place at a port.
struct SharedPorts::Seat {
  explicit Seat(const Member& its_member) : member(its_member) {}

  const Member member;
  std::deque<Accepted> waiting;
  // Each connection of the seat holds a copy, so the use count is their number.
  const std::shared_ptr<const void> ticket = std::make_shared<char>();
  WaitQueue* changed = nullptr;  // Only the member's thread uses it. It is null after the listener.
};

struct SharedPorts::Port {
  Port(AddressAndCore its_address, Socket its_socket)
      : where(std::move(its_address)), socket(std::move(its_socket)) {}

  bool has_seat_of(std::size_t core) const {
    return std::any_of(seats.begin(), seats.end(),
                       [core](const auto& seat) { return seat->member.core == core; });
  }

  const AddressAndCore where;
  const Socket socket;
  std::vector<std::shared_ptr<Seat>> seats;
};

class SharedPorts::SeatListener final : public Listener, private Reactor::Watcher {
 public:
  // REQUIRES: the mutex is held.
  SeatListener(SharedPorts& ports, std::shared_ptr<Port> port, const Member& member)
      : ports_(ports),
        port_(std::move(port)),
        seat_(std::make_shared<Seat>(member)),
        changed_(member.scheduler),
        watch_(member.reactor.watch(port_->socket.get(), EPOLLIN, *this)),
        routers_(member.scheduler) {
    seat_->changed = &changed_;
    port_->seats.push_back(seat_);
  }

  ~SeatListener() override {
    routers_.stop();
    seat_->member.reactor.unwatch(port_->socket.get(), watch_);
    seat_->changed = nullptr;
    const std::lock_guard lock(ports_.mutex_);
    std::erase(port_->seats, seat_);
    seat_->waiting.clear();
    port_.reset();
  }

  Result<std::unique_ptr<Connection>> accept(Deadline deadline) override {
    while (true) {
      if (budget_.is_used_up(seat_->member.reactor)) {
        seat_->member.reactor.report_again(watch_, EPOLLIN);
      } else {
        budget_.spend(0);
        if (auto connection = take()) return connection;
        TRY(const bool has_accepted, accept_for_all());
        if (has_accepted) continue;
      }
      if (!changed_.wait(deadline)) {
        return Error{ErrorCode::timed_out, "no client connected before the deadline"};
      }
    }
  }

  Address address() const override { return print_address(local_address(port_->socket.get())); }

 private:
  void on_events(std::uint32_t /*events*/) override { changed_.notify_all(); }

  std::unique_ptr<Connection> take() {
    const std::lock_guard lock(ports_.mutex_);
    if (seat_->waiting.empty()) return nullptr;
    Accepted accepted = std::move(seat_->waiting.front());
    seat_->waiting.pop_front();
    auto connection = std::make_unique<SocketConnection>(
        seat_->member.reactor, seat_->member.scheduler, std::move(accepted.socket), accepted.peer);
    connection->hold(std::move(accepted.ticket));
    return connection;
  }

  // Returns false if no connection waits.
  Result<bool> accept_for_all() {
    SocketAddress peer;
    TRY(Socket socket, accept_socket(port_->socket, peer));
    if (!socket.is_open()) return false;
    Accepted accepted{std::move(socket), peer};
    if (!port_->where.core) {
      ports_.hand_over(*port_, std::move(accepted), std::nullopt);
    } else if (routers_.size() < kUnroutedMax) {
      routers_.spawn("route a connection", [this, accepted = std::move(accepted)]() mutable {
        const auto core = read_route(accepted.socket);
        if (core) ports_.hand_over(*port_, std::move(accepted), core);
      });
    }
    return true;
  }

  // Polls, because the socket will belong to another loop. Peers seldom connect, and speak at once.
  std::optional<std::size_t> read_route(const Socket& socket) {
    Bytes first = route_to(0);
    for (Duration pause = std::chrono::microseconds(200); pause < kRouteTimeout; pause *= 2) {
      const ssize_t got = recv(socket.get(), first.data(), first.size(), MSG_PEEK);
      if (got == 0 || (got < 0 && errno != EAGAIN)) return std::nullopt;
      if (got == static_cast<ssize_t>(first.size())) {
        const auto core = static_cast<std::uint8_t>(first[2]);
        if (first != route_to(core)) return 0;
        if (recv(socket.get(), first.data(), first.size(), 0) != got) return std::nullopt;
        return core;
      }
      seat_->member.scheduler.sleep_for(pause);
    }
    return std::nullopt;
  }

  SharedPorts& ports_;
  std::shared_ptr<Port> port_;
  const std::shared_ptr<Seat> seat_;
  WaitQueue changed_;
  const Reactor::Watch watch_;
  TurnBudget budget_;
  TaskGroup routers_;
};

Result<std::unique_ptr<Listener>> SharedPorts::listen(const Member& member,
                                                      const AddressAndCore& where,
                                                      const std::function<Result<Socket>()>& bind) {
  const std::lock_guard lock(mutex_);
  std::erase_if(ports_, [](const auto& port) { return port.expired(); });
  std::shared_ptr<Port> port;
  for (const auto& known : ports_) {
    // A node may ask for port 0 several times, and means another port each time.
    auto other = known.lock();
    if (!port && other->where.address == where.address && !other->has_seat_of(member.core)) {
      port = std::move(other);
    }
  }
  if (!port) {
    TRY(Socket socket, bind());
    port = std::make_shared<Port>(where, std::move(socket));
    ports_.push_back(port);
  }
  return std::unique_ptr<Listener>(std::make_unique<SeatListener>(*this, std::move(port), member));
}

void SharedPorts::mark_ready(std::size_t core, Duration span) {
  const std::lock_guard lock(mutex_);
  ready_until_.at(core) = std::chrono::steady_clock::now() + span;
}

void SharedPorts::hand_over(Port& port, Accepted accepted, std::optional<std::size_t> core) {
  const auto now = std::chrono::steady_clock::now();
  const auto rank = [&](const std::shared_ptr<Seat>& seat) {
    const bool is_wanted =
        core ? seat->member.core == *core : now < ready_until_[seat->member.core];
    return std::tuple(!is_wanted, is_wanted ? seat->ticket.use_count() : 0, seat->member.core);
  };
  const std::lock_guard lock(mutex_);
  if (core && !port.has_seat_of(*core)) return;
  const auto& seat =
      *std::min_element(port.seats.begin(), port.seats.end(),
                        [&](const auto& a, const auto& b) { return rank(a) < rank(b); });
  if (seat->waiting.size() >= kWaitingMax) return;
  accepted.ticket = seat->ticket;
  seat->waiting.push_back(std::move(accepted));
  seat->member.reactor.post([seat] {
    if (seat->changed != nullptr) seat->changed->notify_all();
  });
}

}  // namespace keelson

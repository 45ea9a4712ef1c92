// keelson-socket-bench: what a request and its answer cost a server's thread on loopback, by epoll
// with recv() and send(), and by io_uring, which takes all of a turn in one call.
//
//   keelson-socket-bench [CONNECTIONS] [SECONDS]
#include <arpa/inet.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <liburing.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <cstdlib>
#include <string>
#include <vector>

#include "core/base/check.h"
#include "tools/common/command_line.h"

namespace keelson {
namespace {

// About as much as a put of 100 octets and its answer.
constexpr std::size_t kRequestBytes = 250;
constexpr std::size_t kAnswerBytes = 150;
constexpr std::size_t kBufferBytes = 4096;
constexpr int kEventsMax = 512;

void send_at_once(int socket) {
  const int on = 1;
  CHECK(setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) == 0);
}

// Each connection asks again when it is answered. Ends the process.
[[noreturn]] void ask(const sockaddr_in& server, std::size_t connections, double seconds) {
  const int poller = epoll_create1(0);
  std::string octets(kBufferBytes, 'x');
  for (std::size_t i = 0; i < connections; ++i) {
    const int socket = ::socket(AF_INET, SOCK_STREAM, 0);
    CHECK(connect(socket, reinterpret_cast<const sockaddr*>(&server), sizeof server) == 0);
    send_at_once(socket);
    epoll_event event{.events = EPOLLIN, .data = {.fd = socket}};
    CHECK(epoll_ctl(poller, EPOLL_CTL_ADD, socket, &event) == 0);
    CHECK(send(socket, octets.data(), kRequestBytes, 0) == kRequestBytes);
  }
  const auto end = std::chrono::steady_clock::now() + std::chrono::duration<double>(seconds);
  std::array<epoll_event, kEventsMax> events;
  while (std::chrono::steady_clock::now() < end) {
    const int count = epoll_wait(poller, events.data(), kEventsMax, 1000);
    for (int i = 0; i < count; ++i) {
      CHECK(recv(events[i].data.fd, octets.data(), octets.size(), 0) > 0);
      CHECK(send(events[i].data.fd, octets.data(), kRequestBytes, 0) == kRequestBytes);
    }
  }
  _exit(0);
}

// Both return how many requests they have answered when all clients are gone.

std::uint64_t serve_by_epoll(const std::vector<int>& sockets) {
  const int poller = epoll_create1(0);
  for (const int socket : sockets) {
    epoll_event event{.events = EPOLLIN | EPOLLET, .data = {.fd = socket}};
    CHECK(epoll_ctl(poller, EPOLL_CTL_ADD, socket, &event) == 0);
  }
  std::string octets(kBufferBytes, 'y');
  std::array<epoll_event, kEventsMax> events;
  std::uint64_t served = 0;
  for (std::size_t open = sockets.size(); open > 0;) {
    const int count = epoll_wait(poller, events.data(), kEventsMax, -1);
    for (int i = 0; i < count; ++i) {
      const int socket = events[i].data.fd;
      if (recv(socket, octets.data(), octets.size(), 0) <= 0) {
        close(socket);
        --open;
      } else if (send(socket, octets.data(), kAnswerBytes, MSG_NOSIGNAL) > 0) {
        ++served;
      }
    }
  }
  return served;
}

class RingServer {
 public:
  explicit RingServer(const std::vector<int>& sockets)
      : sockets_(sockets), buffers_(sockets.size(), std::string(kBufferBytes, 'z')) {
    io_uring_params params = {};
    params.flags = IORING_SETUP_SINGLE_ISSUER | IORING_SETUP_DEFER_TASKRUN;
    CHECK(io_uring_queue_init_params(4 * kEventsMax, &ring_, &params) == 0);
  }
  ~RingServer() { io_uring_queue_exit(&ring_); }
  RingServer(const RingServer&) = delete;
  RingServer& operator=(const RingServer&) = delete;

  std::uint64_t serve() {
    for (std::size_t i = 0; i < sockets_.size(); ++i) receive(i);
    std::uint64_t served = 0;
    for (std::size_t open = sockets_.size(); open > 0;) {
      CHECK(io_uring_submit_and_wait(&ring_, 1) >= 0);
      io_uring_cqe* ended = nullptr;
      while (io_uring_peek_cqe(&ring_, &ended) == 0) {
        const std::uint64_t what = ended->user_data;
        const int result = ended->res;
        io_uring_cqe_seen(&ring_, ended);
        if (what == kSent) continue;
        if (result <= 0) {
          close(sockets_[what]);
          --open;
          continue;
        }
        io_uring_sqe* const answer = next();
        io_uring_prep_send(answer, sockets_[what], buffers_[what].data(), kAnswerBytes,
                           MSG_NOSIGNAL);
        io_uring_sqe_set_data64(answer, kSent);
        receive(what);
        ++served;
      }
    }
    return served;
  }

 private:
  static constexpr std::uint64_t kSent = UINT64_MAX;

  io_uring_sqe* next() {
    io_uring_sqe* free = io_uring_get_sqe(&ring_);
    if (free != nullptr) return free;
    CHECK(io_uring_submit(&ring_) > 0);
    free = io_uring_get_sqe(&ring_);
    CHECK(free != nullptr);
    return free;
  }
  void receive(std::size_t i) {
    io_uring_sqe* const request = next();
    io_uring_prep_recv(request, sockets_[i], buffers_[i].data(), buffers_[i].size(), 0);
    io_uring_sqe_set_data64(request, i);
  }

  const std::vector<int>& sockets_;
  std::vector<std::string> buffers_;
  io_uring ring_;
};

double seconds_of(const timeval& time) {
  return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / 1e6;
}

void measure(const char* name, std::size_t connections, double seconds) {
  sockaddr_in address = {};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof address;
  const int listener = socket(AF_INET, SOCK_STREAM, 0);
  CHECK(bind(listener, reinterpret_cast<sockaddr*>(&address), size) == 0);
  CHECK(getsockname(listener, reinterpret_cast<sockaddr*>(&address), &size) == 0);
  CHECK(listen(listener, SOMAXCONN) == 0);
  if (fork() == 0) ask(address, connections, seconds);
  std::vector<int> sockets;
  while (sockets.size() < connections) {
    sockets.push_back(accept(listener, nullptr, nullptr));
    send_at_once(sockets.back());
  }
  close(listener);
  rusage before = {}, after = {};
  getrusage(RUSAGE_SELF, &before);
  const bool is_ring = std::string_view(name) == "io_uring";
  const std::uint64_t served = is_ring ? RingServer(sockets).serve() : serve_by_epoll(sockets);
  getrusage(RUSAGE_SELF, &after);
  wait(nullptr);
  const double requests = static_cast<double>(served) / 1e6;
  fmt::print("{:9} {:4} connections: {:8} requests, {:.2f} us user and {:.2f} us system each\n",
             name, connections, served,
             (seconds_of(after.ru_utime) - seconds_of(before.ru_utime)) / requests,
             (seconds_of(after.ru_stime) - seconds_of(before.ru_stime)) / requests);
}

}  // namespace
}  // namespace keelson

int main(int argc, char** argv) {
  std::size_t connections = 256;
  double seconds = 2;
  keelson::cli::Program app("keelson-socket-bench",
                            "Measures what a request costs a server, with epoll and with io_uring");
  app.add("connections N", connections, "Number of connections").range(1, INT32_MAX);
  app.add("time SECONDS", seconds, "How long to measure each").decimal_range(0.001, 86'400);
  if (const auto exit_code = app.parse({argv + 1, argv + argc})) return *exit_code;
  keelson::measure("epoll", connections, seconds);
  keelson::measure("io_uring", connections, seconds);
}

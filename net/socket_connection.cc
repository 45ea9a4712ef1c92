// Tested by tests/conformance/network_properties.cc and tests/net/socket_network_test.cc.
#include "net/socket_connection.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include <cstring>
#include <utility>

#include "core/base/check.h"

namespace keelson {

namespace {

Error lost(int error) {
  return {ErrorCode::connection_lost, std::strerror(error)};
}

Error timed_out(const char* what) {
  return {ErrorCode::timed_out, what};
}

}  // namespace

Error cannot_connect(const SocketAddress& where, int error) {
  return {ErrorCode::unavailable,
          "cannot connect to " + print_address(where) + ": " + std::strerror(error)};
}

Result<Socket> accept_socket(const Socket& listening, SocketAddress& peer) {
  while (true) {
    peer = {};
    Socket accepted(accept4(listening.get(), peer.get(), &peer.size, SOCK_NONBLOCK | SOCK_CLOEXEC));
    if (accepted.is_open() || errno == EAGAIN) return accepted;
    if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM) {
      return Error{ErrorCode::io_error,
                   std::string("cannot accept a connection: ") + std::strerror(errno)};
    }
    // Any other error concerns only that connection, which is gone (accept(2)).
    CHECK(errno != EBADF && errno != EINVAL && errno != ENOTSOCK && errno != EFAULT);
  }
}

SocketConnection::SocketConnection(Reactor& reactor, Scheduler& scheduler, Socket socket,
                                   SocketAddress peer, WaitQueue* progress)
    : reactor_(reactor),
      socket_(std::move(socket)),
      peer_(peer),
      readable_(scheduler),
      writable_(scheduler),
      progress_(progress) {
  const int on = 1;
  // Fails only on a connection that is broken already, which the first read will tell.
  setsockopt(socket_.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  // Left to itself, the kernel takes megabytes that a slow link sends seconds later, and what
  // matters more then stands behind them. What is under way is not counted, so nothing is slower.
  constexpr int kUnsentMax = 128 * 1024;
  setsockopt(socket_.get(), IPPROTO_TCP, TCP_NOTSENT_LOWAT, &kUnsentMax, sizeof kUnsentMax);
  socket_.watch(reactor_, EPOLLIN | EPOLLOUT | EPOLLRDHUP, *this);
}

SocketConnection::~SocketConnection() {
  if (receive_is_queued_) reactor_.batch()->cancel_all(*this);
}

Result<std::size_t> SocketConnection::read(std::span<char> into, Deadline deadline) {
  CHECK(!into.empty());
  while (true) {
    // A reset discards bytes that arrived before it, even if the kernel still has them.
    if (broken_by_) return lost(*broken_by_);
    if (!read_ahead_.empty()) return take_read_ahead(into);
    if (may_have_input_ && may_go_on()) {
      const ssize_t got = recv(socket_.get(), into.data(), into.size(), 0);
      if (got >= 0) {
        const auto count = static_cast<std::size_t>(got);
        // A short read has emptied the socket, and what comes later is an event of its own. An end
        // that has been reported already is not.
        if (count < into.size() && !end_is_near_) may_have_input_ = false;
        reads_little_ = count < SocketBatch::kReceiveBytes;
        budget_.spend(count);
        return count;
      }
      if (errno == EINTR) continue;
      if (errno != EAGAIN) {
        mark_broken(errno);
        continue;
      }
      may_have_input_ = end_is_near_;
    }
    if (!readable_.wait(deadline)) return timed_out("nothing to read before the deadline");
  }
}

std::size_t SocketConnection::take_read_ahead(std::span<char> into) {
  const std::size_t count = read_ahead_.copy(into.data(), into.size());
  read_ahead_.erase(0, count);
  return count;
}

void SocketConnection::on_received(BytesView bytes, int error) {
  receive_is_queued_ = false;
  if (error != 0 && error != EAGAIN) return mark_broken(error);
  read_ahead_.append(bytes);
  reads_little_ = bytes.size() < SocketBatch::kReceiveBytes;
  // The reader finds the end of the stream, or that nothing came, by a call of its own.
  if (reads_little_ && !bytes.empty() && !end_is_near_) may_have_input_ = false;
}

// BatchedSend lives on the writer's stack. It leaves the batch if the writer is killed.
class SocketConnection::BatchedSend {
 public:
  BatchedSend(SocketConnection& connection, BytesView to_send)
      : bytes(to_send), connection_(connection) {
    connection_.batched_send_ = this;
    connection_.reactor_.batch()->send(connection_.socket_.get(), connection_);
  }
  ~BatchedSend() {
    if (!sent) connection_.reactor_.batch()->cancel_send(connection_);
    connection_.batched_send_ = nullptr;
  }
  BatchedSend(const BatchedSend&) = delete;
  BatchedSend& operator=(const BatchedSend&) = delete;

  const BytesView bytes;
  std::optional<std::size_t> sent;

 private:
  SocketConnection& connection_;
};

// Suspends until all other fibers wait, and returns how many bytes the kernel took.
std::size_t SocketConnection::send_in_batch(BytesView bytes) {
  const BatchedSend send(*this, bytes);
  while (!send.sent && !broken_by_ && !write_is_shut_) (void)writable_.wait(Deadline::never());
  return send.sent.value_or(0);
}

BytesView SocketConnection::unsent() {
  return batched_send_->bytes;
}

void SocketConnection::on_sent(std::size_t count, int error) {
  batched_send_->sent = count;
  budget_.spend(count);
  if (error != 0 && error != EAGAIN) mark_broken(error);
  writable_.notify_all();
}

Result<void> SocketConnection::write(BytesView bytes, Deadline deadline) {
  // A write whose deadline has passed must not suspend.
  const bool suits_batch = reactor_.batch() != nullptr && !bytes.empty() &&
                           bytes.size() <= SocketBatch::kSendBytesMax &&
                           deadline.at > reactor_.clock().now();
  if (suits_batch && !broken_by_ && !write_is_shut_ && may_go_on()) {
    bytes.remove_prefix(send_in_batch(bytes));
  }
  while (!bytes.empty()) {
    if (broken_by_) return lost(*broken_by_);
    if (write_is_shut_) return lost(EPIPE);
    if (may_go_on()) {
      const ssize_t sent = send(socket_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
      if (sent >= 0) {
        budget_.spend(static_cast<std::size_t>(sent));
        bytes.remove_prefix(static_cast<std::size_t>(sent));
        continue;
      }
      if (errno == EINTR) continue;
      if (errno != EAGAIN) {
        mark_broken(errno);
        continue;
      }
    }
    if (!writable_.wait(deadline)) return timed_out("the peer did not read before the deadline");
  }
  return {};
}

void SocketConnection::shutdown_write() {
  write_is_shut_ = true;
  writable_.notify_all();  // A writer that waits for the batch leaves it, and fails.
  if (socket_.is_open()) ::shutdown(socket_.get(), SHUT_WR);
}

void SocketConnection::reset() {
  if (!socket_.is_open()) return;
  break_is_told_ = true;  // The caller that resets needs no notice.
  const linger at_once{.l_onoff = 1, .l_linger = 0};
  setsockopt(socket_.get(), SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
  if (reactor_.batch() != nullptr) reactor_.batch()->cancel_all(*this);
  socket_.shut();
  mark_broken(ECONNRESET);
}

void SocketConnection::mark_broken(int error) {
  if (!broken_by_) broken_by_ = error;
  readable_.notify_all();
  writable_.notify_all();
}

void SocketConnection::set_on_break(std::function<void()> on_break) {
  on_break_ = std::move(on_break);
  // A break that nobody was told of is told to who asks later, still outside any fiber.
  if (on_break_ && broken_by_ && !break_is_told_) socket_.report_again(EPOLLERR);
}

bool SocketConnection::may_go_on() {
  if (!budget_.is_used_up(reactor_)) return true;
  socket_.report_again(EPOLLIN | EPOLLOUT);
  return false;
}

void SocketConnection::on_events(std::uint32_t events) {
  if (events & (EPOLLERR | EPOLLHUP)) {
    // A hang-up without an error is two half-closes, unless a read has taken the error already.
    int error = 0;
    socklen_t size = sizeof error;
    CHECK(getsockopt(socket_.get(), SOL_SOCKET, SO_ERROR, &error, &size) == 0);
    if (error != 0) mark_broken(error);
  }
  if (events & (EPOLLRDHUP | EPOLLERR | EPOLLHUP)) end_is_near_ = true;
  if (events & (EPOLLIN | EPOLLRDHUP | EPOLLERR | EPOLLHUP)) {
    may_have_input_ = true;
    const bool suits_batch = reactor_.batch() != nullptr && reads_little_ && !end_is_near_ &&
                             readable_.has_waiters() && read_ahead_.empty();
    if (suits_batch && !std::exchange(receive_is_queued_, true)) {
      reactor_.batch()->receive(socket_.get(), *this);
    }
    readable_.notify_all();
  }
  if (events & (EPOLLOUT | EPOLLERR | EPOLLHUP)) {
    is_writable_or_broken_ = true;
    writable_.notify_all();
    if (progress_ != nullptr) progress_->notify_all();
  }
  if (broken_by_ && on_break_ && !break_is_told_) {
    break_is_told_ = true;
    std::exchange(on_break_, nullptr)();  // May destroy this object.
  }
}

std::optional<Result<void>> SocketConnection::outcome_of_connect() {
  // The first event that reports writability or an error says that the attempt is over.
  if (!is_writable_or_broken_) return std::nullopt;
  progress_ = nullptr;
  if (!broken_by_) {
    // A loop that knocks at a free port of its own machine can meet itself: TCP allows that.
    const SocketAddress local = local_address(socket_.get());
    if (local.port() != peer_.port() || print_address(local) != print_address(peer_)) {
      return Result<void>();
    }
    mark_broken(ECONNREFUSED);
    reset();
  }
  return cannot_connect(peer_, *broken_by_);
}

}  // namespace keelson

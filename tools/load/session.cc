// Tested by tests/tools/keelson_bench_test.py.
#include "tools/load/session.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include <cstring>
#include <utility>

#include "core/base/check.h"
#include "net/socket_address.h"

namespace keelson::load {

std::string name_of_status(int status) {
  switch (status) {
    case kConnectionLost: return "connection lost";
    case kNoAnswer: return "no answer";
    case kWrongAnswer: return "wrong answer";
    default: break;
  }
  if (status >= kGrpcErrors) return "grpc " + std::to_string(status - kGrpcErrors);
  return std::to_string(status);
}

std::unique_ptr<Session> make_session(const SessionOptions& options) {
  switch (options.kind.protocol) {
    case SessionKind::Protocol::s3: return make_s3_session(options);
    case SessionKind::Protocol::dynamodb: return make_dynamodb_session(options);
    case SessionKind::Protocol::sqs: return make_sqs_session(options);
    case SessionKind::Protocol::etcd: return make_etcd_session(options);
    case SessionKind::Protocol::floor: return make_floor_session(options);
  }
  CHECK(false);
  return nullptr;
}

void Session::sign(api::HttpRequest& request, std::string_view service) {
  const api::SigV4Signer& keys = *kind().signing;
  if (!signer_) signer_ = {keys.access_key, keys.secret_key, keys.region, std::string(service)};
  timespec wall;
  CHECK(clock_gettime(CLOCK_REALTIME, &wall) == 0);
  api::sign_request(request, *signer_, std::int64_t{wall.tv_sec} * 1000 + wall.tv_nsec / 1'000'000,
                    signing_key_);
}

Session::~Session() {
  if (options_.loop.batch() != nullptr) options_.loop.batch()->cancel_all(*this);
  if (descriptor_ >= 0) close(descriptor_);
}

Result<void> Session::open() {
  CHECK(descriptor_ < 0);
  TRY(const SocketAddress where, parse_address(address()));
  descriptor_ = socket(where.storage.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (descriptor_ < 0) return Error{ErrorCode::io_error, std::strerror(errno)};
  const int on = 1;
  CHECK(setsockopt(descriptor_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) == 0);
  has_heard_last_ = false;
  in_.clear();
  out_.clear();
  sent_ = 0;
  // A refusal comes as an event, like any other.
  (void)connect(descriptor_, where.get(), where.size);
  options_.loop.watch(descriptor_, *this);
  return {};
}

void Session::on_events(std::uint32_t events) {
  if (descriptor_ < 0) return;
  if (!is_connected_) {
    int error = 0;
    socklen_t size = sizeof error;
    CHECK(getsockopt(descriptor_, SOL_SOCKET, SO_ERROR, &error, &size) == 0);
    if (error != 0) return lose(std::strerror(error));
    if (!(events & EPOLLOUT) || (events & EPOLLHUP)) return;  // Not connected yet.
    is_connected_ = true;
    on_connected();
  }
  const bool is_over = (events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR)) != 0;
  const bool is_readable = (events & ~static_cast<std::uint32_t>(EPOLLOUT)) != 0;
  SocketBatch* const batch = options_.loop.batch();
  if (is_readable && !is_over && reads_little_ && batch != nullptr) {
    return batch->receive(descriptor_, *this);
  }
  if (is_readable) receive(is_over);
  flush();
}

void Session::on_received(BytesView bytes, int error) {
  if (error != EAGAIN && take_received(bytes, error) && !reads_little_) receive(false);
  flush();
}

void Session::receive(bool is_over) {
  char buffer[64 * 1024];
  while (descriptor_ >= 0) {
    const ssize_t got = recv(descriptor_, buffer, sizeof buffer, 0);
    const int error = got < 0 ? errno : 0;
    if (error == EINTR) continue;
    const std::size_t count = got < 0 ? 0 : static_cast<std::size_t>(got);
    if (error == EAGAIN || !take_received({buffer, count}, error)) return;
    // A short read has emptied the socket, and later bytes raise a new event. An end of the stream
    // that came with these bytes does not.
    if (count < sizeof buffer && !is_over) return;
  }
}

bool Session::take_received(BytesView bytes, int error) {
  if (bytes.empty()) {
    lose(error == 0 ? "closed by the server" : std::strerror(error));
    return false;
  }
  reads_little_ = bytes.size() < SocketBatch::kReceiveBytes;
  // Most often a whole answer comes at once, and nothing needs to be kept.
  if (!in_.empty()) {
    in_.append(bytes);
    bytes = in_;
  }
  const auto used = take(bytes);
  if (!used || has_heard_last_) {
    lose(used ? "closed by the server" : "the server sent an invalid response");
    return false;
  }
  std::string rest(bytes.substr(*used));
  in_.swap(rest);
  return true;
}

void Session::flush() {
  if (!is_connected_ || send_is_queued_) return;
  gather();
  if (out_.empty()) return;
  SocketBatch* const batch = options_.loop.batch();
  if (batch == nullptr || out_.size() > SocketBatch::kSendBytesMax) return send_all();
  send_is_queued_ = true;
  batch->send(descriptor_, *this);
}

void Session::on_sent(std::size_t count, int error) {
  send_is_queued_ = false;
  if (error != 0 && error != EAGAIN) return lose_by_send(error);
  sent_ += count;
  send_all();
}

void Session::send_all() {
  while (!out_.empty() && send()) gather();
}

void Session::lose_by_send(int error) {
  receive(true);  // The server may have answered before it closed the connection.
  if (descriptor_ >= 0) lose(std::strerror(error));
}

bool Session::send() {
  while (sent_ < out_.size()) {
    const ssize_t put =
        ::send(descriptor_, out_.data() + sent_, out_.size() - sent_, MSG_NOSIGNAL);
    if (put < 0 && errno == EINTR) continue;
    if (put < 0 && errno == EAGAIN) return false;
    if (put < 0) {
      lose_by_send(errno);
      return false;
    }
    sent_ += static_cast<std::size_t>(put);
  }
  out_.clear();
  sent_ = 0;
  return true;
}

void Session::lose(const std::string& why) {
  if (options_.loop.batch() != nullptr) options_.loop.batch()->cancel_all(*this);
  send_is_queued_ = false;
  close(std::exchange(descriptor_, -1));
  is_connected_ = false;
  give_up();
  options_.owner.on_lost(number(), why);
}

}  // namespace keelson::load

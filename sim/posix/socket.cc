// Tested by tests/sim/posix/program_test.cc.
#include "sim/posix/socket.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>

#include "core/base/check.h"
#include "core/runtime/address.h"
#include "sim/posix/kernel.h"

namespace keelson::posix {

namespace {

constexpr std::size_t kBufferBytes = 256 << 10;
constexpr std::size_t kReadBytes = 64 << 10;
constexpr Duration kConnectTime = std::chrono::seconds(130);  // As long as Linux tries.

}  // namespace

Socket::Stream::Stream(Kernel& kernel, std::unique_ptr<Connection> its_connection)
    : connection(std::move(its_connection)), changed(kernel.env.scheduler) {}

Socket::Closes::~Closes() {
  if (!stream) return;
  stream->is_closing = true;
  stream->changed.notify_all();
}

Socket::Socket(Kernel& kernel)
    : Description(kernel), room_(kernel.env.scheduler), fibers_(kernel.env.scheduler) {
  local_.sin_family = AF_INET;
}

// --- addresses ---

Address Socket::address_of(const sockaddr_in& address) const {
  const std::uint16_t port = ntohs(address.sin_port);
  const std::uint32_t number = ntohl(address.sin_addr.s_addr);
  const Surroundings& around = kernel_.surroundings;
  if (number == INADDR_ANY || number >> 24 == 127) return fmt::format("{}:{}", around.host, port);
  char text[INET_ADDRSTRLEN];
  inet_ntop(AF_INET, &address.sin_addr, text, sizeof text);
  const auto known = around.hosts.find(text);
  return fmt::format("{}:{}", known == around.hosts.end() ? text : known->second, port);
}

sockaddr_in Socket::address_of(const Address& address) const {
  sockaddr_in found = {};
  found.sin_family = AF_INET;
  const auto parts = split_address(address);
  if (!parts) return found;
  found.sin_port = htons((*parts).port);
  for (const auto& [number, host] : kernel_.surroundings.hosts) {
    if (host == (*parts).host) inet_pton(AF_INET, number.c_str(), &found.sin_addr);
  }
  return found;
}

Outcome Socket::remote(sockaddr_in& address) const {
  if (!held_.stream) return -ENOTCONN;
  address = remote_;
  return 0;
}

// --- who listens ---

Outcome Socket::bind(const sockaddr_in& address) {
  if (listener_ || held_.stream) return -EINVAL;
  auto listener = kernel_.env.network.listen(address_of(address));
  if (!listener) {
    // A machine can listen at any of its own addresses that is free.
    const bool is_own = address_of(address).starts_with(kernel_.surroundings.host + ":");
    return is_own ? -EADDRINUSE : -EADDRNOTAVAIL;
  }
  listener_ = *std::move(listener);
  local_ = address_of(listener_->address());
  if (address.sin_addr.s_addr == 0) local_.sin_addr.s_addr = 0;
  return 0;
}

Outcome Socket::listen() {
  if (!listener_) {
    if (const Outcome bound = bind(local_); bound < 0) return bound;
  }
  if (fibers_.size() > 0) return 0;
  fibers_.spawn("accept", [this] {
    while (true) {
      auto connection = listener_->accept(Deadline::never());
      if (!connection) return;
      waiting_.push_back(*std::move(connection));
      changed();
    }
  });
  return 0;
}

Outcome Socket::accept(std::shared_ptr<Socket>& accepted) {
  if (!listener_) return -EINVAL;
  if (waiting_.empty()) return -EAGAIN;
  accepted = std::make_shared<Socket>(kernel_);
  accepted->local_ = local_;
  CHECK(waiting_.front() != nullptr);
  accepted->begin(std::move(waiting_.front()));
  waiting_.pop_front();
  return 0;
}

// --- who connects ---

Outcome Socket::connect(const sockaddr_in& address) {
  if (held_.stream) return -EISCONN;
  if (is_connecting_) return -EALREADY;
  CHECK(incoming_.empty() && !has_ended_);
  if (listener_) listener_.reset();  // It was bound to an address to connect from.
  is_connecting_ = true;
  fibers_.spawn("connect", [this, to = address_of(address), address] {
    auto connection =
        kernel_.env.network.connect(to, Deadline::in(kernel_.env.clock, kConnectTime));
    is_connecting_ = false;
    CHECK(!held_.stream && error_ == 0);
    if (connection) {
      begin(*std::move(connection));
      remote_ = address;
    } else {
      error_ = connection.error().code == ErrorCode::invalid_argument
                   ? EHOSTUNREACH
                   : static_cast<int>(-outcome_of(connection.error()));
    }
    changed();
  });
  return -EINPROGRESS;
}

int Socket::take_error() {
  return std::exchange(error_, 0);
}

// --- streams ---

void Socket::begin(std::unique_ptr<Connection> connection) {
  CHECK(connection != nullptr && !held_.stream && !listener_);
  remote_ = address_of(connection->peer());
  held_.stream = std::make_shared<Stream>(kernel_, std::move(connection));
  fibers_.spawn("receive", [this] { receive(); });
  const std::weak_ptr<Socket> self = std::static_pointer_cast<Socket>(shared_from_this());
  kernel_.spawn("send", [stream = held_.stream, self] { send(*stream, self); });
}

void Socket::receive() {
  CHECK(held_.stream != nullptr);
  Connection& connection = *held_.stream->connection;
  Bytes octets;
  while (true) {
    while (incoming_.size() >= kBufferBytes) (void)room_.wait(Deadline::never());
    octets.resize(kReadBytes);
    const auto size = connection.read(octets, Deadline::never());
    if (!size) {
      error_ = ECONNRESET;
      held_.stream->is_broken = true;  // For who writes, too.
      held_.stream->changed.notify_all();
    }
    has_ended_ = !size || *size == 0;
    if (!has_ended_) incoming_.append(octets, 0, *size);
    changed();
    if (has_ended_) return;
  }
}

void Socket::send(Stream& stream, const std::weak_ptr<Socket>& socket) {
  while (true) {
    while (stream.outgoing.empty() && !stream.is_closing && !stream.is_broken) {
      (void)stream.changed.wait(Deadline::never());
    }
    if (stream.is_broken) return;
    if (stream.outgoing.empty()) return stream.connection->shutdown_write();
    const Bytes octets = std::exchange(stream.outgoing, {});
    const auto written = stream.connection->write(octets, Deadline::never());
    stream.is_broken = !written;
    if (const auto open = socket.lock()) open->changed();
    if (stream.is_broken) return;
  }
}

Outcome Socket::peek(std::span<char> into) {
  if (!held_.stream) return is_connecting_ ? -EAGAIN : -ENOTCONN;
  if (incoming_.empty()) {
    if (error_ != 0) return -take_error();
    return has_ended_ ? 0 : -EAGAIN;
  }
  return static_cast<Outcome>(incoming_.copy(into.data(), into.size()));
}

Outcome Socket::read(std::span<char> into) {
  const Outcome size = peek(into);
  if (size <= 0) return size;
  incoming_.erase(0, static_cast<std::size_t>(size));
  room_.notify_all();
  return size;
}

Outcome Socket::write(BytesView octets) {
  if (!held_.stream) return is_connecting_ ? -EAGAIN : -ENOTCONN;
  Stream& stream = *held_.stream;
  if (stream.is_broken || stream.is_closing) return -EPIPE;
  const std::size_t room = kBufferBytes - std::min(kBufferBytes, stream.outgoing.size());
  const std::size_t size = std::min(octets.size(), room);
  CHECK(stream.outgoing.size() + size <= kBufferBytes);
  if (size == 0 && !octets.empty()) return -EAGAIN;
  stream.outgoing += octets.substr(0, size);
  stream.changed.notify_all();
  return static_cast<Outcome>(size);
}

Outcome Socket::shutdown(int how) {
  if (!held_.stream) return -ENOTCONN;
  if (how == SHUT_RD) return 0;
  held_.stream->is_closing = true;  // What is outgoing goes first.
  held_.stream->changed.notify_all();
  return 0;
}

std::uint32_t Socket::ready() const {
  if (listener_) return waiting_.empty() ? 0 : kReadable;
  if (is_connecting_) return 0;
  if (!held_.stream) return kWritable | kHungUp | (error_ != 0 ? kFailed : 0);
  const Stream& stream = *held_.stream;
  if (stream.is_broken) {
    return kReadable | kWritable | kHungUp | (error_ != 0 ? kFailed : 0);
  }
  std::uint32_t events = error_ != 0 ? kFailed : 0;
  if (!incoming_.empty() || has_ended_) events |= kReadable;
  if (has_ended_) events |= kPeerHungUp;
  if (has_ended_ && stream.is_closing) events |= kHungUp;
  if (stream.outgoing.size() < kBufferBytes) events |= kWritable;
  return events;
}

void Socket::fill(struct stat& about) const {
  about.st_mode = S_IFSOCK | 0777;
}

}  // namespace keelson::posix

// Tested by tests/sim/kernel/nginx_test.cc.
#include "sim/kernel/network/local_socket.h"

#include <algorithm>
#include <cerrno>

#include "core/base/check.h"
#include "sim/kernel/kernel.h"

namespace keelson::packaged {

namespace {

constexpr std::size_t kMostBytes = 208 << 10;

}  // namespace

LocalSocket::~LocalSocket() {
  shut_down_writing();
}

std::pair<std::shared_ptr<LocalSocket>, std::shared_ptr<LocalSocket>> LocalSocket::make_pair(
    posix::Kernel& kernel) {
  const auto first = std::make_shared<LocalSocket>(kernel);
  const auto second = std::make_shared<LocalSocket>(kernel);
  first->other_ = second;
  second->other_ = first;
  first->is_connected_ = second->is_connected_ = true;
  return {first, second};
}

posix::Outcome LocalSocket::accept(std::shared_ptr<LocalSocket>& accepted) {
  if (!is_listening_) return -EINVAL;
  if (waiting_.empty()) return -EAGAIN;
  accepted = std::move(waiting_.front());
  waiting_.pop_front();
  return 0;
}

posix::Outcome LocalSocket::connect(LocalSocket& listener) {
  if (is_connected_) return -EISCONN;
  if (!listener.is_listening_) return -ECONNREFUSED;
  const auto served = std::make_shared<LocalSocket>(kernel_);
  served->path = listener.path;
  served->other_ = std::static_pointer_cast<LocalSocket>(shared_from_this());
  other_ = served;
  is_connected_ = served->is_connected_ = true;
  listener.waiting_.push_back(served);
  listener.changed();
  return 0;
}

posix::Outcome LocalSocket::peek(std::span<char> into) {
  if (!is_connected_) return -ENOTCONN;
  if (arrived_.empty()) return has_ended_ ? 0 : -EAGAIN;
  std::size_t size = 0;
  for (const Part& part : arrived_) {
    // What has descriptors with it is read by itself.
    if (size > 0 && !part.descriptions.empty()) break;
    const std::size_t taken = std::min(into.size() - size, part.octets.size());
    part.octets.copy(into.data() + size, taken);
    size += taken;
    if (size == into.size()) break;
  }
  return static_cast<posix::Outcome>(size);
}

posix::Outcome LocalSocket::read(std::span<char> into) {
  const posix::Outcome size = peek(into);
  if (size <= 0) return size;
  received_ = std::exchange(arrived_.front().descriptions, {});
  for (auto left = static_cast<std::size_t>(size); left > 0;) {
    CHECK(!arrived_.empty());
    Bytes& octets = arrived_.front().octets;
    const std::size_t taken = std::min(left, octets.size());
    octets.erase(0, taken);
    left -= taken;
    if (octets.empty()) arrived_.pop_front();
  }
  arrived_bytes_ -= static_cast<std::size_t>(size);
  changed();
  return size;
}

posix::Outcome LocalSocket::write(BytesView octets) {
  if (!is_connected_) return -ENOTCONN;
  const auto other = other_.lock();
  if (!other || is_shut_) return -EPIPE;
  CHECK(other->arrived_bytes_ <= kMostBytes);
  const std::size_t size = std::min(octets.size(), kMostBytes - other->arrived_bytes_);
  if (octets.empty()) return 0;
  if (size == 0) return -EAGAIN;
  other->arrived_.push_back({Bytes(octets.substr(0, size)), std::exchange(to_send_, {})});
  other->arrived_bytes_ += size;
  other->changed();
  return static_cast<posix::Outcome>(size);
}

void LocalSocket::shut_down_writing() {
  is_shut_ = true;
  const auto other = other_.lock();
  if (!other) return;
  other->has_ended_ = true;
  other->changed();
}

std::uint32_t LocalSocket::ready() const {
  if (is_listening_) return waiting_.empty() ? 0 : posix::kReadable;
  if (!is_connected_) return posix::kWritable | posix::kHungUp;
  const auto other = other_.lock();
  std::uint32_t events = 0;
  if (!arrived_.empty() || has_ended_) events |= posix::kReadable;
  if (has_ended_) events |= posix::kPeerHungUp;
  if (!other) events |= posix::kHungUp;
  if (!other || other->arrived_bytes_ < kMostBytes) events |= posix::kWritable;
  return events;
}

void LocalSocket::fill(struct stat& about) const {
  about.st_mode = S_IFSOCK | 0777;
}

}  // namespace keelson::packaged

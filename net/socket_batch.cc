// Tested by tests/net/socket_batch_test.cc and tests/conformance/network_properties.cc.
#include "net/socket_batch.h"

#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "core/base/check.h"
#include "net/liburing.h"

namespace keelson {

namespace {

// With MSG_DONTWAIT io_uring fails with EAGAIN, and does not wait for the socket.
constexpr int kReceiveFlags = MSG_DONTWAIT;
constexpr int kSendFlags = MSG_DONTWAIT | MSG_NOSIGNAL;

}  // namespace

std::unique_ptr<SocketBatch> SocketBatch::open() {
  auto ring = open_ring(kCallsAtOnce);
  if (!ring || !supports(*ring, IORING_OP_SEND) || !supports(*ring, IORING_OP_RECV)) return nullptr;
  return std::unique_ptr<SocketBatch>(new SocketBatch(*std::move(ring)));
}

SocketBatch::SocketBatch(Ring ring)
    : ring_(std::move(ring)), buffers_(kCallsAtOnce * kReceiveBytes) {}

void SocketBatch::cancel_send(const Caller& caller) {
  for (auto* const calls : {&queued_, &running_}) {
    for (Call& call : *calls) {
      if (call.caller == &caller && call.is_send) call.caller = nullptr;
    }
  }
}

void SocketBatch::cancel_all(const Caller& caller) {
  for (auto* const calls : {&queued_, &running_}) {
    for (Call& call : *calls) {
      if (call.caller == &caller) call.caller = nullptr;
    }
  }
}

bool SocketBatch::run() {
  CHECK(running_.empty());
  if (queued_.empty()) return false;
  running_.swap(queued_);
  for (std::size_t first = 0; first < running_.size(); first += kCallsAtOnce) {
    const std::size_t end = std::min(first + kCallsAtOnce, running_.size());
    if (end - first == 1) {
      make_alone(running_[first]);
    } else {
      make_together(first, end);
    }
    for (std::size_t i = first; i < end; ++i) report(running_[i], i - first);
  }
  running_.clear();
  return true;
}

// One call is cheaper without the ring.
void SocketBatch::make_alone(Call& call) {
  if (call.caller == nullptr) return;
  const BytesView bytes = call.is_send ? call.caller->unsent() : BytesView();
  const ssize_t count = call.is_send
                            ? ::send(call.descriptor, bytes.data(), bytes.size(), kSendFlags)
                            : recv(call.descriptor, buffer(0), kReceiveBytes, kReceiveFlags);
  call.result = count < 0 ? -errno : static_cast<int>(count);
}

void SocketBatch::make_together(std::size_t first, std::size_t end) {
  unsigned pending = 0;
  for (std::size_t i = first; i < end; ++i) {
    const Call& call = running_[i];
    if (call.caller == nullptr) continue;
    io_uring_sqe* const entry = io_uring_get_sqe(ring_.get());
    CHECK(entry != nullptr);
    if (call.is_send) {
      const BytesView bytes = call.caller->unsent();
      io_uring_prep_send(entry, call.descriptor, bytes.data(), bytes.size(), kSendFlags);
    } else {
      io_uring_prep_recv(entry, call.descriptor, buffer(i - first), kReceiveBytes, kReceiveFlags);
    }
    io_uring_sqe_set_data64(entry, i);
    ++pending;
  }
  while (pending > 0) {
    const int submitted = io_uring_submit_and_wait(ring_.get(), pending);
    CHECK(submitted >= 0 || submitted == -EINTR || submitted == -EAGAIN || submitted == -EBUSY);
    io_uring_cqe* completion = nullptr;
    for (; pending > 0 && io_uring_peek_cqe(ring_.get(), &completion) == 0; --pending) {
      running_[io_uring_cqe_get_data64(completion)].result = completion->res;
      io_uring_cqe_seen(ring_.get(), completion);
    }
  }
}

void SocketBatch::report(const Call& call, std::size_t slot) {
  if (call.caller == nullptr) return;
  const auto count = static_cast<std::size_t>(std::max(call.result, 0));
  const int error = std::max(-call.result, 0);
  if (call.is_send) {
    call.caller->on_sent(count, error);
  } else {
    call.caller->on_received({buffer(slot), count}, error);
  }
}

}  // namespace keelson

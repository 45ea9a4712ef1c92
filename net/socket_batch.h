// SocketBatch makes the small sends and receives of many sockets with one system call (io_uring).
//
// A system call costs most on processors that guard against speculation: each one also clears the
// branch predictor, so the code after it runs slowly. No call of a batch blocks or outlives run(),
// so the kernel never holds a buffer, and epoll still says when a socket is ready.
#pragma once

#include <cstddef>
#include <memory>
#include <vector>

#include "core/base/bytes.h"
#include "net/ring.h"

namespace keelson {

class SocketBatch {
 public:
  // A receive takes at most this many bytes. Larger transfers gain little from a batch.
  static constexpr std::size_t kReceiveBytes = 2048;
  static constexpr std::size_t kSendBytesMax = 16384;

  // A Caller owns a socket. `error` is an errno or 0, and is never EINTR.
  class Caller {
   public:
    // Returns the bytes to send. They must stay valid until on_sent().
    virtual BytesView unsent() = 0;
    virtual void on_sent(std::size_t count, int error) = 0;
    // No bytes and no error mean the end of the stream. The bytes are valid during the call.
    virtual void on_received(BytesView bytes, int error) = 0;

   protected:
    ~Caller() = default;
  };

  // Returns null if the kernel does not permit io_uring or cannot use it for sockets.
  static std::unique_ptr<SocketBatch> open();

  // Both queue a call for the next run(). REQUIRES: the caller has no such call queued.
  void send(int descriptor, Caller& caller) { queued_.push_back({&caller, descriptor, true}); }
  void receive(int descriptor, Caller& caller) { queued_.push_back({&caller, descriptor, false}); }

  // Both drop calls whose result was not reported yet. A caller cancels all before it closes its
  // socket, because another socket may get the same descriptor.
  void cancel_send(const Caller& caller);
  void cancel_all(const Caller& caller);

  // Makes the queued calls in order and reports their results. Calls that are queued meanwhile wait
  // for the next run(). Returns false if none was queued.
  bool run();

 private:
  static constexpr unsigned kCallsAtOnce = 64;

  struct Call {
    Caller* caller;  // Is null if the call was cancelled.
    int descriptor;
    bool is_send;
    int result = 0;  // Is a count of bytes or a negative errno.
  };

  explicit SocketBatch(Ring ring);

  void make_alone(Call& call);
  void make_together(std::size_t first, std::size_t end);
  void report(const Call& call, std::size_t slot);
  char* buffer(std::size_t slot) { return &buffers_[slot * kReceiveBytes]; }

  const Ring ring_;
  std::vector<char> buffers_;  // Has one slot for each call that is made at once.
  std::vector<Call> queued_;
  std::vector<Call> running_;
};

}  // namespace keelson

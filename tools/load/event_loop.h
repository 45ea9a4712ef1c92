// The load generator's own epoll loop: bare, so that one core of it can drive servers to their
// limit.
#pragma once

#include <cstdint>
#include <memory>

#include "net/socket_batch.h"

namespace keelson::load {

// Nanoseconds of CLOCK_MONOTONIC.
std::int64_t now_ns();

class EventLoop {
 public:
  class Watcher {
   public:
    virtual void on_events(std::uint32_t events) = 0;

   protected:
    ~Watcher() = default;
  };

  EventLoop();
  ~EventLoop();
  EventLoop(const EventLoop&) = delete;
  EventLoop& operator=(const EventLoop&) = delete;

  // Edge-triggered, for everything. The caller closes the descriptor to end it, which it may not do
  // while another watcher's event is handled.
  void watch(int descriptor, Watcher& watcher);

  // Waits until `until` at most and calls whom it concerns.
  void turn(std::int64_t until);

  // Returns null if the kernel does not permit io_uring. turn() runs the batch.
  SocketBatch* batch() { return batch_.get(); }

 private:
  bool run_batch();

  const int epoll_;
  const std::unique_ptr<SocketBatch> batch_ = SocketBatch::open();
};

}  // namespace keelson::load

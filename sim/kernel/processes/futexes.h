// Futexes: where threads of packaged programs wait for a word of their memory to change.
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <utility>

#include "core/runtime/clock.h"
#include "sim/kernel/processes/thread.h"

namespace keelson::packaged {

class Futexes {
 public:
  // A word of memory: of one process, or (0) of all that share it. Those have it at one address, as
  // a shared mapping is made before its process forks.
  using Key = std::pair<int, std::uint64_t>;
  static constexpr std::uint32_t kAllBits = ~0U;

  // Waits until somebody wakes the thread, if the word has this value now. Returns 0, -EAGAIN if it
  // has another one, -ETIMEDOUT, or kInterrupted.
  Outcome wait(Thread& thread, Key key, std::uint32_t value, std::uint32_t bits, Deadline deadline);
  // Wakes up to `most` waiters that have one of the bits, longest waiter first. Returns how many.
  Outcome wake(Key key, std::uint64_t most, std::uint32_t bits = kAllBits);
  // The same, and has up to `most_moved` others wait for `to` instead. Returns how many of both.
  Outcome requeue(Key key, std::uint64_t most, std::uint64_t most_moved, Key to);

  // The thread ends: wakes those who join it, and those who wait for mutexes that it holds.
  void on_end(Thread& thread);
  // The second half of that.
  void leave_mutexes(Thread& thread);

 private:
  struct Waiter {
    Thread& thread;
    std::uint32_t bits;
    Key key;
    bool is_woken = false;
  };
  // The thread ends and may hold the mutex of this word, or be about to take or leave it.
  void leave_mutex(Thread& thread, std::uint64_t word, bool is_pending);
  // Takes a waiter off its list, however its wait ends.
  class Place;

  std::map<Key, std::list<Waiter*>> waiters_;
};

}  // namespace keelson::packaged

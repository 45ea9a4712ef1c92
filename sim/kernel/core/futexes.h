// Futexes: where threads of packaged programs wait for a word of their memory to change.
#pragma once

#include <array>
#include <cstdint>
#include <list>
#include <map>
#include <optional>

#include "core/runtime/clock.h"
#include "sim/kernel/core/thread.h"

namespace keelson::packaged {

class Futexes {
 public:
  // Identifies a word of memory: by its file and offset if it is shared, else by its process and
  // address. Two processes may have mapped one word at different addresses.
  using Key = std::array<std::uint64_t, 3>;
  static Key key_of(const Thread& thread, std::uint64_t address, bool is_private);
  static constexpr std::uint32_t kAllBits = ~0U;

  // Waits until somebody wakes the thread, if the word has this value now. Returns 0, -EAGAIN if it
  // has another one, -ETIMEDOUT, or kInterrupted.
  Outcome wait(Thread& thread, std::uint64_t address, Key key, std::uint32_t value,
               std::uint32_t bits, Deadline deadline);
  // Wakes up to `most` waiters that have one of the bits, longest waiter first. Returns how many.
  Outcome wake(Key key, std::uint64_t most, std::uint32_t bits = kAllBits);
  // The same, and has up to `most_moved` others wait for `to` instead. Returns how many of both.
  Outcome requeue(Key key, std::uint64_t most, std::uint64_t most_moved, Key to);
  // True while a waiter has been woken and has not run yet.
  bool is_waking(Key key) const;

  // --- locks: the futexes that Linux uses for priority inheritance ---
  //
  // The word holds the id of its owner, and an unlock hands it to the waiter with the highest
  // priority. The calls that wait return kInterrupted if they have to be made again.

  struct Word {
    std::uint64_t address;
    Key key;
  };
  // Without `waits`, returns -EAGAIN if another thread owns the lock.
  Outcome lock(Thread& thread, Word word, bool waits, Deadline deadline);
  Outcome unlock(Thread& thread, Word word);
  // Waits like wait(), until requeue_to_lock() and then an unlock have given it the lock.
  Outcome wait_for_requeue(Thread& thread, Word word, std::uint32_t value, Word lock,
                           Deadline deadline);
  // Lets one waiter and up to `more` others take the lock or wait for it. Returns how many.
  Outcome requeue_to_lock(Key key, std::uint64_t more, Key lock);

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
    std::optional<Word> lock = {};  // The lock that it waits for, or will after a requeue.
    int owner = 0;                  // That lock's owner, once it waits for the lock itself.
  };
  // Suspends while the waiter is on its list.
  Outcome sleep(Waiter& waiter, Deadline deadline);
  void leave_robust_mutexes(Thread& thread);
  // Returns 0 if the thread has got the lock, its owner's id if the thread has to wait, or an
  // error.
  Outcome take_or_mark(const Thread& thread, Word word) const;
  bool would_deadlock(int waiting, int owner) const;
  // Returns null if no thread waits for this lock.
  Waiter* next_owner(Key key) const;
  // `flags` is 0 or FUTEX_OWNER_DIED.
  void hand_over(Waiter& next, std::uint32_t flags);
  void leave_locks(const Thread& thread);
  // The thread ends and may hold the mutex of this word, or be about to take or leave it.
  void leave_mutex(Thread& thread, std::uint64_t word, bool is_pending);
  // Takes a waiter off its list, however its wait ends.
  class Place;

  std::map<Key, std::list<Waiter*>> waiters_;
};

}  // namespace keelson::packaged

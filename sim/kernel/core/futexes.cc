// Tested by tests/sim/kernel/program_test.cc and tests/sim/kernel/both/futex_checks.py.
#include "sim/kernel/core/futexes.h"

#include <linux/futex.h>

#include <algorithm>
#include <cerrno>

#include "core/base/check.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/tracing/memory.h"

namespace keelson::packaged {

class Futexes::Place {
 public:
  Place(Futexes& futexes, Waiter& waiter) : futexes_(futexes), waiter_(waiter) {
    futexes_.waiters_[waiter.key].push_back(&waiter);
  }
  ~Place() {
    const auto found = futexes_.waiters_.find(waiter_.key);
    if (found == futexes_.waiters_.end()) return;
    CHECK(!found->second.empty());
    found->second.remove(&waiter_);
    if (found->second.empty()) futexes_.waiters_.erase(found);
  }
  Place(const Place&) = delete;
  Place& operator=(const Place&) = delete;

 private:
  Futexes& futexes_;
  Waiter& waiter_;
};

Futexes::Key Futexes::key_of(const Thread& thread, std::uint64_t address, bool is_private) {
  const auto place =
      is_private ? std::nullopt : thread.kernel.upper.mapped_at(thread.process, address);
  if (place && place->is_shared) return {place->file.first, place->file.second, place->offset};
  return {UINT64_MAX, static_cast<std::uint64_t>(thread.process.id), address};
}

Outcome Futexes::wait(Thread& thread, std::uint64_t address, Key key, std::uint32_t value,
                      std::uint32_t bits, Deadline deadline) {
  const auto present = read_value<std::uint32_t>(thread.tracee(), address);
  if (!present) return -EFAULT;
  if (*present != value) return -EAGAIN;
  Waiter waiter{.thread = thread, .bits = bits, .key = key};
  const Outcome outcome = sleep(waiter, deadline);
  return outcome == kInterrupted && !deadline.is_never() ? kEndsWait : outcome;
}

Outcome Futexes::sleep(Waiter& waiter, Deadline deadline) {
  const Place place(*this, waiter);
  while (!waiter.is_woken) {
    const Thread::Wakeup wakeup = waiter.thread.sleep(deadline);
    if (waiter.is_woken) break;
    if (wakeup == Thread::Wakeup::late) return -ETIMEDOUT;
    if (wakeup == Thread::Wakeup::signal) return kInterrupted;
  }
  return 0;
}

Outcome Futexes::wake(Key key, std::uint64_t most, std::uint32_t bits) {
  const auto found = waiters_.find(key);
  if (found == waiters_.end()) return 0;
  Outcome count = 0;
  for (Waiter* const waiter : found->second) {
    if (static_cast<std::uint64_t>(count) >= most) break;
    if (waiter->is_woken || waiter->lock || (waiter->bits & bits) == 0) continue;
    CHECK(waiter->key == key);
    waiter->is_woken = true;
    waiter->thread.wake();
    ++count;
  }
  return count;
}

bool Futexes::is_waking(Key key) const {
  const auto found = waiters_.find(key);
  return found != waiters_.end() && std::ranges::any_of(found->second, &Waiter::is_woken);
}

Outcome Futexes::requeue(Key key, std::uint64_t most, std::uint64_t most_moved, Key to) {
  const Outcome woken = wake(key, most);
  const auto found = waiters_.find(key);
  if (found == waiters_.end() || key == to) return woken;
  Outcome moved = 0;
  for (auto next = found->second.begin();
       next != found->second.end() && static_cast<std::uint64_t>(moved) < most_moved;) {
    Waiter* const waiter = *next;
    if (waiter->is_woken || waiter->lock) {
      ++next;
      continue;
    }
    CHECK(waiter->key == key);
    next = found->second.erase(next);
    waiter->key = to;
    waiters_[to].push_back(waiter);
    ++moved;
  }
  return woken + moved;
}

void Futexes::on_end(Thread& thread) {
  leave_mutexes(thread);
  if (thread.clear_at_end == 0) return;
  write_value(thread.tracee(), thread.clear_at_end, std::uint32_t{0});
  wake(key_of(thread, thread.clear_at_end, false), 1);
}

void Futexes::leave_mutexes(Thread& thread) {
  leave_robust_mutexes(thread);
  leave_locks(thread);
}

// The program keeps a list of the mutexes that a thread holds. While it locks or unlocks one, that
// one is `list_op_pending` and may be on the list or not.
void Futexes::leave_robust_mutexes(Thread& thread) {
  constexpr int kMost = 2048;  // As many as the real kernel follows.
  if (thread.robust_list == 0) return;
  const auto head = read_value<robust_list_head>(thread.tracee(), thread.robust_list);
  if (!head) return;
  // The lowest bit marks mutexes that inherit priorities. leave_locks() serves their waiters.
  const auto entry_at = [](const robust_list* entry) {
    return reinterpret_cast<std::uint64_t>(entry) & ~std::uint64_t{1};
  };
  const auto offset = static_cast<std::uint64_t>((*head).futex_offset);
  const std::uint64_t pending = entry_at((*head).list_op_pending);
  std::uint64_t entry = entry_at((*head).list.next);
  for (int count = 0; count < kMost && entry != thread.robust_list; ++count) {
    // Read before a waiter that is woken could take the mutex off this list.
    const auto next = read_value<robust_list>(thread.tracee(), entry);
    if (entry != pending) leave_mutex(thread, entry + offset, false);
    if (!next) break;
    entry = entry_at((*next).next);
  }
  if (pending != 0) leave_mutex(thread, pending + offset, true);
}

void Futexes::leave_mutex(Thread& thread, std::uint64_t word, bool is_pending) {
  const auto value = read_value<std::uint32_t>(thread.tracee(), word);
  if (!value) return;
  const bool is_owner = (*value & FUTEX_TID_MASK) == static_cast<std::uint32_t>(thread.id);
  // It was unlocked already, and a waiter not yet woken.
  const bool owes_wakeup = is_pending && *value == 0;
  if (!is_owner && !owes_wakeup) return;
  if (is_owner) {
    write_value(thread.tracee(), word, (*value & FUTEX_WAITERS) | FUTEX_OWNER_DIED);
  }
  wake(key_of(thread, word, false), 1);
}

// The futexes that are locks.

Outcome Futexes::take_or_mark(const Thread& thread, Word word) const {
  const auto value = read_value<std::uint32_t>(thread.tracee(), word.address);
  if (!value) return -EFAULT;
  const auto owner = static_cast<int>(*value & FUTEX_TID_MASK);
  if (owner == thread.id) return -EDEADLK;
  const Waiter* const waiter = next_owner(word.key);
  if (waiter != nullptr && waiter->owner != owner) return -EINVAL;  // The program has changed it.
  if (owner == 0) {
    const std::uint32_t taken = (*value & FUTEX_OWNER_DIED) | static_cast<std::uint32_t>(thread.id);
    return write_value(thread.tracee(), word.address, taken);
  }
  // The mark makes the owner unlock by a system call.
  if (write_value(thread.tracee(), word.address, *value | FUTEX_WAITERS) < 0) return -EFAULT;
  const Thread* const holder = thread.kernel.find_thread(owner);
  return holder == nullptr || holder->is_over ? -ESRCH : owner;
}

bool Futexes::would_deadlock(int waiting, int owner) const {
  CHECK(waiting > 0 && owner > 0);
  std::map<int, int> waits_for;
  for (const auto& [key, list] : waiters_) {
    for (const Waiter* const each : list) {
      if (each->owner != 0 && !each->is_woken) waits_for[each->thread.id] = each->owner;
    }
  }
  while (owner != waiting && waits_for.contains(owner)) owner = waits_for.extract(owner).mapped();
  return owner == waiting;
}

Futexes::Waiter* Futexes::next_owner(Key key) const {
  const auto found = waiters_.find(key);
  if (found == waiters_.end()) return nullptr;
  Waiter* best = nullptr;
  for (Waiter* const each : found->second) {
    if (each->owner == 0 || each->is_woken) continue;
    if (best == nullptr || each->thread.scheduling.priority > best->thread.scheduling.priority) {
      best = each;
    }
  }
  return best;
}

void Futexes::hand_over(Waiter& next, std::uint32_t flags) {
  CHECK(next.lock.has_value() && !next.is_woken);
  CHECK(next.key == next.lock->key);
  CHECK((flags & FUTEX_TID_MASK) == 0);
  const auto id = static_cast<std::uint32_t>(next.thread.id);
  (void)write_value(next.thread.tracee(), next.lock->address, id | flags | FUTEX_WAITERS);
  for (Waiter* const each : waiters_.at(next.key)) {
    if (each->owner != 0) each->owner = next.thread.id;
  }
  next.is_woken = true;
  next.thread.wake();
}

Outcome Futexes::lock(Thread& thread, Word word, bool waits, Deadline deadline) {
  const auto owner = static_cast<int>(take_or_mark(thread, word));
  if (owner <= 0) return owner;
  CHECK(owner != thread.id);
  if (!waits) return -EAGAIN;
  if (would_deadlock(thread.id, owner)) return -EDEADLK;
  Waiter waiter{.thread = thread, .bits = kAllBits, .key = word.key, .lock = word, .owner = owner};
  return sleep(waiter, deadline);
}

Outcome Futexes::unlock(Thread& thread, Word word) {
  const auto value = read_value<std::uint32_t>(thread.tracee(), word.address);
  if (!value) return -EFAULT;
  if (static_cast<int>(*value & FUTEX_TID_MASK) != thread.id) return -EPERM;
  Waiter* const next = next_owner(word.key);
  if (next == nullptr) return write_value(thread.tracee(), word.address, std::uint32_t{0});
  if (next->owner != thread.id) return -EINVAL;
  hand_over(*next, 0);
  return 0;
}

void Futexes::leave_locks(const Thread& thread) {
  for (const auto& [key, list] : waiters_) {
    Waiter* const next = next_owner(key);
    if (next != nullptr && next->owner == thread.id) hand_over(*next, FUTEX_OWNER_DIED);
  }
}

Outcome Futexes::wait_for_requeue(Thread& thread, Word word, std::uint32_t value, Word lock,
                                  Deadline deadline) {
  if (word.key == lock.key) return -EINVAL;
  const auto present = read_value<std::uint32_t>(thread.tracee(), word.address);
  if (!present) return -EFAULT;
  if (*present != value) return -EAGAIN;
  Waiter waiter{.thread = thread, .bits = kAllBits, .key = word.key, .lock = lock};
  const Outcome outcome = sleep(waiter, deadline);
  // After the requeue, the call cannot begin again: the first word has changed.
  return outcome == kInterrupted && waiter.owner != 0 ? -EAGAIN : outcome;
}

Outcome Futexes::requeue_to_lock(Key key, std::uint64_t more, Key lock) {
  if (key == lock) return -EINVAL;
  const auto found = waiters_.find(key);
  if (found == waiters_.end()) return 0;
  std::list<Waiter*> list = found->second;
  list.remove_if([](const Waiter* each) { return each->is_woken; });
  Outcome count = 0;
  for (Waiter* const waiter : list) {
    if (static_cast<std::uint64_t>(count) > more) break;
    if (!waiter->lock || waiter->lock->key != lock) return -EINVAL;
    CHECK(waiter->key == key);
    const auto owner = static_cast<int>(take_or_mark(waiter->thread, *waiter->lock));
    if (owner < 0) return owner;
    if (owner != 0 && would_deadlock(waiter->thread.id, owner)) return -EDEADLK;
    ++count;
    if (owner == 0) {
      waiter->is_woken = true;
      waiter->thread.wake();
      continue;
    }
    waiters_.at(key).remove(waiter);
    if (waiters_.at(key).empty()) waiters_.erase(key);
    waiter->key = lock;
    waiter->owner = owner;
    waiters_[lock].push_back(waiter);
  }
  return count;
}

}  // namespace keelson::packaged

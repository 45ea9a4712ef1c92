// Tested by tests/sim/posix/program_test.cc.
#include "sim/posix/futex.h"

#include <fmt/format.h>
#include <linux/futex.h>

#include <cerrno>

#include "sim/posix/clocks.h"
#include "sim/posix/process.h"

namespace keelson::posix {

namespace {

Deadline futex_deadline(Process& process, int operation, const timespec* time) {
  if (time == nullptr) return Deadline::never();
  if ((operation & FUTEX_CMD_MASK) == FUTEX_WAIT) {
    return Deadline::in(process.env.clock, span_of(*time));
  }
  const bool is_date = (operation & FUTEX_CLOCK_REALTIME) != 0;
  return deadline_by(process, is_date ? CLOCK_REALTIME : CLOCK_MONOTONIC, *time);
}

Outcome wait_at_futex(Process& process, const std::uint32_t* word, std::uint32_t expected,
                      Deadline deadline) {
  process.pass_time();  // A loop of waits that end at once must let other threads run.
  if (*word != expected) return -EAGAIN;
  const std::shared_ptr<Meeting> futex = process.threads.hold(word);
  const bool is_woken = futex->waiters.wait(deadline);
  process.threads.forget_meeting(word);
  return is_woken ? 0 : -ETIMEDOUT;
}

Outcome wake_at_futex(Process& process, const std::uint32_t* word, std::uint32_t most) {
  if (!process.threads.knows_meeting(word)) return 0;
  WaitQueue& waiters = process.threads.meeting(word).waiters;
  std::uint32_t woken = 0;
  for (; woken < most && waiters.has_waiters(); ++woken) waiters.notify_one();
  return woken;
}

}  // namespace

Outcome call_futex(Process& process, const std::uint32_t* word, int operation, std::uint32_t value,
                   const timespec* time, std::uint32_t bits) {
  const int command = operation & FUTEX_CMD_MASK;
  const bool has_bits = command == FUTEX_WAIT_BITSET || command == FUTEX_WAKE_BITSET;
  if (has_bits && bits != FUTEX_BITSET_MATCH_ANY) {
    process.end(127, "futex() with a partial bitset is not supported");
  }
  if (command == FUTEX_WAIT || command == FUTEX_WAIT_BITSET) {
    return wait_at_futex(process, word, value, futex_deadline(process, operation, time));
  }
  if (command == FUTEX_WAKE || command == FUTEX_WAKE_BITSET) {
    return wake_at_futex(process, word, value);
  }
  process.end(127, fmt::format("futex() with the operation {} is not supported", command));
}

}  // namespace keelson::posix

// Tested by tests/sim/kernel/program_test.cc and both/futex_checks.py.
#include <linux/futex.h>
#include <sys/syscall.h>

#include "sim/kernel/core/clocks.h"
#include "sim/kernel/core/futexes.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/processes/call_lists.h"
#include "sim/kernel/tracing/call_listener.h"
#include "sim/kernel/tracing/memory.h"

namespace keelson::packaged {

namespace {

// FUTEX_WAIT has a relative timeout, and FUTEX_LOCK_PI always goes by the wall clock.
Outcome read_deadline(const Thread& thread, const Arguments& call, Deadline& deadline) {
  if (call[3] == 0) return 0;
  const auto time = read_value<timespec>(thread.tracee(), call[3]);
  if (!time) return -EFAULT;
  if (!is_valid(*time)) return -EINVAL;
  const int operation = call.as_int(1) & FUTEX_CMD_MASK;
  const bool is_wall = (call.as_int(1) & FUTEX_CLOCK_REALTIME) != 0 || operation == FUTEX_LOCK_PI;
  const Clocks& clocks = thread.kernel.clocks;
  deadline = operation == FUTEX_WAIT
                 ? clocks.in(span_of(*time))
                 : clocks.when(is_wall ? CLOCK_REALTIME : CLOCK_MONOTONIC, span_of(*time));
  return 0;
}

Outcome wait_at_futex(Thread& thread, const Arguments& call, Futexes::Key key) {
  const int operation = call.as_int(1) & FUTEX_CMD_MASK;
  Deadline deadline = Deadline::never();
  if (const Outcome bad = read_deadline(thread, call, deadline); bad < 0) return bad;
  const std::uint32_t bits =
      operation == FUTEX_WAIT ? Futexes::kAllBits : static_cast<std::uint32_t>(call[5]);
  if (bits == 0) return -EINVAL;
  return thread.kernel.futexes().wait(thread, call[0], key, static_cast<std::uint32_t>(call[2]),
                                      bits, deadline);
}

// The thread handles its signal and makes the call again, with or without SA_RESTART. The C library
// would take EINTR for the lock.
Outcome restart_after_signal(Thread& thread) {
  thread.tracee().answer(SYS_futex);
  user_regs_struct registers = thread.tracee().registers();
  registers.rip -= kCallInstructionBytes;
  thread.tracee().set_registers(registers);
  return kIsAnswered;
}

Outcome wait_for_lock(Thread& thread, const Arguments& call, Futexes::Key key, Futexes::Key other) {
  Futexes& futexes = thread.kernel.futexes();
  Deadline deadline = Deadline::never();
  if (const Outcome bad = read_deadline(thread, call, deadline); bad < 0) return bad;
  const Outcome outcome =
      (call.as_int(1) & FUTEX_CMD_MASK) == FUTEX_WAIT_REQUEUE_PI
          ? futexes.wait_for_requeue(thread, {call[0], key}, static_cast<std::uint32_t>(call[2]),
                                     {call[4], other}, deadline)
          : futexes.lock(thread, {call[0], key}, true, deadline);
  return outcome == kInterrupted ? restart_after_signal(thread) : outcome;
}

Outcome compare_and_requeue(Thread& thread, const Arguments& call, Futexes::Key key,
                            Futexes::Key other) {
  const bool is_to_lock = (call.as_int(1) & FUTEX_CMD_MASK) == FUTEX_CMP_REQUEUE_PI;
  if (is_to_lock && (call.as_int(2) != 1 || call.as_int(3) < 0)) return -EINVAL;
  const auto present = read_value<std::uint32_t>(thread.tracee(), call[0]);
  if (!present) return -EFAULT;
  if (*present != static_cast<std::uint32_t>(call[5])) return -EAGAIN;
  Futexes& futexes = thread.kernel.futexes();
  return is_to_lock ? futexes.requeue_to_lock(key, static_cast<std::uint32_t>(call[3]), other)
                    : futexes.requeue(key, call[2] & 0x7fffffff, call[3], other);
}

// FUTEX_WAKE_OP changes the second word, and wakes its waiters if it had a certain value.
Outcome change_and_wake(Thread& thread, const Arguments& call, Futexes::Key key,
                        Futexes::Key other) {
  const auto before = read_value<std::uint32_t>(thread.tracee(), call[4]);
  if (!before) return -EFAULT;
  const auto code = static_cast<std::uint32_t>(call[5]);
  std::uint32_t operand = code >> 12 & 0xfff;
  const std::uint32_t compared = code & 0xfff;
  if ((code >> 28 & FUTEX_OP_OPARG_SHIFT) != 0) operand = 1U << (operand & 31);
  // The order is that of FUTEX_OP_SET to FUTEX_OP_XOR.
  const std::uint32_t results[] = {operand, *before + operand, *before | operand,
                                   *before & ~operand, *before ^ operand};
  const std::uint32_t operation = code >> 28 & 7;
  if (operation > FUTEX_OP_XOR) return -ENOSYS;
  if (write_value(thread.tracee(), call[4], results[operation]) < 0) return -EFAULT;
  const auto left = static_cast<std::int32_t>(*before);
  const auto right = static_cast<std::int32_t>(compared);
  // The order is that of FUTEX_OP_CMP_EQ to FUTEX_OP_CMP_GE.
  const bool holds[] = {left == right, left != right,  (left < right),
                        left <= right, (left > right), left >= right};
  const std::uint32_t comparison = code >> 24 & 0xf;
  if (comparison > FUTEX_OP_CMP_GE) return -ENOSYS;
  Futexes& futexes = thread.kernel.futexes();
  const Outcome woken = futexes.wake(key, call[2]);
  return holds[comparison] ? woken + futexes.wake(other, call[3]) : woken;
}

// A thread that is woken runs at once, as it would on another processor. Otherwise a thread that
// unlocks and locks a mutex in a loop would keep it for ever.
Outcome give_way(Thread& thread, Futexes::Key key, Outcome woken) {
  while (thread.kernel.futexes().is_waking(key)) thread.kernel.env.scheduler.yield();
  return woken;
}

Outcome call_futex(Thread& thread, const Arguments& call) {
  Futexes& futexes = thread.kernel.futexes();
  if (call[0] % sizeof(std::uint32_t) != 0) return -EINVAL;
  const bool is_private = (call.as_int(1) & FUTEX_PRIVATE_FLAG) != 0;
  const Futexes::Key key = Futexes::key_of(thread, call[0], is_private);
  const Futexes::Key other = Futexes::key_of(thread, call[4], is_private);
  const std::uint64_t most = call[2] & 0x7fffffff;
  switch (call.as_int(1) & FUTEX_CMD_MASK) {
    case FUTEX_WAIT:
    case FUTEX_WAIT_BITSET:
      return wait_at_futex(thread, call, key);
    case FUTEX_WAKE:
      return give_way(thread, key, futexes.wake(key, most));
    case FUTEX_WAKE_BITSET:
      return give_way(thread, key, futexes.wake(key, most, static_cast<std::uint32_t>(call[5])));
    case FUTEX_CMP_REQUEUE:
    case FUTEX_CMP_REQUEUE_PI:
      return compare_and_requeue(thread, call, key, other);
    case FUTEX_REQUEUE:
      return futexes.requeue(key, most, call[3], other);
    case FUTEX_WAKE_OP:
      return change_and_wake(thread, call, key, other);
    case FUTEX_LOCK_PI:
    case FUTEX_LOCK_PI2:
    case FUTEX_WAIT_REQUEUE_PI:
      return wait_for_lock(thread, call, key, other);
    case FUTEX_TRYLOCK_PI:
      return futexes.lock(thread, {call[0], key}, false, Deadline::never());
    case FUTEX_UNLOCK_PI:
      return give_way(thread, key, futexes.unlock(thread, {call[0], key}));
    default:
      return -ENOSYS;
  }
}

}  // namespace

Calls futex_calls() {
  static constexpr NumberedCall kCalls[] = {{SYS_futex, call_futex}};
  return kCalls;
}

}  // namespace keelson::packaged

// Tested by tests/sim/kernel/program_test.cc.
#include <linux/futex.h>
#include <linux/sched.h>
#include <sched.h>
#include <sys/syscall.h>

#include <csignal>

#include "core/base/check.h"
#include "sim/kernel/calls/calls.h"
#include "sim/kernel/kernel.h"
#include "sim/kernel/calls/memory.h"
#include "sim/posix/clocks.h"

namespace keelson::packaged {

namespace {

// --- futexes ---

Outcome wait_at_futex(Thread& thread, const Arguments& call, Futexes::Key key) {
  const int operation = call.as_int(1) & FUTEX_CMD_MASK;
  const Clocks& clocks = thread.process.kernel.clocks;
  Deadline deadline = Deadline::never();
  if (call[3] != 0) {
    const auto time = read_value<timespec>(thread.tracee(), call[3]);
    if (!time) return -EFAULT;
    const bool is_wall = (call.as_int(1) & FUTEX_CLOCK_REALTIME) != 0;
    const Duration span = posix::span_of(*time);
    deadline = operation == FUTEX_WAIT
                   ? clocks.in(span)
                   : clocks.when(is_wall ? CLOCK_REALTIME : CLOCK_MONOTONIC, span);
  }
  const std::uint32_t bits =
      operation == FUTEX_WAIT ? Futexes::kAllBits : static_cast<std::uint32_t>(call[5]);
  return thread.process.kernel.futexes.wait(thread, key, static_cast<std::uint32_t>(call[2]), bits,
                                            deadline);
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
  std::uint32_t after = 0;
  switch (code >> 28 & 7) {
    case FUTEX_OP_SET:
      after = operand;
      break;
    case FUTEX_OP_ADD:
      after = *before + operand;
      break;
    case FUTEX_OP_OR:
      after = *before | operand;
      break;
    case FUTEX_OP_ANDN:
      after = *before & ~operand;
      break;
    case FUTEX_OP_XOR:
      after = *before ^ operand;
      break;
    default:
      return -ENOSYS;
  }
  if (write_value(thread.tracee(), call[4], after) < 0) return -EFAULT;
  const auto left = static_cast<std::int32_t>(*before);
  const auto right = static_cast<std::int32_t>(compared);
  bool wakes_other = false;
  switch (code >> 24 & 0xf) {
    case FUTEX_OP_CMP_EQ:
      wakes_other = left == right;
      break;
    case FUTEX_OP_CMP_NE:
      wakes_other = left != right;
      break;
    case FUTEX_OP_CMP_LT:
      wakes_other = left < right;
      break;
    case FUTEX_OP_CMP_LE:
      wakes_other = left <= right;
      break;
    case FUTEX_OP_CMP_GT:
      wakes_other = left > right;
      break;
    case FUTEX_OP_CMP_GE:
      wakes_other = left >= right;
      break;
    default:
      return -ENOSYS;
  }
  Futexes& futexes = thread.process.kernel.futexes;
  const Outcome woken = futexes.wake(key, call[2]);
  return wakes_other ? woken + futexes.wake(other, call[3]) : woken;
}

Outcome call_futex(Thread& thread, const Arguments& call) {
  Futexes& futexes = thread.process.kernel.futexes;
  const int space = (call.as_int(1) & FUTEX_PRIVATE_FLAG) != 0 ? thread.process.id : 0;
  const Futexes::Key key = {space, call[0]};
  const Futexes::Key other = {space, call[4]};
  const std::uint64_t most = call[2] & 0x7fffffff;
  switch (call.as_int(1) & FUTEX_CMD_MASK) {
    case FUTEX_WAIT:
    case FUTEX_WAIT_BITSET:
      return wait_at_futex(thread, call, key);
    case FUTEX_WAKE:
      return futexes.wake(key, most);
    case FUTEX_WAKE_BITSET:
      return futexes.wake(key, most, static_cast<std::uint32_t>(call[5]));
    case FUTEX_CMP_REQUEUE: {
      const auto present = read_value<std::uint32_t>(thread.tracee(), call[0]);
      if (!present) return -EFAULT;
      if (*present != static_cast<std::uint32_t>(call[5])) return -EAGAIN;
      return futexes.requeue(key, most, call[3], other);
    }
    case FUTEX_REQUEUE:
      return futexes.requeue(key, most, call[3], other);
    case FUTEX_WAKE_OP:
      return change_and_wake(thread, call, key, other);
    default:
      return -ENOSYS;  // Those that inherit priorities.
  }
}

// --- what a thread is ---

Outcome call_set_tid_address(Thread& thread, const Arguments& call) {
  thread.clear_at_end = call[0];
  return thread.id;
}

Outcome call_set_robust_list(Thread& thread, const Arguments& call) {
  thread.robust_list = call[0];
  return 0;
}

Outcome call_gettid(Thread& thread, const Arguments&) {
  return thread.id;
}

Outcome call_exit(Thread& thread, const Arguments& call) {
  thread.is_over = true;
  thread.exit_status = call.as_int(0) & 0xff;
  return kLetGo;
}

// What clone() and clone3() have in common.
struct Clone {
  std::uint64_t flags;
  std::uint64_t parent_id_at;  // Where the new thread's id goes in the caller's memory,
  std::uint64_t child_id_at;   // and in its own.
};

// Makes the real kernel execute `real`, which does what `orders` say.
Outcome create(Thread& thread, const Arguments& real, const Clone& orders) {
  Process& process = thread.process;
  pid_t created = 0;
  const long result = thread.tracee().execute_clone(real.number, real.values, created);
  if (result < 0) return result;
  CHECK(created > 0);
  auto tracee = std::make_unique<Tracee>(created);
  const bool is_thread = (orders.flags & CLONE_THREAD) != 0;
  Process& owner = is_thread ? process : process.kernel.add_process(&process);
  const int id = is_thread ? process.kernel.next_id() : owner.id;
  if (!is_thread) owner.inherit(process, (orders.flags & CLONE_VFORK) != 0);
  // The real kernel has written its own ids there.
  if ((orders.flags & CLONE_PARENT_SETTID) != 0) {
    CHECK(write_value(thread.tracee(), orders.parent_id_at, id) == 0);
  }
  if ((orders.flags & CLONE_CHILD_SETTID) != 0) {
    CHECK(write_value(*tracee, orders.child_id_at, id) == 0);
  }
  Thread& made = owner.add_thread(std::move(tracee), id);
  if ((orders.flags & CLONE_CHILD_CLEARTID) != 0) made.clear_at_end = orders.child_id_at;
  // The parent waits here, and not in the real kernel, which is not told of CLONE_VFORK.
  if ((orders.flags & CLONE_VFORK) != 0) {
    const auto is_free = [&]() -> Outcome {
      const Process* const child = process.kernel.find_process(id);
      return child != nullptr && child->borrows_memory() ? -EAGAIN : 0;
    };
    while (thread.wait(is_free, Deadline::never(), 0) == kInterrupted) {
      (void)process.kernel.wait_for_change(Deadline::never());
    }
  }
  return id;
}

Outcome call_clone(Thread& thread, const Arguments& call) {
  Arguments changed = {.number = SYS_clone, .values = call.values};
  changed.values[0] &= ~std::uint64_t{CLONE_VFORK};
  return create(thread, changed, {call[0], call[2], call[3]});
}

Outcome call_fork(Thread& thread, const Arguments& call) {
  const bool borrows = call.number == SYS_vfork;
  const std::uint64_t flags = borrows ? CLONE_VM | SIGCHLD : SIGCHLD;
  return create(thread, {.number = SYS_clone, .values = {flags}},
                {flags | (borrows ? CLONE_VFORK : 0), 0, 0});
}

Outcome call_clone3(Thread& thread, const Arguments& call) {
  const auto given = read_value<clone_args>(thread.tracee(), call[0]);
  if (!given) return -EFAULT;
  // A program without it uses clone().
  if (((*given).flags & CLONE_VFORK) != 0) return -ENOSYS;
  return create(thread, call, {(*given).flags, (*given).parent_tid, (*given).child_tid});
}

// --- scheduling: one processor, and no priorities ---

Outcome call_sched_yield(Thread& thread, const Arguments&) {
  thread.process.kernel.env.scheduler.yield();
  return 0;
}

Outcome call_sched_getaffinity(Thread& thread, const Arguments& call) {
  constexpr std::uint64_t kFirst = 1;
  if (call[1] < sizeof kFirst) return -EINVAL;
  const long written = write_value(thread.tracee(), call[2], kFirst);
  return written < 0 ? written : static_cast<Outcome>(sizeof kFirst);
}

Outcome call_getcpu(Thread& thread, const Arguments& call) {
  for (const std::size_t index : {0, 1}) {
    if (call[index] != 0 && write_value(thread.tracee(), call[index], 0) < 0) return -EFAULT;
  }
  return 0;
}

}  // namespace

std::span<const NumberedCall> calls_of_threads() {
  static constexpr NumberedCall kCalls[] = {
      {SYS_futex, call_futex},
      {SYS_set_tid_address, call_set_tid_address},
      {SYS_set_robust_list, call_set_robust_list},
      {SYS_gettid, call_gettid},
      {SYS_exit, call_exit},
      {SYS_clone, call_clone},
      {SYS_clone3, call_clone3},
      {SYS_fork, call_fork},
      {SYS_vfork, call_fork},
      {SYS_rseq, refuse},
      {SYS_membarrier, refuse},
      {SYS_sched_yield, call_sched_yield},
      {SYS_sched_getaffinity, call_sched_getaffinity},
      {SYS_sched_setaffinity, succeed},
      {SYS_sched_getscheduler, succeed},
      {SYS_sched_setscheduler, succeed},
      {SYS_sched_setparam, succeed},
      {SYS_getcpu, call_getcpu},
  };
  return kCalls;
}

}  // namespace keelson::packaged

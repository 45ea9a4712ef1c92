// Calls that begin and end threads and processes.
// Tested by tests/sim/kernel/both/process_checks.py.
#include <linux/capability.h>
#include <linux/futex.h>
#include <sched.h>
#include <sys/syscall.h>

#include <algorithm>

#include "core/base/check.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/processes/call_lists.h"
#include "sim/kernel/tracing/memory.h"

namespace keelson::packaged {

namespace {

constexpr std::uint64_t kThreadFlags =
    CLONE_VM | CLONE_FS | CLONE_FILES | CLONE_SIGHAND | CLONE_THREAD;
constexpr std::size_t kMostProcesses = 1024;
constexpr std::size_t kMostThreads = 4096;

// The arguments of clone().
struct CloneOrders {
  std::uint64_t flags = 0;
  std::uint64_t stack = 0;
  std::uint64_t parent_id_at = 0;  // The new thread's id goes here in the caller's memory,
  std::uint64_t child_id_at = 0;   // and here in its own.
  std::uint64_t thread_storage = 0;
};

// RLIMIT_NPROC counts the threads of all processes of a user, and does not hold for root.
bool has_too_many_threads(const Process& process) {
  const std::optional<std::uint32_t>& most = process.kernel.resources.max_threads;
  if (most && process.kernel.thread_count() >= *most) return true;
  const Credentials& own = process.credentials;
  if (own.user.real == 0 || own.can(CAP_SYS_RESOURCE) || own.can(CAP_SYS_ADMIN)) return false;
  std::size_t threads = 0;
  for (const auto& [id, each] : process.kernel.processes()) {
    if (each->credentials.user.real != own.user.real) continue;
    threads += std::max<std::size_t>(each->threads().size(), 1);
  }
  return threads >= process.limits[RLIMIT_NPROC].rlim_cur;
}

Outcome check_clone(Thread& thread, std::uint64_t flags) {
  constexpr std::uint64_t kNamespaces = CLONE_NEWNS | CLONE_NEWCGROUP | CLONE_NEWUTS |
                                        CLONE_NEWIPC | CLONE_NEWUSER | CLONE_NEWPID | CLONE_NEWNET;
  Kernel& kernel = thread.kernel;
  if ((flags & kNamespaces) != 0) return kernel.unsupported("namespaces", -EINVAL);
  const bool is_thread = (flags & CLONE_THREAD) != 0;
  if (is_thread ? (flags & kThreadFlags) != kThreadFlags
                : (flags & kThreadFlags & ~CLONE_VM) != 0) {
    return kernel.unsupported("clone() that shares only a part of what threads share", -EINVAL);
  }
  if (has_too_many_threads(thread.process)) return -EAGAIN;
  if (is_thread ? thread.process.threads().size() >= kMostThreads
                : kernel.processes().size() >= kMostProcesses) {
    return kernel.unsupported("more than 1,024 processes, or 4,096 threads in one", -EAGAIN);
  }
  return 0;
}

// Signals do not end this wait.
void wait_for_memory(Kernel& kernel, int child_id) {
  while (true) {
    const Process* const child = kernel.find_process(child_id);
    if (child == nullptr || !child->borrows_memory()) return;
    (void)kernel.wait_for_change(Deadline::never());
  }
}

Outcome clone_thread(Thread& thread, const CloneOrders& orders) {
  if (const Outcome checked = check_clone(thread, orders.flags); checked < 0) return checked;
  Process& process = thread.process;
  Kernel& kernel = thread.kernel;
  const bool is_thread = (orders.flags & CLONE_THREAD) != 0;
  // Every real process is a child of the simulator, so no program gets a real SIGCHLD.
  const std::uint64_t real_flags =
      (orders.flags & (kThreadFlags | CLONE_SETTLS)) | (is_thread ? 0 : CLONE_PARENT | SIGCHLD);
  pid_t created = 0;
  const long result = thread.tracee().execute_clone(
      SYS_clone, {real_flags, orders.stack, 0, 0, orders.thread_storage, 0}, created);
  if (result < 0) return result;
  CHECK(created > 0);
  auto tracee = std::make_unique<Tracee>(created, thread.tracee());
  Process& owner = is_thread ? process : kernel.add_process(process.job);
  const int id = is_thread ? kernel.next_id() : owner.id;
  if (!is_thread) owner.inherit(process, orders.flags);
  // Linux, too, ignores bad addresses here.
  if ((orders.flags & CLONE_PARENT_SETTID) != 0) {
    (void)write_value(thread.tracee(), orders.parent_id_at, id);
  }
  if ((orders.flags & CLONE_CHILD_SETTID) != 0) (void)write_value(*tracee, orders.child_id_at, id);
  if ((orders.flags & CLONE_PIDFD) != 0) {
    const auto descriptor = static_cast<int>(open_process(thread, owner.id, 0));
    (void)write_value(thread.tracee(), orders.parent_id_at, descriptor);
  }
  Thread& made = owner.add_thread(std::move(tracee), id);
  made.name = thread.name;
  made.scheduling = thread.scheduling;
  if ((orders.flags & CLONE_CHILD_CLEARTID) != 0) made.clear_at_end = orders.child_id_at;
  if ((orders.flags & CLONE_VFORK) != 0) wait_for_memory(kernel, id);
  return id;
}

Outcome call_clone(Thread& thread, const Arguments& call) {
  return clone_thread(thread, {call[0] & 0xffffffff, call[1], call[2], call[3], call[4]});
}

Outcome call_fork(Thread& thread, const Arguments&) {
  return clone_thread(thread, {.flags = SIGCHLD});
}

Outcome call_vfork(Thread& thread, const Arguments&) {
  return clone_thread(thread, {.flags = CLONE_VM | CLONE_VFORK | SIGCHLD});
}

Outcome call_exit(Thread& thread, const Arguments& call) {
  thread.is_over = true;
  thread.exit_status = call.as_int(0) & 0xff;
  return kLetGo;
}

Outcome call_exit_group(Thread& thread, const Arguments& call) {
  thread.process.end_here((call.as_int(0) & 0xff) << 8);
}

Outcome call_gettid(Thread& thread, const Arguments&) {
  return thread.id;
}

Outcome call_set_tid_address(Thread& thread, const Arguments& call) {
  thread.clear_at_end = call[0];
  return thread.id;
}

Outcome call_set_robust_list(Thread& thread, const Arguments& call) {
  if (call[1] != sizeof(robust_list_head)) return -EINVAL;
  thread.robust_list = call[0];
  return 0;
}

}  // namespace

Calls clone_calls() {
  static constexpr NumberedCall kCalls[] = {
      {SYS_clone, call_clone, Support::partial, "Threads and processes; no namespaces."},
      {SYS_clone3, fail_with<ENOSYS>, Support::refused, "Programs use clone instead."},
      {SYS_fork, call_fork},
      {SYS_vfork, call_vfork},
      {SYS_exit, call_exit},
      {SYS_exit_group, call_exit_group},
      {SYS_gettid, call_gettid},
      {SYS_set_tid_address, call_set_tid_address},
      {SYS_set_robust_list, call_set_robust_list},
      {SYS_rseq, fail_with<ENOSYS>, Support::refused, "It would show the real processor."},
  };
  return kCalls;
}

}  // namespace keelson::packaged

// Calls that wait for processes, and say how much processor time they took.
// Tested by tests/sim/kernel/both/process_checks.py.
#include <fcntl.h>
#include <sys/epoll.h>
#include <sys/syscall.h>
#include <sys/times.h>
#include <sys/wait.h>

#include <algorithm>

#include "core/base/check.h"
#include "sim/kernel/core/clocks.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/core/memory_use.h"
#include "sim/kernel/processes/call_lists.h"
#include "sim/kernel/tracing/memory.h"

namespace keelson::packaged {

namespace {

// pidfd_open() makes this file. It is readable once its process has ended.
class ProcessHandle : public Description {
 public:
  ProcessHandle(Kernel& kernel, int id) : Description(kernel), id_(id) {}

  std::uint32_t ready() const override {
    const Process* const process = kernel_.find_process(id_);
    return process == nullptr || process->has_ended() ? std::uint32_t{EPOLLIN} : 0;
  }
  std::string name() const override { return "anon_inode:[pidfd]"; }
  int id() const { return id_; }

 private:
  const int id_;
};

rusage usage_of(Duration processor_time, std::uint64_t peak_resident) {
  rusage usage = {};
  usage.ru_utime = as_timeval(processor_time);
  usage.ru_maxrss = static_cast<long>(peak_resident >> 10);
  return usage;
}

struct ChildChange {
  int status = 0;
  siginfo_t about = {};
  Duration processor_time{0};
  std::uint64_t peak_resident = 0;
};

// `wanted` is as the first argument of wait4(). Returns the child's id, or -EAGAIN.
Outcome take_change(Process& process, int wanted, int options, ChildChange& change) {
  Outcome otherwise = -ECHILD;
  for (const auto& [id, child] : process.kernel.processes()) {
    const bool is_meant = wanted == -1 || wanted == id ||
                          (wanted == 0 && child->group == process.group) || -child->group == wanted;
    if (child->parent != process.id || !is_meant) continue;
    if (child->has_ended() && (options & WEXITED) == 0) continue;
    otherwise = -EAGAIN;
    const int status = child->has_ended() ? child->wait_status() : child->unreported_status;
    const int needed = WIFCONTINUED(status) ? WCONTINUED : WSTOPPED;
    if (!child->has_ended() && (status == 0 || (options & needed) == 0)) continue;
    change = {status, child->about_status(status),
              child->processor_time + child->processor_time_of_children,
              std::max(child->memory->peak_resident, child->memory->peak_resident_of_children)};
    const int found = id;
    if ((options & WNOWAIT) != 0) return found;
    child->unreported_status = 0;
    if (child->has_ended()) {
      process.processor_time_of_children += change.processor_time;
      std::uint64_t& peak = process.memory->peak_resident_of_children;
      peak = std::max(peak, change.peak_resident);
      process.kernel.forget(found);
    }
    return found;
  }
  return otherwise;
}

// Returns 0 for WNOHANG if no child has changed.
Outcome wait_for_child(Thread& thread, int wanted, int options, ChildChange& change,
                       std::uint64_t usage_at) {
  if (usage_at != 0) thread.process.memory->asks_about_children = true;
  const auto attempt = [&] { return take_change(thread.process, wanted, options, change); };
  const Outcome id =
      (options & WNOHANG) != 0 ? attempt() : thread.wait(attempt, Deadline::never(), -EAGAIN);
  if (id < 0) return id == -EAGAIN ? 0 : id;
  CHECK(change.about.si_pid == id);
  if (usage_at == 0) return id;
  const rusage usage = usage_of(change.processor_time, change.peak_resident);
  return write_value(thread.tracee(), usage_at, usage) < 0 ? -EFAULT : id;
}

constexpr unsigned kWaitOptions = WNOHANG | WSTOPPED | WCONTINUED | __WNOTHREAD | __WALL | __WCLONE;

Outcome call_wait4(Thread& thread, const Arguments& call) {
  if ((call.as_int(2) & ~kWaitOptions) != 0) return -EINVAL;
  ChildChange change;
  const Outcome id =
      wait_for_child(thread, call.as_int(0), call.as_int(2) | WEXITED, change, call[3]);
  if (id <= 0 || call[1] == 0) return id;
  return write_value(thread.tracee(), call[1], change.status) < 0 ? -EFAULT : id;
}

Outcome call_waitid(Thread& thread, const Arguments& call) {
  constexpr int kByDescriptor = 3;  // P_PIDFD
  const int kind = call.as_int(0), options = call.as_int(3);
  if ((options & ~(kWaitOptions | WEXITED | WNOWAIT)) != 0 ||
      (options & (WEXITED | WSTOPPED | WCONTINUED)) == 0 || kind < 0 || kind > kByDescriptor ||
      (kind != P_ALL && call.as_int(1) < (kind == P_PID ? 1 : 0))) {
    return -EINVAL;
  }
  Outcome wanted = kind == P_ALL ? -1 : (kind == P_PGID ? -call.as_int(1) : call.as_int(1));
  if (kind == kByDescriptor) {
    wanted = process_of_descriptor(thread, call.as_int(1));
    if (wanted < 0) return wanted;
  }
  ChildChange change;
  const Outcome id = wait_for_child(thread, static_cast<int>(wanted), options, change, call[4]);
  if (id < 0) return id;
  return call[2] == 0 ? 0 : write_value(thread.tracee(), call[2], change.about);
}

Outcome call_pidfd_open(Thread& thread, const Arguments& call) {
  if (call.as_int(0) <= 0 || (call.as_int(1) & ~O_NONBLOCK) != 0) return -EINVAL;
  if (thread.kernel.find_process(call.as_int(0)) == nullptr) return -ESRCH;
  return open_process(thread, call.as_int(0), call.as_int(1));
}

Outcome call_getrusage(Thread& thread, const Arguments& call) {
  const Process& process = thread.process;
  const int whose = call.as_int(0);
  if (whose < RUSAGE_CHILDREN || whose > RUSAGE_THREAD) return -EINVAL;
  const Duration times[] = {process.processor_time_of_children, process.processor_time,
                            thread.processor_time};
  MemoryUse& memory = *process.memory;
  if (whose != RUSAGE_CHILDREN) (void)memory.recent();
  memory.asks_about_children |= whose == RUSAGE_CHILDREN;
  const std::uint64_t peak =
      whose == RUSAGE_CHILDREN ? memory.peak_resident_of_children : memory.peak_resident;
  return write_value(thread.tracee(), call[1], usage_of(times[whose + 1], peak));
}

Outcome call_times(Thread& thread, const Arguments& call) {
  constexpr Duration kTick = std::chrono::milliseconds(10);
  const tms times = {.tms_utime = thread.process.processor_time / kTick,
                     .tms_stime = 0,
                     .tms_cutime = thread.process.processor_time_of_children / kTick,
                     .tms_cstime = 0};
  if (call[0] != 0 && write_value(thread.tracee(), call[0], times) < 0) return -EFAULT;
  return thread.kernel.clocks.now_by(CLOCK_MONOTONIC) / kTick;
}

}  // namespace

Outcome open_process(Thread& thread, int id, int flags) {
  const auto handle = std::make_shared<ProcessHandle>(thread.kernel, id);
  thread.kernel.watch_processes(handle);
  return thread.process.descriptors.open_new(handle, flags | O_CLOEXEC);
}

Outcome process_of_descriptor(Thread& thread, int descriptor) {
  const auto handle = thread.process.descriptors.find_as<ProcessHandle>(descriptor);
  return handle ? handle->id() : -EBADF;
}

Calls wait_calls() {
  static constexpr NumberedCall kCalls[] = {
      {SYS_wait4, call_wait4},
      {SYS_waitid, call_waitid},
      {SYS_pidfd_open, call_pidfd_open},
      {SYS_getrusage, call_getrusage, Support::partial,
       "Only processor time and the peak resident size are counted."},
      {SYS_times, call_times},
  };
  return kCalls;
}

}  // namespace keelson::packaged

// Tested by tests/sim/kernel/program_test.cc.
//
// The real kernel knows which signals a thread blocks and builds the frames of its handlers. Who
// gets which signal when is the simulator's.
#include <sys/syscall.h>
#include <sys/time.h>

#include <csignal>

#include "core/base/check.h"
#include "sim/kernel/calls/calls.h"
#include "sim/kernel/kernel.h"
#include "sim/kernel/calls/memory.h"
#include "sim/kernel/processes/signal_file.h"
#include "sim/posix/clocks.h"

namespace keelson::packaged {

namespace {

Outcome call_rt_sigaction(Thread& thread, const Arguments& call) {
  if (call[1] != 0) {
    const auto how = read_value<Disposition>(thread.tracee(), call[1]);
    if (!how) return -EFAULT;
    if (call[0] < 1 || call[0] >= thread.process.dispositions.size()) return -EINVAL;
    thread.process.dispositions.at(call[0]) = *how;
  }
  return kLetGo;
}

// A signal that is no longer blocked is taken before the thread runs on.
Outcome call_rt_sigprocmask(Thread& thread, const Arguments&) {
  if (thread.signals.empty() && thread.process.signals.empty()) return kLetGo;
  return thread.tracee().execute();
}

siginfo_t from(const Thread& sender, int signal, int code) {
  siginfo_t about = {};
  about.si_signo = signal;
  about.si_code = code;
  about.si_pid = sender.process.id;
  about.si_uid = sender.process.user;
  return about;
}

Outcome call_kill(Thread& thread, const Arguments& call) {
  const int wanted = call.as_int(0), signal = call.as_int(1);
  if (signal < 0 || signal > 64) return -EINVAL;
  const int group = wanted == 0 ? thread.process.group : -wanted;
  bool is_there = false;
  std::vector<Process*> targets;
  for (const auto& [id, process] : thread.process.kernel.processes()) {
    const bool is_meant = wanted > 0 ? id == wanted : wanted == -1 || process->group == group;
    if (is_meant) targets.push_back(process.get());
    is_there |= is_meant;
  }
  for (Process* const target : targets) {
    if (signal != 0) target->signal(signal, from(thread, signal, SI_USER));
  }
  return is_there ? 0 : -ESRCH;
}

Outcome call_tgkill(Thread& thread, const Arguments& call) {
  const bool has_process = call.number == SYS_tgkill;
  const int wanted = call.as_int(has_process ? 1 : 0), signal = call.as_int(has_process ? 2 : 1);
  if (signal < 0 || signal > 64) return -EINVAL;
  for (const auto& [id, process] : thread.process.kernel.processes()) {
    Thread* const target = process->find_thread(wanted);
    if (target == nullptr || target->is_over) continue;
    if (signal != 0) process->signal(signal, from(thread, signal, SI_TKILL), target);
    return 0;
  }
  return -ESRCH;
}

Outcome call_pause(Thread& thread, const Arguments&) {
  while (thread.sleep(Deadline::never()) != Thread::Wakeup::signal) continue;
  return kEndsWait;
}

Outcome call_rt_sigsuspend(Thread& thread, const Arguments& call) {
  return thread.wait_with_mask(call[0]) ? call_pause(thread, call) : -EFAULT;
}

Outcome call_rt_sigpending(Thread& thread, const Arguments& call) {
  std::uint64_t pending = 0;
  for (const auto* const some : {&thread.signals, &thread.process.signals}) {
    for (const auto& [signal, about] : *some) pending |= std::uint64_t{1} << (signal - 1);
  }
  return write_value(thread.tracee(), call[0], pending);
}

Outcome call_signalfd(Thread& thread, const Arguments& call) {
  const auto mask = read_value<std::uint64_t>(thread.tracee(), call[1]);
  if (!mask) return -EFAULT;
  if (call.as_int(0) == -1) {
    const int flags = call.number == SYS_signalfd4 ? call.as_int(3) : 0;
    Process& process = thread.process;
    return open_made(thread, std::make_shared<SignalFile>(process.kernel, process.id, *mask),
                     flags);
  }
  const auto known = thread.process.find_as<SignalFile>(call.as_int(0));
  if (!known) return -EINVAL;
  known->set_mask(*mask);
  return call.as_int(0);
}

// --- timers that end in a signal ---

Outcome call_setitimer(Thread& thread, const Arguments& call) {
  Process& process = thread.process;
  if (call[2] != 0 && write_value(thread.tracee(), call[2], itimerval{}) < 0) return -EFAULT;
  // Time of the processor does not pass while a program runs, so the other two never ring.
  if (call[0] != ITIMER_REAL) return 0;
  const auto when = read_value<itimerval>(thread.tracee(), call[1]);
  if (!when) return -EFAULT;
  const auto span = [](const timeval& time) -> Duration {
    return std::chrono::seconds(time.tv_sec) + std::chrono::microseconds(time.tv_usec);
  };
  process.set_alarm(span((*when).it_value), span((*when).it_interval));
  return 0;
}

Outcome call_alarm(Thread& thread, const Arguments& call) {
  thread.process.set_alarm(std::chrono::seconds(call[0]), Duration::zero());
  return 0;
}

}  // namespace

std::span<const NumberedCall> calls_of_signals() {
  static constexpr NumberedCall kCalls[] = {
      {SYS_rt_sigaction, call_rt_sigaction},
      {SYS_rt_sigprocmask, call_rt_sigprocmask},
      {SYS_rt_sigreturn, let_go},
      {SYS_sigaltstack, let_go},
      {SYS_kill, call_kill},
      {SYS_tkill, call_tgkill},
      {SYS_tgkill, call_tgkill},
      {SYS_pause, call_pause},
      {SYS_rt_sigsuspend, call_rt_sigsuspend},
      {SYS_rt_sigpending, call_rt_sigpending},
      {SYS_signalfd, call_signalfd},
      {SYS_signalfd4, call_signalfd},
      {SYS_setitimer, call_setitimer},
      {SYS_alarm, call_alarm},
  };
  return kCalls;
}

}  // namespace keelson::packaged

// Calls that handle, send and wait for signals.
// Tested by tests/sim/kernel/both/signal_checks.py.
#include <fcntl.h>
#include <linux/capability.h>
#include <sys/epoll.h>
#include <sys/signalfd.h>
#include <sys/syscall.h>

#include <cstring>

#include "sim/kernel/container.h"
#include "sim/kernel/core/clocks.h"
#include "sim/kernel/core/job.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/processes/call_lists.h"
#include "sim/kernel/tracing/memory.h"

namespace keelson::packaged {

namespace {

constexpr std::uint64_t kMaskBytes = 8;

// --- handling ---

Outcome call_rt_sigaction(Thread& thread, const Arguments& call) {
  const int signal = call.as_int(0);
  if (call[3] != kMaskBytes || signal < 1 || signal > kSignals) return -EINVAL;
  Process& process = thread.process;
  const Disposition before = process.disposition(signal);
  if (call[1] == 0) return call[2] == 0 ? 0 : write_value(thread.tracee(), call[2], before);
  const auto how = read_value<Disposition>(thread.tracee(), call[1]);
  if (!how) return -EFAULT;
  if ((signal_bit(signal) & kUnblockableSignals) != 0) return -EINVAL;
  process.disposition(signal) = *how;
  if (process.ignores(signal)) process.discard_signals(signal_bit(signal));
  if (call[2] == 0 || before.handler != Disposition::kIgnore) return kLetGo;
  // The real process does not know which signals were ignored before execve().
  const Outcome done = thread.tracee().execute();
  return done < 0 ? done : write_value(thread.tracee(), call[2], before);
}

Outcome call_rt_sigpending(Thread& thread, const Arguments& call) {
  const std::uint64_t pending = thread.pending_signals() & thread.tracee().blocked_signals();
  return write_value(thread.tracee(), call[0], pending);
}

// --- sending ---

// With an address, the sender supplies the information, as sigqueue() does.
std::optional<siginfo_t> about_sent(const Thread& sender, int signal, int code,
                                    std::uint64_t address = 0) {
  std::optional<siginfo_t> about = siginfo_t{};
  about->si_code = code;
  about->si_pid = sender.process.id;
  about->si_uid = sender.process.credentials.user.real;
  if (address != 0) about = read_value<siginfo_t>(sender.tracee(), address);
  if (about) about->si_signo = signal;
  return about;
}

// RLIMIT_SIGPENDING counts the signals of all processes of a user.
bool has_full_queue(const Process& target) {
  std::size_t pending = 0;
  for (const auto& [id, process] : target.kernel.processes()) {
    if (process->credentials.user.real != target.credentials.user.real) continue;
    pending += process->signals.count();
    for (const auto& [thread_id, thread] : process->threads()) pending += thread->signals.count();
  }
  return pending >= target.limits[RLIMIT_SIGPENDING].rlim_cur;
}

Outcome send_to(const Thread& sender, Process* target, Thread* its_thread,
                const std::optional<siginfo_t>& about) {
  if (!about) return -EFAULT;
  if (about->si_signo < 0 || about->si_signo > kSignals) return -EINVAL;
  if (target == nullptr) return -ESRCH;
  const Credentials& own = sender.process.credentials;
  const Ids& its = target->credentials.user;
  const auto owns = [&its](unsigned id) { return id == its.real || id == its.saved; };
  const bool continues = about->si_signo == SIGCONT && target->session == sender.process.session;
  if (!owns(own.user.real) && !owns(own.user.effective) && !own.can(CAP_KILL) && !continues) {
    return -EPERM;
  }
  const bool needs_place = about->si_signo >= kFirstRealTimeSignal && about->si_code != SI_USER;
  if (needs_place && has_full_queue(*target)) return -EAGAIN;
  if (about->si_signo != 0) target->signal(*about, its_thread);
  return 0;
}

// Docker's own init passes the signals that it can catch on to the entrypoint.
Outcome send_to_init(Thread& thread, std::optional<siginfo_t> about) {
  if (about->si_signo == SIGKILL || about->si_signo == SIGSTOP) about->si_signo = 0;
  for (const auto& [id, process] : thread.kernel.processes()) {
    const auto& container = process->job.program.container;
    if (id != process->job.first_process || !container) continue;
    if (container->role != Role::entrypoint_under_init) continue;
    return send_to(thread, process.get(), nullptr, about);
  }
  return -ESRCH;
}

Outcome call_kill(Thread& thread, const Arguments& call) {
  const int wanted = call.as_int(0);
  const auto about = about_sent(thread, call.as_int(1), SI_USER);
  if (wanted == 1 && thread.kernel.find_process(1) == nullptr) return send_to_init(thread, about);
  if (wanted > 0) return send_to(thread, thread.kernel.find_process(wanted), nullptr, about);
  Outcome outcome = -ESRCH;
  for (const auto& [id, process] : thread.kernel.processes()) {
    const bool is_meant = wanted == -1  ? id != thread.process.id && id != 1
                          : wanted == 0 ? process->group == thread.process.group
                                        : -process->group == wanted;
    if (!is_meant) continue;
    const Outcome sent = send_to(thread, process.get(), nullptr, about);
    if (outcome != 0) outcome = sent;
  }
  return outcome;
}

Outcome call_tgkill(Thread& thread, const Arguments& call) {
  const std::size_t first = call.number == SYS_tkill ? 0 : 1;
  if (call.as_int(0) <= 0 || call.as_int(first) <= 0) return -EINVAL;
  Thread* const target = thread.kernel.find_thread(call.as_int(first));
  if (target == nullptr || target->is_over ||
      (first == 1 && target->process.id != call.as_int(0))) {
    return -ESRCH;
  }
  const std::uint64_t given = call.number == SYS_rt_tgsigqueueinfo ? call[3] : 0;
  return send_to(thread, &target->process, target,
                 about_sent(thread, call.as_int(first + 1), SI_TKILL, given));
}

Outcome call_rt_sigqueueinfo(Thread& thread, const Arguments& call) {
  const Outcome id = call.number == SYS_pidfd_send_signal
                         ? process_of_descriptor(thread, call.as_int(0))
                         : std::max(call.as_int(0), 0);
  if (id < 0) return id;
  return send_to(thread, thread.kernel.find_process(static_cast<int>(id)), nullptr,
                 about_sent(thread, call.as_int(1), SI_USER, call[2]));
}

// --- waiting ---

Outcome call_pause(Thread& thread, const Arguments&) {
  while (thread.sleep(Deadline::never()) != Thread::Wakeup::signal) continue;
  return kEndsWait;
}

Outcome call_rt_sigsuspend(Thread& thread, const Arguments& call) {
  if (call[1] != kMaskBytes) return -EINVAL;
  return call[0] != 0 && thread.wait_with_mask(call[0]) ? call_pause(thread, call) : -EFAULT;
}

Outcome call_rt_sigtimedwait(Thread& thread, const Arguments& call) {
  if (call[3] != kMaskBytes) return -EINVAL;
  const auto mask = read_value<std::uint64_t>(thread.tracee(), call[0]);
  if (!mask) return -EFAULT;
  Deadline deadline = Deadline::never();
  if (call[2] != 0) {
    const auto span = read_value<timespec>(thread.tracee(), call[2]);
    if (!span || !is_valid(*span)) return span ? -EINVAL : -EFAULT;
    deadline = thread.kernel.clocks.in(span_of(*span));
  }
  const auto attempt = [&]() -> Outcome {
    const auto about = thread.take_one_of(*mask);
    if (!about) return -EAGAIN;
    if (call[1] != 0 && write_value(thread.tracee(), call[1], *about) < 0) return -EFAULT;
    return about->si_signo;
  };
  const Outcome outcome = thread.wait(attempt, deadline, -EAGAIN);
  return outcome == kInterrupted ? kEndsWait : outcome;
}

// signalfd() makes this file. A thread reads its own pending signals from it.
class SignalFile : public Description {
 public:
  SignalFile(Kernel& kernel, int process) : Description(kernel), process_(process) {}

  Outcome read(Thread& thread, std::span<char> into) override {
    if (into.size() < sizeof(signalfd_siginfo)) return -EINVAL;
    std::size_t size = 0;
    for (; size + sizeof(signalfd_siginfo) <= into.size(); size += sizeof(signalfd_siginfo)) {
      const auto about = thread.take_one_of(mask);
      if (!about) break;
      const signalfd_siginfo told = as_told(*about);
      std::memcpy(into.data() + size, &told, sizeof told);
    }
    return size != 0 ? static_cast<Outcome>(size) : -EAGAIN;
  }

  // Polling tells of the process that has made it.
  std::uint32_t ready() const override {
    const Process* const process = kernel_.find_process(process_);
    if (process == nullptr) return 0;
    for (const auto& [id, thread] : process->threads()) {
      if ((thread->pending_signals() & mask) != 0) return EPOLLIN;
    }
    return 0;
  }
  std::string name() const override { return "anon_inode:[signalfd]"; }

  std::uint64_t mask = 0;

 private:
  static signalfd_siginfo as_told(const siginfo_t& about) {
    signalfd_siginfo told = {};
    told.ssi_signo = about.si_signo;
    told.ssi_code = about.si_code;
    told.ssi_pid = about.si_pid;
    told.ssi_uid = about.si_uid;
    told.ssi_status = about.si_signo == SIGCHLD ? about.si_status : 0;
    told.ssi_int = about.si_code < 0 ? about.si_int : 0;
    told.ssi_ptr = about.si_code < 0 ? reinterpret_cast<std::uint64_t>(about.si_ptr) : 0;
    return told;
  }

  const int process_;
};

Outcome call_signalfd(Thread& thread, const Arguments& call) {
  const int flags = call.number == SYS_signalfd4 ? call.as_int(3) : 0;
  if (call[2] != kMaskBytes || (flags & ~(O_NONBLOCK | O_CLOEXEC)) != 0) return -EINVAL;
  const auto mask = read_value<std::uint64_t>(thread.tracee(), call[1]);
  if (!mask) return -EFAULT;
  DescriptorTable& descriptors = thread.process.descriptors;
  const bool is_new = call.as_int(0) == -1;
  const auto file = is_new ? std::make_shared<SignalFile>(thread.kernel, thread.process.id)
                           : descriptors.find_as<SignalFile>(call.as_int(0));
  if (!file) return descriptors.find(call.as_int(0)) ? -EINVAL : -EBADF;
  file->mask = *mask;
  if (is_new) thread.kernel.watch_processes(file);
  thread.kernel.on_signal();
  return is_new ? descriptors.open_new(file, flags) : call.as_int(0);
}

}  // namespace

Calls signal_calls() {
  static constexpr NumberedCall kCalls[] = {
      {SYS_rt_sigaction, call_rt_sigaction},
      {SYS_rt_sigprocmask, let_go},
      {SYS_rt_sigreturn, let_go},
      {SYS_sigaltstack, let_go},
      {SYS_rt_sigpending, call_rt_sigpending},
      {SYS_kill, call_kill},
      {SYS_tkill, call_tgkill},
      {SYS_tgkill, call_tgkill},
      {SYS_rt_tgsigqueueinfo, call_tgkill},
      {SYS_rt_sigqueueinfo, call_rt_sigqueueinfo},
      {SYS_pidfd_send_signal, call_rt_sigqueueinfo},
      {SYS_pause, call_pause},
      {SYS_rt_sigsuspend, call_rt_sigsuspend},
      {SYS_rt_sigtimedwait, call_rt_sigtimedwait},
      {SYS_signalfd, call_signalfd},
      {SYS_signalfd4, call_signalfd},
  };
  return kCalls;
}

}  // namespace keelson::packaged

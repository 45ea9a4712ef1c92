// Tested by tests/sim/kernel/both/process_checks.py.
#include "sim/kernel/core/process.h"

#include <fmt/format.h>
#include <sched.h>
#include <sys/wait.h>

#include <algorithm>
#include <utility>

#include "core/base/check.h"
#include "sim/kernel/core/futexes.h"
#include "sim/kernel/core/job.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/core/memory_use.h"
#include "sim/kernel/process_crash.h"
#include "sim/kernel/tracing/memory.h"

namespace keelson::packaged {

namespace {

constexpr int kContinuedStatus = 0xffff;

std::array<rlimit, RLIM_NLIMITS> initial_limits(const Resources& resources) {
  std::array<rlimit, RLIM_NLIMITS> limits = {};
  limits.fill({.rlim_cur = RLIM_INFINITY, .rlim_max = RLIM_INFINITY});
  limits[RLIMIT_NOFILE] = {.rlim_cur = 65536, .rlim_max = 1 << 20};
  limits[RLIMIT_STACK].rlim_cur = 8 << 20;
  limits[RLIMIT_CORE].rlim_cur = 0;
  limits[RLIMIT_SIGPENDING] = {.rlim_cur = 16384, .rlim_max = 16384};
  limits[RLIMIT_NICE] = limits[RLIMIT_RTPRIO] = {.rlim_cur = 0, .rlim_max = 0};
  for (const auto& [resource, limit] : resources.limits) {
    limits.at(resource) = {.rlim_cur = limit.soft, .rlim_max = limit.hard};
  }
  return limits;
}

// Process 1 of a container gets only the signals that it handles or waits for, and from outside
// SIGKILL and SIGSTOP. On Linux its abort() therefore ends with SIGSEGV. Here a crash keeps its
// name.
bool is_kept_from_init(const siginfo_t& about, std::uint64_t blocked) {
  const std::uint64_t bit = signal_bit(about.si_signo);
  if ((bit & kUnblockableSignals) != 0) return about.si_pid != 0;
  if (means_crash(about.si_signo) && about.si_pid == 1) return false;
  return about.si_signo != SIGCONT && (bit & blocked) == 0;
}

// A kill during a system call only makes that call fail, and the program would get the blame.
void report_kill_from_outside(Process& process, const Tracee& thread) {
  siginfo_t end = {};
  if (!thread.has_ended()) waitid(P_PID, thread.id(), &end, WEXITED | WNOHANG | WNOWAIT | __WALL);
  const bool is_unnoticed = end.si_code == CLD_KILLED && end.si_status == SIGKILL;
  if (!is_unnoticed && thread.end_signal() != SIGKILL) return;
  process.job.observer.on_host_trouble();
  process.job.observer.on_limit(process.executable + " was killed from outside the simulation");
}

}  // namespace

Process::Process(Kernel& its_kernel, Job& its_job, int its_id)
    : kernel(its_kernel),
      job(its_job),
      id(its_id),
      group(its_id),
      session(its_id),
      limits(initial_limits(its_kernel.resources)),
      started_at(its_kernel.clocks.now()),
      memory(std::make_unique<MemoryUse>(*this)),
      continued_(its_kernel.env.scheduler),
      fibers_(its_kernel.env.scheduler) {}

Process::~Process() {
  halt();
  kill_real_process();
}

void Process::inherit(const Process& from, std::uint64_t clone_flags) {
  CHECK(threads_.empty() && from.mappings != nullptr);
  borrows_memory_ = (clone_flags & CLONE_VFORK) != 0;
  parent = (clone_flags & CLONE_PARENT) != 0 ? from.parent : from.id;
  signal_at_end = static_cast<int>(clone_flags & CSIGNAL);
  group = from.group;
  session = from.session;
  credentials = from.credentials;
  limits = from.limits;
  enforce_limit(RLIMIT_CPU);
  score_adjustment = from.score_adjustment;
  descriptors.inherit(from.descriptors);
  paths = from.paths;
  program_file = from.program_file;
  executable = from.executable;
  loaded = from.loaded;
  is_dumpable = from.is_dumpable;
  gains_no_privileges = from.gains_no_privileges;
  dispositions_ = from.dispositions_;
  kernel.upper.on_fork(from, *this, (clone_flags & CLONE_VM) != 0);
}

void Process::begin_anew(Thread& caller, std::unique_ptr<Tracee> tracee) {
  CHECK(!is_ending_ && find_thread(caller.id) == &caller);
  for (const auto& [thread_id, thread] : threads_) {
    if (thread.get() != &caller && thread->fiber != nullptr) fibers_.kill(*thread->fiber);
    if (!thread->is_over) kernel.futexes().leave_mutexes(*thread);
  }
  report_kill_from_outside(*this, caller.tracee());
  kill(std::exchange(real_id, tracee->id()), SIGKILL);
  // The real kernel reports the first thread when all others are gone.
  for (auto each = threads_.rbegin(); each != threads_.rend(); ++each) {
    each->second->tracee().wait_for_end();
  }
  std::unique_ptr<Thread> kept = std::move(threads_.at(caller.id));
  threads_.clear();
  caller.move_to(std::move(tracee));
  caller.id = id;
  threads_[id] = std::move(kept);

  borrows_memory_ = false;
  has_executed = true;
  real_file = {};
  memory->on_exec();
  aio_contexts.clear();
  loaded = {};
  for (Disposition& each : dispositions_) {
    each = {.handler = each.handler == Disposition::kIgnore ? each.handler : Disposition::kDefault};
  }
  timers.on_exec();
  kernel.upper.on_exec(*this);
  descriptors.close_for_exec();
  kernel.changed();
}

void Process::enforce_limit(int resource) {
  if (is_ending_) return;
  if (resource == RLIMIT_CPU) timers.limit_processor_time();
  if (resource != RLIMIT_AS && resource != RLIMIT_DATA) return;
  // The real kernel counts the mappings, and among them two that a program does not have on Linux:
  // the reservation, and the whole stack from the start.
  CHECK(real_id != 0);
  const rlim_t extra = resource == RLIMIT_AS
                           ? (kReservedEnd - kReservedBegin) + (kStackEnd - loaded.stack_begin)
                           : 0;
  const auto kind = static_cast<__rlimit_resource>(resource);
  rlimit real = {};
  if (prlimit(real_id, kind, nullptr, &real) != 0) return;
  const rlim_t wanted = std::min(limits.at(resource).rlim_cur, RLIM_INFINITY - extra) + extra;
  // Linux takes a limit of 0 on data for the hard limit.
  real.rlim_cur = std::min(std::max<rlim_t>(wanted, 1), real.rlim_max);
  (void)prlimit(real_id, kind, &real, nullptr);
}

// --- threads ---

Thread& Process::add_thread(std::unique_ptr<Tracee> tracee, int thread_id,
                            std::function<void(Thread&)> first_step) {
  CHECK(!is_ending_ && !threads_.contains(thread_id));
  if (threads_.empty()) real_id = tracee->id();
  auto& place = threads_[thread_id];
  place = std::make_unique<Thread>(*this, std::move(tracee), thread_id);
  Thread& thread = *place;
  thread.fiber = &fibers_.spawn(fmt::format("thread {}", thread_id),
                                [this, &thread, first_step = std::move(first_step)] {
                                  if (first_step) first_step(thread);
                                  thread.live();
                                  on_end(thread);
                                });
  return thread;
}

Thread* Process::find_thread(int thread_id) const {
  const auto found = threads_.find(thread_id);
  return found == threads_.end() ? nullptr : found->second.get();
}

void Process::wait_until_it_may_run() {
  while (is_stopped_ || is_ending_) (void)continued_.wait(Deadline::never());
}

void Process::on_end(Thread& thread) {
  CHECK(thread.is_over);
  kernel.futexes().on_end(thread);
  const bool is_last =
      std::ranges::all_of(threads_, [](const auto& each) { return each.second->is_over; });
  if (is_last) end_here(thread.exit_status << 8);
  thread.fiber = nullptr;
  // The real kernel keeps the first thread until all others are gone.
  if (thread.id == id) return;
  thread.tracee().wait_for_end();
  threads_.erase(thread.id);
}

// --- its end ---

void Process::end(int wait_status, std::string why) {
  if (is_ending_) return;
  CHECK(!has_ended_);
  is_ending_ = true;
  wait_status_ = wait_status;
  why_ = std::move(why);
  job.observer.on_process_end(id, parent, wait_status);
  // A fiber cannot unwind itself. The process may be gone before that other fiber runs.
  kernel.spawn("end of process", [&its_kernel = kernel, its_id = id] {
    if (Process* const process = its_kernel.find_process(its_id)) process->release();
  });
}

void Process::release() {
  halt();
  for (const auto& [thread_id, thread] : threads_) {
    if (!thread->is_over) kernel.futexes().leave_mutexes(*thread);
    report_kill_from_outside(*this, thread->tracee());
  }
  kill_real_process();
  aio_contexts.clear();
  descriptors.close_all();
  mappings.reset();
  program_file.reset();
  loaded = {};
  kernel.upper.on_end(*this);
  has_ended_ = true;
  kernel.on_end(*this);
}

void Process::end_here(int wait_status, std::string why) {
  end(wait_status, std::move(why));
  while (true) wait_until_it_may_run();
}

void Process::crash_here(int signal, const std::string& why) {
  if (!is_ending_)
    job.observer.on_process_crash(
        {executable, name_of_signal(signal), why, {}, {}, disk_error_at, id, disk_error});
  end_here(signal, why);
}

void Process::crash_here(int signal, const std::string& why, Thread& thread,
                         const std::string& instruction) {
  CHECK(&thread.process == this);
  const auto unwind = [&] { return kernel.upper.stack_of(thread); };
  if (!is_ending_)
    job.observer.on_process_crash({executable, name_of_signal(signal), why, instruction, unwind,
                                   disk_error_at, id, disk_error});
  end_here(signal, why);
}

void Process::halt() {
  fibers_.stop();
  timers.clear();
}

void Process::kill_real_process() {
  if (real_id == 0) return;
  kill(std::exchange(real_id, 0), SIGKILL);
  for (auto each = threads_.rbegin(); each != threads_.rend(); ++each) {
    each->second->tracee().wait_for_end();
  }
  threads_.clear();
}

// --- signals ---

// Signals that stop a process have their effect when they are sent.
bool Process::ignores(int signal) const {
  const std::uint64_t handler = disposition(signal).handler;
  if (handler != Disposition::kDefault) return handler == Disposition::kIgnore;
  return default_action(signal) != DefaultAction::end || (id == 1 && !means_crash(signal));
}

void Process::discard_signals(std::uint64_t mask) {
  signals.discard(mask);
  for (const auto& [thread_id, thread] : threads_) thread->signals.discard(mask);
}

void Process::signal(const siginfo_t& about, Thread* thread) {
  const int number = about.si_signo;
  CHECK(number >= 1 && number <= kSignals);
  if (is_ending_) return;
  if (id == 1 && disposition(number).handler == Disposition::kDefault) {
    const Thread& meant = thread != nullptr ? *thread : *threads_.begin()->second;
    if (is_kept_from_init(about, meant.is_over ? 0 : meant.tracee().blocked_signals())) return;
  }
  if (number == SIGKILL) return end(SIGKILL, "ended by SIGKILL");
  if (number == SIGCONT) {
    discard_signals(kStopSignals);
    if (std::exchange(is_stopped_, false)) tell_parent_of_job_control(kContinuedStatus);
    continued_.notify_all();
  }
  const Thread& taker = thread != nullptr ? *thread : *threads_.begin()->second;
  if (default_action(number) == DefaultAction::stop &&
      disposition(number).handler == Disposition::kDefault &&
      (taker.tracee().blocked_signals() & signal_bit(number)) == 0) {
    discard_signals(signal_bit(SIGCONT));
    if (!std::exchange(is_stopped_, true)) tell_parent_of_job_control(W_STOPCODE(number));
    return;
  }
  (thread != nullptr ? thread->signals : signals).add(about);
  for (const auto& [thread_id, each] : threads_) each->look_at_signals();
  kernel.on_signal();
}

siginfo_t Process::about_status(int status) const {
  siginfo_t about = {};
  about.si_signo = SIGCHLD;
  about.si_pid = id;
  about.si_uid = credentials.user.real;
  const auto set = [&about](int code, int value) {
    about.si_code = code;
    about.si_status = value;
  };
  if (status == kContinuedStatus) {
    set(CLD_CONTINUED, SIGCONT);
  } else if (WIFSTOPPED(status)) {
    set(CLD_STOPPED, WSTOPSIG(status));
  } else if (WIFSIGNALED(status)) {
    set(CLD_KILLED, WTERMSIG(status));
  } else {
    set(CLD_EXITED, WEXITSTATUS(status));
  }
  return about;
}

void Process::tell_parent_of_job_control(int status) {
  unreported_status = status;
  Process* const its_parent = kernel.find_process(parent);
  if (its_parent != nullptr && (its_parent->disposition(SIGCHLD).flags & SA_NOCLDSTOP) == 0) {
    its_parent->signal(about_status(status));
  }
  kernel.changed();
}

}  // namespace keelson::packaged

// Tested by tests/sim/kernel/program_test.cc and tests/sim/kernel/both/signal_checks.py.
#include "sim/kernel/core/thread.h"

#include <fmt/format.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <list>
#include <utility>

#include "core/base/check.h"
#include "sim/interruption.h"
#include "sim/kernel/core/description.h"
#include "sim/kernel/core/hooks.h"
#include "sim/kernel/core/injection.h"
#include "sim/kernel/core/job.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/tracing/call_listener.h"
#include "sim/kernel/tracing/memory.h"
#include "sim/machine.h"
#include "sim/stream_table.h"
#include "sim/world.h"

namespace keelson::packaged {

namespace {

constexpr Duration kLongestPollPause = std::chrono::microseconds(100);
// A call that certainly polls counts as this many that may.
constexpr int kWeightOfPoll = 500;
constexpr Duration kTimeBetweenSlowReads = std::chrono::seconds(5);

// True if the call has asked whether something has happened, and nothing had.
bool has_found_nothing(long number, Outcome outcome) {
  constexpr long kPolls[] = {SYS_poll,         SYS_ppoll,        SYS_select,       SYS_pselect6,
                             SYS_epoll_wait,   SYS_epoll_pwait,  SYS_epoll_pwait2, SYS_wait4,
                             SYS_io_getevents, SYS_io_pgetevents};
  return outcome == -EAGAIN || outcome == -ETIMEDOUT ||
         (outcome == 0 && std::ranges::count(kPolls, number) > 0);
}

bool reads_clock(long number) {
  return number == SYS_clock_gettime || number == SYS_gettimeofday || number == SYS_getrusage ||
         number == SYS_times;
}

// True if a loop may wait by this call, although long runs of it also occur in ordinary work.
bool may_poll(const Arguments& call, Outcome outcome) {
  constexpr long kQuestions[] = {SYS_access, SYS_faccessat,     SYS_faccessat2,     SYS_stat,
                                 SYS_lstat,  SYS_fstat,         SYS_newfstatat,     SYS_statx,
                                 SYS_getpid, SYS_getppid,       SYS_gettid,         SYS_waitid,
                                 SYS_getuid, SYS_rt_sigpending, SYS_rt_sigprocmask, SYS_geteuid};
  return outcome == -ENOENT || (call.number == SYS_read && outcome == 0) ||
         (call.number == SYS_kill && call.as_int(1) == 0) || reads_clock(call.number) ||
         std::ranges::count(kQuestions, call.number) > 0;
}

// Returns how much the call adds to a thread's empty polls. 0 ends the row.
int weight_as_poll(const Arguments& call, Outcome outcome) {
  if (has_found_nothing(call.number, outcome)) return kWeightOfPoll;
  return may_poll(call, outcome) ? 1 : 0;
}

// Loops that poll or measure themselves make these calls, too.
bool only_passes_time(long number) {
  return reads_clock(number) || number == SYS_sched_yield || number == SYS_getcpu;
}

void account_for_time(Thread& thread, Instant began) {
  Clocks& clocks = thread.kernel.clocks;
  if (thread.clock_reads != clocks.page().reads) thread.process.growing_work.on_clock_read();
  thread.clock_reads = clocks.page().reads;
  const Duration used = clocks.now() - began;
  thread.processor_time += used;
  thread.process.processor_time += used;
}

void make_call_again(Tracee& tracee) {
  tracee.answer(tracee.call_number());
  user_regs_struct registers = tracee.registers();
  registers.rip -= kCallInstructionBytes;
  tracee.set_registers(registers);
}

std::string say_whereabouts(Thread& thread) {
  constexpr std::size_t kShownFrames = 10;
  std::string text =
      fmt::format("{}, whose thread {} calls {}()", thread.process.executable, thread.id,
                  thread.kernel.upper.call_name(thread.tracee().call_number()));
  std::vector<SourceLine> stack = thread.kernel.upper.stack_of(thread);
  stack.resize(std::min(stack.size(), kShownFrames));
  for (const SourceLine& frame : stack) {
    text += fmt::format("\n    {}{}at {}", frame.function, frame.function.empty() ? "" : " ",
                        frame.brief());
  }
  return text;
}

// Marks a thread as waiting, however its wait ends.
class WaitScope {
 public:
  WaitScope(Thread& thread, Deadline deadline) : thread_(thread) {
    thread.waits_until = deadline;
    thread.waits_since = thread.kernel.machine.world().now();
  }
  ~WaitScope() { thread_.waits_until.reset(); }
  WaitScope(const WaitScope&) = delete;
  WaitScope& operator=(const WaitScope&) = delete;

 private:
  Thread& thread_;
};

// Wakes a thread when a description changes or is closed.
class WakingWatcher final : public ChangeWatcher {
 public:
  WakingWatcher(Description& source, WaitQueue& wakeups) : source_(&source), wakeups_(wakeups) {
    source.add_watcher(*this);
  }
  ~WakingWatcher() override {
    if (source_ != nullptr) source_->remove_watcher(*this);
  }
  WakingWatcher(const WakingWatcher&) = delete;
  WakingWatcher& operator=(const WakingWatcher&) = delete;

  void on_change(std::uint32_t /*events*/) override { wakeups_.notify_all(); }
  void on_gone() override {
    source_ = nullptr;
    wakeups_.notify_all();
  }

 private:
  Description* source_;
  WaitQueue& wakeups_;
};

// A wait that ends long after its deadline has been through a pause. Linux accepts connections
// meanwhile, and then runs the threads in any order. Here they would run in the order of their
// wake-ups, so a short timer would always win against a request. Returns how much longer the
// thread is to wait.
Duration race_after_pause(Kernel& kernel, Instant began, Deadline deadline) {
  using namespace std::chrono_literals;
  if (deadline.at <= began || deadline.at > kernel.env.clock.now() - 100ms) return {};
  constexpr Duration kDelays[] = {0us, 0us, 50us, 1ms};
  const std::uint64_t choice =
      kernel.machine.world()
          .choices()
          .stream(stream_name(sim::StreamKind::resume, kernel.machine.name()))
          .rarely(900'000, std::size(kDelays));
  if (choice > 0) kernel.env.scheduler.yield();
  return kDelays[choice];
}

int lowest_signal(std::uint64_t mask) {
  return mask == 0 ? 0 : std::countr_zero(mask) + 1;
}

}  // namespace

Thread::Thread(Process& its_process, std::unique_ptr<Tracee> its_tracee, int its_id)
    : process(its_process),
      kernel(its_process.kernel),
      id(its_id),
      tracee_(std::move(its_tracee)),
      busy_waits_(*this),
      preemption_(*this),
      wakeups_(kernel.env.scheduler) {
  scheduling.set_affinity(kernel.resources.usable_processors());
}

std::unique_ptr<Tracee> Thread::move_to(std::unique_ptr<Tracee> tracee) {
  CHECK(tracee != nullptr);
  robust_list = clear_at_end = 0;
  return std::exchange(tracee_, std::move(tracee));
}

void Thread::live() {
  // The moment of a silent stop depends on the real clock, so nothing may happen there.
  bool is_at_fixed_point = true;
  while (!is_over) {
    if (is_at_fixed_point) {
      process.wait_until_it_may_run();
      if (!tracee_->is_given_signal() && !tracee_->has_more_to_tell()) take_signal();
      busy_waits_.begin_turn();
      kernel.clocks.begin_turn();
      kernel.clocks.page().processor = scheduling.processor;
      kernel.clocks.page().reads = clock_reads;
      kernel.clocks.page().may_read_slowly = kernel.clocks.now() >= process.may_read_slowly_at;
    }
    const Tracee::Stop stop = run_turn();
    const ThreadHooks::Taken taken = offer_to_hooks(stop);
    is_at_fixed_point = taken != ThreadHooks::Taken::unseen;
    if (taken != ThreadHooks::Taken::no) continue;
    switch (stop) {
      case Tracee::Stop::call:
        spend_time_of_call();
        busy_waits_.on_call();
        answer_call();
        break;
      case Tracee::Stop::signal:
        on_real_signal();
        break;
      case Tracee::Stop::breakpoint:
        busy_waits_.on_breakpoint();
        break;
      case Tracee::Stop::silent:
        is_at_fixed_point = busy_waits_.on_silence();
        break;
      case Tracee::Stop::ended:
        // The real kernel ends a process whose fault finds its signal blocked or ignored.
        if (const int signal = tracee_->end_signal(); signal != SIGKILL && signal != 0) {
          process.crash_here(signal, "ended by " + name_of_signal(signal));
        }
        kernel.give_up_for_host(
            fmt::format("{} was killed from outside the simulation", process.executable));
        process.end_here(SIGKILL);
    }
  }
}

Tracee::Stop Thread::run_turn() {
  if (DebugHooks* const debugger = DebugHooks::present()) debugger->before_run(*this);
  const Instant began = kernel.clocks.now();
  const Tracee::Stop stop = tracee_->run(busy_waits_.looks());
  account_for_time(*this, began);
  return stop;
}

ThreadHooks::Taken Thread::offer_to_hooks(Tracee::Stop stop) {
  using Taken = ThreadHooks::Taken;
  if (stop != Tracee::Stop::call && stop != Tracee::Stop::signal) return Taken::no;
  for (const auto& each : kernel.hooks) {
    const Taken taken = stop == Tracee::Stop::call ? each->on_call(*this) : each->on_signal(*this);
    if (taken != Taken::no) return taken;
  }
  return Taken::no;
}

void Thread::spend_time_of_call() {
  const Instant began = kernel.clocks.now();
  kernel.clocks.spend(Clocks::kTimeOfCall);
  if (reads_clock(tracee_->call_number())) read_clock(kernel.clocks.page());
  account_for_time(*this, began);
}

void Thread::answer_call() {
  const Arguments call = {.number = tracee_->call_number(), .values = tracee_->call_arguments()};
  if (!only_passes_time(call.number)) end_clock_reads();
  kernel.clocks.end_turn();
  process.wait_until_it_may_run();
  present_call_ = call.number;
  ++calls;
  if (const auto interrupt = sim::Interruption::handler.load()) interrupt(say_whereabouts(*this));
  if (call.number != SYS_sched_yield) yields_in_a_row = 0;
  const Instant began = kernel.clocks.now();
  if (DebugHooks* const debugger = DebugHooks::present()) debugger->on_call(*this);
  const Outcome outcome = kernel.upper.dispatch(*this, call);
  present_call_ = -1;
  last_outcome = outcome;
  const bool is_interrupted = outcome == kInterrupted || outcome == kEndsWait;
  if (std::exchange(repeats_call_, false) && is_interrupted) {
    make_call_again(*tracee_);
  } else if (is_interrupted && mask_address_ != 0) {
    end_wait_with_mask();
  } else if (is_interrupted) {
    tracee_->interrupt(outcome == kInterrupted);
  } else if (outcome == kLetGo && !is_over && pending_signals() != 0) {
    // The call may block or unblock a pending signal, so it has to end before that is looked at.
    tracee_->execute();
  } else if (outcome != kLetGo && outcome != kIsAnswered) {
    CHECK(outcome > kLetGo);
    tracee_->answer(outcome);
  }
  mask_address_ = 0;
  if (is_over || is_interrupted) return;
  const int weight = weight_as_poll(call, outcome);
  if (weight > 0 || !only_passes_time(call.number)) {
    const bool has_waited = kernel.clocks.now() - began >= kLongestPollPause;
    empty_polls_ = !has_waited && weight > 0 ? empty_polls_ + weight : 0;
    slow_down_polling();
  }
  for (const auto& each : kernel.hooks) each->after_call(*this);
  preemption_.after_call();
}

// A thread that polls again and again waits for something. It pauses longer and longer, so that a
// second of waiting costs ten thousand calls and not a million.
void Thread::slow_down_polling() {
  constexpr int kFreePolls = 32 * kWeightOfPoll, kPollsPerMicrosecond = 2 * kWeightOfPoll;
  if (empty_polls_ <= kFreePolls) return;
  const Duration pause = Clocks::kTimeOfCall * ((empty_polls_ - kFreePolls) / kPollsPerMicrosecond);
  if (pause >= kLongestPollPause) empty_polls_ -= kWeightOfPoll;
  processor_time += pause;
  process.processor_time += pause;
  kernel.env.scheduler.sleep_until(kernel.clocks.in(pause).at);
}

void Thread::end_clock_reads() {
  if (std::exchange(clock_reads, 0) <= kLastQuickRead || !kernel.clocks.page().may_read_slowly) {
    return;
  }
  process.may_read_slowly_at = kernel.clocks.now() + kTimeBetweenSlowReads;
}

std::string Thread::occupation() {
  const std::string place = place_of(*this, tracee_->registers().rip);
  return is_in_call()
             ? fmt::format("is in {}() at {}", kernel.upper.call_name(present_call_), place)
             : "is at " + place;
}

// --- waiting ---

Outcome Thread::wait(const std::function<Outcome()>& attempt, Deadline deadline,
                     Outcome when_late) {
  return wait_on(nullptr, attempt, deadline, when_late);
}

Outcome Thread::wait_on(const Sources& sources, const std::function<Outcome()>& attempt,
                        Deadline deadline, Outcome when_late) {
  while (true) {
    process.wait_until_it_may_run();
    const Outcome outcome = attempt();
    if (outcome != -EAGAIN) return outcome;
    if (has_signal()) return kInterrupted;
    {
      const WaitScope scope(*this, deadline);
      const Instant began = kernel.env.clock.now();
      const bool has_changed = wait_for_change(sources, deadline);
      const Duration delay = race_after_pause(kernel, began, deadline);
      if (delay > Duration()) kernel.env.scheduler.sleep_for(delay);
      if (has_changed) continue;
    }
    const Outcome last = attempt();
    return last == -EAGAIN ? when_late : last;
  }
}

bool Thread::wait_for_change(const Sources& sources, Deadline deadline) {
  if (!sources || !kernel.is_crowded()) return kernel.wait_for_change(deadline);
  std::list<WakingWatcher> watchers;
  for (Description* const source : sources()) {
    if (source != nullptr) watchers.emplace_back(*source, wakeups_);
  }
  return wakeups_.wait(deadline);
}

Thread::Wakeup Thread::sleep(Deadline deadline) {
  const WaitScope scope(*this, deadline);
  is_woken_ = false;
  while (!is_woken_) {
    if (has_signal()) return Wakeup::signal;
    const Instant began = kernel.env.clock.now();
    if (wakeups_.wait(deadline)) continue;
    // The waker of a futex lets no time pass until this thread has run, so it must end the delay.
    const Duration delay = race_after_pause(kernel, began, deadline);
    if (delay > Duration() && !is_woken_)
      (void)wakeups_.wait(Deadline::in(kernel.env.clock, delay));
    if (!is_woken_) return Wakeup::late;
  }
  return Wakeup::woken;
}

void Thread::repeat_call() {
  CHECK(waits_until.has_value());
  repeats_call_ = true;
  look_at_signals();
  kernel.changed();
}

void Thread::wake() {
  CHECK(!is_over);
  is_woken_ = true;
  wakeups_.notify_all();
}

// A thread gets its signals here. The real kernel knows which signals it blocks, and builds the
// frames of its handlers. The simulator decides which thread gets which signal, and when.

std::uint64_t Thread::pending_signals() const {
  return signals.mask() | process.signals.mask();
}

std::optional<siginfo_t> Thread::take_one_of(std::uint64_t mask) {
  for (PendingSignals* const pending : {&signals, &process.signals}) {
    if (const int signal = lowest_signal(pending->mask() & mask)) return pending->take(signal);
  }
  return std::nullopt;
}

int Thread::next_signal() {
  if (pending_signals() == 0) return 0;
  const std::uint64_t blocked = mask_address_ != 0 ? mask_ : tracee_->blocked_signals();
  for (PendingSignals* const pending : {&signals, &process.signals}) {
    while (const int signal = lowest_signal(pending->mask() & ~blocked)) {
      if (!process.ignores(signal)) return signal;
      pending->discard(signal_bit(signal));
    }
  }
  return 0;
}

bool Thread::has_signal() {
  return repeats_call_ || next_signal() != 0;
}

void Thread::raise(int signal) {
  siginfo_t about = {};
  about.si_signo = signal;
  about.si_pid = process.id;
  about.si_uid = process.credentials.user.real;
  process.signal(about, this);
}

bool Thread::wait_with_mask(std::uint64_t address) {
  if (address == 0) return true;
  const auto mask = read_value<std::uint64_t>(*tracee_, address);
  if (!mask) return false;
  mask_ = *mask & ~kUnblockableSignals;
  mask_address_ = address;
  return true;
}

siginfo_t Thread::take(int signal) {
  const std::optional<siginfo_t> about = take_one_of(signal_bit(signal));
  CHECK(about.has_value());
  if (process.disposition(signal).handler != Disposition::kDefault) return *about;
  const std::string why = "ended by " + name_of_signal(signal);
  if (!means_crash(signal) || about->si_pid != process.id) process.end_here(signal, why);
  process.crash_here(signal, why, *this, "");
}

void Thread::send(int signal) {
  tracee_->stop_for_ptrace();
  CHECK(syscall(SYS_tgkill, process.real_id, tracee_->id(), signal) == 0);
}

void Thread::take_signal() {
  const int signal = next_signal();
  if (signal == 0) return;
  const siginfo_t about = take(signal);
  // A signal can be handed to a traced thread only when the real kernel is about to deliver it.
  send(signal);
  while (true) {
    const Tracee::Stop stop = tracee_->run();
    if (stop == Tracee::Stop::signal && tracee_->stop_signal() == signal) break;
    CHECK(stop != Tracee::Stop::ended && stop != Tracee::Stop::call);
  }
  deliver(about);
}

// The real kernel does the last moment of the wait: it knows how to bring back the thread's own
// mask after the handler.
void Thread::end_wait_with_mask() {
  const int signal = next_signal();
  CHECK(signal != 0);
  const siginfo_t about = take(signal);
  send(signal);
  user_regs_struct registers = tracee_->registers();
  const user_regs_struct before = registers;
  registers.orig_rax = SYS_rt_sigsuspend;
  registers.rdi = mask_address_;
  registers.rsi = sizeof mask_;
  tracee_->set_registers(registers);
  tracee_->execute();
  // A system call keeps the registers of its arguments.
  registers = tracee_->registers();
  registers.rdi = before.rdi;
  registers.rsi = before.rsi;
  tracee_->set_registers(registers);
  while (tracee_->run() != Tracee::Stop::signal) CHECK(!tracee_->has_ended());
  CHECK(tracee_->stop_signal() == signal);
  deliver(about);
}

// Only the thread's own instructions can have caused it: all other signals are simulated.
void Thread::on_real_signal() {
  if (DebugHooks* const debugger = DebugHooks::present(); debugger && debugger->on_trap(*this))
    return;
  if (emulate_instruction(*this)) return;
  siginfo_t about = {};
  CHECK(ptrace(PTRACE_GETSIGINFO, tracee_->id(), nullptr, &about) == 0);
  const int signal = about.si_signo;
  // Somebody outside the simulation has sent it.
  if (!means_crash(signal)) return;
  if (process.disposition(signal).handler > Disposition::kIgnore) return deliver(about);
  if (DebugHooks* const debugger = DebugHooks::present()) debugger->on_crash(*this, signal);
  const std::uint64_t address = tracee_->registers().rip;
  const std::string place = place_of(*this, address);
  const std::string function = kernel.upper.function_of(*this);
  const std::string how = fmt::format("ended by {} at {}{}{}", name_of_signal(signal), place,
                                      function.empty() ? "" : " in ", function);
  const bool is_in_file = kernel.upper.mapped_at(process, address).has_value();
  process.crash_here(signal, how, *this, function.empty() && is_in_file ? place : function);
}

void Thread::deliver(const siginfo_t& about) {
  Disposition& how = process.disposition(about.si_signo);
  CHECK(how.handler > Disposition::kIgnore);
  if ((how.flags & SA_RESETHAND) != 0) how.handler = Disposition::kDefault;
  siginfo_t told = about;
  CHECK(ptrace(PTRACE_SETSIGINFO, tracee_->id(), nullptr, &told) == 0);
  tracee_->give_signal(about.si_signo);
}

}  // namespace keelson::packaged

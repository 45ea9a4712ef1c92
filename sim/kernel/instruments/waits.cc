// Finds out what threads wait for, and which of them only loop, for hangs.h.
// Tested by tests/tools/test_hangs.py and tests/scenarios/programs/test_causes_in_reports.py.
#include <fmt/format.h>
#include <linux/futex.h>
#include <sys/syscall.h>

#include <algorithm>
#include <map>
#include <set>

#include "core/base/check.h"
#include "sim/kernel/calls/table.h"
#include "sim/kernel/channel.h"
#include "sim/kernel/core/job.h"
#include "sim/kernel/descriptors/pipe.h"
#include "sim/kernel/files/regular_file.h"
#include "sim/kernel/hangs.h"
#include "sim/kernel/instruments/process_code.h"
#include "sim/kernel/network/inet_socket.h"
#include "sim/kernel/tracing/memory.h"
#include "sim/machine.h"
#include "sim/world.h"

namespace keelson::packaged {

namespace {

std::vector<Thread*> living_threads(const Process& process) {
  std::vector<Thread*> living;
  for (const auto& [id, thread] : process.threads()) {
    if (!process.is_ending() && !thread->is_over && !thread->tracee().has_ended()) {
      living.push_back(thread.get());
    }
  }
  return living;
}

bool waits_for_ever(const Thread& thread) {
  return thread.waits_until && thread.waits_until->is_never();
}

bool is_at_futex(const Thread& thread) {
  return thread.waits_until && thread.tracee().call_number() == SYS_futex;
}

// Returns the thread for whose end this one waits, or 0.
int joined_thread(const Thread& thread) {
  CHECK(is_at_futex(thread));
  for (const auto& [id, other] : thread.process.threads()) {
    if (other->clear_at_end == thread.tracee().call_arguments()[0] && id != thread.id) return id;
  }
  return 0;
}

// Returns 0 unless the futex looks like a locked mutex of glibc, which notes its owner.
int owner_of_mutex(const Thread& thread) {
  CHECK(is_at_futex(thread));
  struct Mutex {
    std::uint32_t word, depth, owner, users, kind;
  };
  constexpr std::uint32_t kContended = 2, kKinds = 1024, kIds = 1 << 22;
  const auto mutex = read_value<Mutex>(thread.tracee(), thread.tracee().call_arguments()[0]);
  if (!mutex || mutex->users == 0 || mutex->kind >= kKinds || mutex->owner >= kIds) return 0;
  const bool is_locked = mutex->word == kContended || mutex->word == (mutex->owner | FUTEX_WAITERS);
  return is_locked ? static_cast<int>(mutex->owner) : 0;
}

int awaited_thread(const Thread& thread) {
  if (!is_at_futex(thread) || !waits_for_ever(thread)) return 0;
  const int owner = owner_of_mutex(thread);
  return owner != 0 ? owner : joined_thread(thread);
}

std::vector<int> find_circle(std::map<int, int> awaited) {
  while (!awaited.empty()) {
    std::vector<int> path = {awaited.begin()->first};
    while (const auto step = awaited.extract(path.back())) {
      const auto again = std::ranges::find(path, step.mapped());
      if (again != path.end()) return {again, path.end()};
      path.push_back(step.mapped());
    }
  }
  return {};
}

// TCP has timers of its own, and the disk ends asynchronous requests.
bool may_be_woken_from_outside(const Thread& thread) {
  const long call = thread.tracee().call_number();
  if (call == SYS_futex || call == SYS_wait4 || call == SYS_waitid) return false;
  const DescriptorTable& open = thread.process.descriptors;
  return !thread.process.aio_contexts.empty() || std::ranges::any_of(open.numbers(), [&](int each) {
    return open.find_as<InetSocket>(each) != nullptr;
  });
}

std::string say_futex(Thread& thread, const std::vector<SourceLine>& stack, const Unwinder& names) {
  const std::string name = names.name_of(thread.tracee().call_arguments()[0]);
  if (const int owner = owner_of_mutex(thread)) {
    const char* const holds = owner == thread.id                            ? "itself holds"
                              : thread.kernel.find_thread(owner) != nullptr ? "holds"
                                                                            : "held when it ended";
    return fmt::format("waits for the mutex {}, which thread {} {}", name, owner, holds);
  }
  if (const int joined = joined_thread(thread))
    return fmt::format("waits for the end of thread {}", joined);
  constexpr std::pair<const char*, const char*> kByFunction[] = {{"_cond_", "condition variable"},
                                                                 {"Condvar", "condition variable"},
                                                                 {"rwlock", "read-write lock"},
                                                                 {"barrier", "barrier"},
                                                                 {"sem_", "semaphore"},
                                                                 {"mutex", "mutex"}};
  for (const SourceLine& frame : stack) {
    if (frame.author == Author::user) break;
    for (const auto& [part, kind] : kByFunction) {
      if (!frame.function.contains(part)) continue;
      return fmt::format("waits for the {} at {}", kind, name);
    }
  }
  return "waits for the futex at " + name;
}

std::string say_wait(Thread& thread, const std::vector<SourceLine>& stack, const Unwinder& names) {
  if (thread.process.is_stopped()) return "is stopped by a signal";
  if (!thread.is_in_call()) return "runs";
  const long call = thread.tracee().call_number();
  if (call == SYS_nanosleep || call == SYS_clock_nanosleep) return "sleeps";
  if (call == SYS_wait4 || call == SYS_waitid) return "waits for a child process";
  const char* const limit = thread.waits_until && !waits_for_ever(thread) ? ", with a timeout" : "";
  if (is_at_futex(thread)) return say_futex(thread, stack, names) + limit;
  constexpr long kOnDescriptor[] = {SYS_read,    SYS_readv,    SYS_write,   SYS_writev, SYS_flock,
                                    SYS_fcntl,   SYS_recvfrom, SYS_recvmsg, SYS_sendto, SYS_sendmsg,
                                    SYS_connect, SYS_accept,   SYS_accept4};
  const auto file =
      thread.process.descriptors.find(static_cast<int>(thread.tracee().call_arguments()[0]));
  const bool has_file = file && std::ranges::count(kOnDescriptor, call) > 0;
  return fmt::format("waits in {}(){}{}", thread.kernel.upper.call_name(call),
                     has_file ? " on " + file->name() : "", limit);
}

class LoopHooks final : public ThreadHooks {
 public:
  Taken on_call(Thread& thread) override {
    if (thread.calls < kUnwatchedCalls) return Taken::no;
    Row& row = rows_[thread.id];
    row.call_began = thread.kernel.clocks.now();
    row.least_progress = least_progress(thread, row);
    return Taken::no;
  }

  void after_call(Thread& thread) override {
    constexpr Duration kLeastWait = std::chrono::microseconds(50);
    constexpr Duration kSlowedCall = std::chrono::milliseconds(1);
    if (thread.calls <= kUnwatchedCalls) return;
    Kernel& kernel = thread.kernel;
    Row& row = rows_[thread.id];
    const bool has_waited = kernel.clocks.now() - row.call_began >= kLeastWait;
    if (has_waited || thread.last_outcome >= row.least_progress) row = {};
    if (++row.calls < kUnwatchedCalls) return;
    const auto most = watcher->calls_of_loop(kernel.machine, thread.process.job.program.name);
    if (!most || row.calls < *most) return;
    watcher->on_loop(kernel.machine, thread.id, row.slowed += kSlowedCall);
    kernel.env.scheduler.sleep_until(kernel.clocks.in(kSlowedCall).at);
  }

  LoopWatcher* watcher = nullptr;

 private:
  static constexpr std::uint64_t kUnwatchedCalls = 1000;  // So most threads cost nothing here.
  static constexpr Outcome kNoProgress = INT64_MAX;

  // A thread's calls since it last waited or made progress.
  struct Row {
    std::uint64_t calls = 0;
    Duration slowed = {};
    Instant call_began = {};
    Outcome least_progress = kNoProgress;  // It belongs to the present call.
    bool has_sent_byte = false;
  };

  // Returns the least outcome with which the call has made progress. Printing is none, since a loop
  // may well log its error in each round.
  Outcome least_progress(const Thread& thread, Row& row) {
    constexpr long kReads[] = {SYS_read,     SYS_readv,   SYS_pread64,  SYS_preadv,
                               SYS_recvfrom, SYS_recvmsg, SYS_recvmmsg, SYS_splice};
    constexpr long kWrites[] = {SYS_write,   SYS_writev,   SYS_pwrite64,
                                SYS_pwritev, SYS_sendfile, SYS_sendto,
                                SYS_sendmsg, SYS_sendmmsg, SYS_copy_file_range};
    const long number = thread.tracee().call_number();
    const auto arguments = thread.tracee().call_arguments();
    const bool reads = std::ranges::count(kReads, number) > 0;
    if (!reads && std::ranges::count(kWrites, number) == 0)
      return row.calls >= kUnwatchedCalls && names_new_path(thread) ? -ENOENT : kNoProgress;
    const auto descriptor = static_cast<int>(arguments[0]);
    const DescriptorTable& open = thread.process.descriptors;
    if (open.find_as<RegularFile>(descriptor) || open.find_as<InetSocket>(descriptor)) return 1;
    if (descriptor == 2 || !(open.find_as<PipeEnd>(descriptor) || open.find_as<Socket>(descriptor)))
      return kNoProgress;
    // An event loop wakes itself with one byte, but a shell also reads its input so.
    row.has_sent_byte |= !reads;
    return row.has_sent_byte ? 2 : 1;
  }

  bool names_new_path(const Thread& thread) {
    constexpr std::size_t kMostPaths = 100'000;
    const Tracee& tracee = thread.tracee();
    const std::size_t position = system_call(tracee.call_number()).arguments.find('s');
    if (position == std::string_view::npos) return false;
    if (paths_.size() == kMostPaths) paths_.clear();
    return paths_.insert(read_text(tracee, tracee.call_arguments()[position]).value_or("")).second;
  }

  std::set<std::string> paths_;
  std::map<int, Row> rows_;
};

}  // namespace

std::optional<Standstill> find_standstill(const sim::Machine& machine) {
  Kernel* const kernel = kernel_of(machine);
  if (kernel == nullptr) return std::nullopt;
  CHECK(kernel->running_timers >= 0);
  Standstill found{.circle = {}, .is_total = kernel->running_timers == 0, .since = {}};
  std::map<int, int> awaited;
  for (const auto& [id, process] : kernel->processes()) {
    for (const Thread* const thread : living_threads(*process)) {
      found.is_total =
          found.is_total && waits_for_ever(*thread) && !may_be_woken_from_outside(*thread);
      found.since = std::max(found.since, thread->waits_since);
      awaited[thread->id] = awaited_thread(*thread);
    }
  }
  found.circle = find_circle(awaited);
  if (awaited.empty() || (!found.is_total && found.circle.empty())) return std::nullopt;
  if (!found.is_total) found.since = {};
  for (const int id : found.circle)
    found.since = std::max(found.since, kernel->find_thread(id)->waits_since);
  return found;
}

std::vector<ProcessState> inspect_processes(const sim::Machine& machine) {
  const Kernel* const kernel = kernel_of(machine);
  if (kernel == nullptr) return {};
  std::vector<ProcessState> all;
  for (const auto& [id, process] : kernel->processes()) {
    const std::vector<Thread*> threads = living_threads(*process);
    if (threads.empty() || process->executable.empty()) continue;
    all.push_back({id, process->job.program.name, process->executable, process->loaded.command_line,
                   runtime_of(*process)});
    Unwinder unwinder(loaded_code(*process));
    for (Thread* const thread : threads) {
      const bool is_named = thread->name != threads.front()->name;
      ThreadState state{.name = fmt::format("thread {}{}", thread->id,
                                            is_named ? fmt::format(" ({})", thread->name) : ""),
                        .stack = unwinder.stack_of(thread->tracee())};
      state.state = say_wait(*thread, state.stack, unwinder);
      all.back().threads.push_back(std::move(state));
    }
  }
  return all;
}

// Implements watch_loops() of hangs.h.

void watch_loops(const sim::Machine& machine, LoopWatcher& watcher) {
  Kernel* const kernel = kernel_of(machine);
  CHECK(kernel != nullptr);
  hooks_of<LoopHooks>(*kernel).watcher = &watcher;
}

}  // namespace keelson::packaged

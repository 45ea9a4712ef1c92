// Tested by tests/sim/kernel/program_test.cc.
#include "sim/kernel/core/kernel.h"

#include <sys/epoll.h>
#include <sys/wait.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "core/base/check.h"
#include "sim/kernel/container.h"
#include "sim/kernel/core/hooks.h"
#include "sim/kernel/core/job.h"
#include "sim/machine.h"
#include "sim/stream_table.h"
#include "sim/world.h"

namespace keelson::packaged {

// Even a needless wake-up counts in the choices of the schedule. So doing without them is a choice,
// which every seed makes, and which the .repro files of 0.6.0 and before lack.
bool Kernel::wait_for_change(Deadline deadline) {
  constexpr int kFewWaiters = 16;
  struct Leaving {
    ~Leaving() { --waiters; }
    int& waiters;
  } const leaving{++waiters_for_change_};
  if (waiters_for_change_ > kFewWaiters && !is_crowded_) {
    sim::Choices& choices = machine.world().choices();
    is_crowded_ =
        choices.stream(stream_name(sim::StreamKind::wakes, machine.name())).chance(1'000'000) ||
        choices.fixed_count() == 0;
  }
  return changes_.wait(deadline);
}

void Kernel::spawn(std::string name, Task body) {
  if (!is_ending_ && !env.scheduler.is_halted()) fibers_.spawn(std::move(name), std::move(body));
}

Outcome Kernel::unsupported(const std::string& what, Outcome error) {
  CHECK(error < 0 && !processes_.empty());
  if (!unsupported_.insert(what).second) return error;
  env.log.event("kernel", "not supported by the simulator: " + what);
  processes_.begin()->second->job.observer.on_unsupported(what);
  return error;
}

void Kernel::give_up_for_host(const std::string& why) {
  for (const auto& [id, process] : processes_) process->job.observer.on_host_trouble();
  give_up(why);
}

void Kernel::give_up(const std::string& why) {
  for (const auto& [id, process] : processes_) {
    if (id != process->job.first_process) continue;
    process->job.observer.on_limit(why);
    process->end(SIGKILL, why);
  }
}

// Random bytes are no decisions: shrinking a run must not turn them into zeros, on which programs
// draw again for ever. Identifiers are unique, and one draw ties them to the seed.
void Kernel::fill_randomly(std::span<char> into) {
  const std::uint64_t seed = random_->below(UINT64_MAX);
  std::uint64_t state = hash64(env.random.identifier(), seed);
  for (std::size_t at = 0; at < into.size(); at += sizeof state) {
    state = hash64({reinterpret_cast<const char*>(&at), sizeof at}, state);
    std::memcpy(into.data() + at, &state, std::min(sizeof state, into.size() - at));
  }
}

// --- processes ---

Process& Kernel::add_process(Job& job) {
  const auto& container = job.program.container;
  const bool is_init = container && container->role == Role::entrypoint && job.first_process == 0 &&
                       !processes_.contains(1);
  const int id = is_init ? 1 : next_id();
  auto& process = processes_[id];
  CHECK(process == nullptr);
  process = std::make_unique<Process>(*this, job, id);
  return *process;
}

Process* Kernel::find_process(int id) {
  const auto found = processes_.find(id);
  return found == processes_.end() ? nullptr : found->second.get();
}

Thread* Kernel::find_thread(int id) {
  for (const auto& [process_id, process] : processes_) {
    if (Thread* const thread = process->find_thread(id)) return thread;
  }
  return nullptr;
}

std::size_t Kernel::thread_count() const {
  std::size_t count = 0;
  // A process that has ended keeps its id until it is waited for.
  for (const auto& [id, process] : processes_) {
    count += std::max<std::size_t>(process->threads().size(), 1);
  }
  return count;
}

void Kernel::forget(const Job& job) {
  std::vector<int> ids;
  for (const auto& [id, process] : processes_) {
    if (&process->job == &job) ids.push_back(id);
  }
  // A fiber that unwinds may still refer to another process.
  for (const int id : ids) processes_.at(id)->halt();
  for (const int id : ids) {
    if (DebugHooks* const debugger = DebugHooks::present()) debugger->on_end(*processes_.at(id));
    const auto removed = processes_.extract(id);
    CHECK(!removed.empty());
  }
}

void Kernel::watch_processes(std::weak_ptr<Description> description) {
  std::erase_if(watchers_, [](const auto& each) { return each.expired(); });
  watchers_.push_back(std::move(description));
}

void Kernel::on_signal() {
  for (const auto& each : watchers_) {
    const auto description = each.lock();
    if (description && description->ready() != 0) description->changed(EPOLLIN);
  }
  changed();
}

void Kernel::on_end(Process& process) {
  CHECK(process.has_ended());
  counts.processor_time_of_ended += process.processor_time;
  if (DebugHooks* const debugger = DebugHooks::present()) debugger->on_end(process);
  if (process.id == process.job.first_process) {
    const int status = process.wait_status();
    process.job.exit = {
        .status = WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status),
        .why = process.why()};
    process.job.ended.set();
  }
  adopt_children_of(process);
  tell_parent(process);
  on_signal();
}

void Kernel::adopt_children_of(const Process& process) {
  const Process* adopter = find_process(process.parent);
  while (adopter != nullptr && !adopter->adopts_orphans) adopter = find_process(adopter->parent);
  for (auto next = processes_.begin(); next != processes_.end();) {
    Process& child = *next->second;
    ++next;
    if (child.parent != process.id) continue;
    child.parent = adopter != nullptr ? adopter->id : 1;
    child.signal_at_end = SIGCHLD;
    if (child.has_ended()) {
      tell_parent(child);
    } else if (child.signal_at_parents_end != 0) {
      child.signal(signal_from_kernel(child.signal_at_parents_end));
    }
  }
}

void Kernel::tell_parent(Process& process) {
  Process* const parent = find_process(process.parent);
  if (parent == nullptr) return forget(process.id);
  siginfo_t about = process.about_status(process.wait_status());
  about.si_signo = process.signal_at_end;
  if (about.si_signo >= 1 && about.si_signo <= kSignals) parent->signal(about);
  const Disposition& how = parent->disposition(SIGCHLD);
  if (how.handler == Disposition::kIgnore || (how.flags & SA_NOCLDWAIT) != 0) forget(process.id);
}

}  // namespace keelson::packaged

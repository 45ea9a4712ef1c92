// A test passes each race only a few times, so a process with threads needs a *close search*. An
// observer asks for it call by call (sim/kernel/caller.h), or by a rate of one half or more. It has
// two kinds, which would disturb each other in one run:
//
// * A walk may stop the thread before each *second access*: a write to memory that the thread has
//   used since its last call. That is where a lost update, or the "act" of check-then-act, happens.
// * At the highest rates, a stop is thousands of instructions away, as an interpreter needs for a
//   few lines. The thread then stays slow, so that others can overtake it at the interpreter's
//   lock.
//
// Tested by tests/sim/kernel/planted_bugs_test.py and tests/tools/test_races.py.
#include "sim/kernel/core/preemption.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>

#include "core/base/check.h"
#include "sim/kernel/caller.h"
#include "sim/kernel/core/hooks.h"
#include "sim/kernel/core/injection.h"
#include "sim/kernel/core/job.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/core/thread.h"
#include "sim/kernel/tracing/memory.h"
#include "sim/kernel/tracing/memory_access.h"
#include "sim/machine.h"
#include "sim/stream_table.h"
#include "sim/world.h"

namespace keelson::packaged {

namespace {

constexpr Duration kShortestWait = std::chrono::microseconds(100);
constexpr Duration kRest = std::chrono::milliseconds(20);

constexpr std::uint32_t kWalksPerMillion = 500'000;
constexpr std::uint32_t kFarStopsPerMillion = 900'000;
// From this rate on, a young thread has no rest. The rates of services are lower.
constexpr std::uint32_t kRestlessPerMillion = 50'000;
constexpr std::uint64_t kCallsOfYoungThread = 32;

constexpr std::uint64_t kStepsOfWalk = 2560;
// A far stop is 2,048 to 16,384 instructions away.
constexpr std::uint64_t kPartsOfDoubling = 1024;
constexpr std::uint64_t kCloseChoices = 3 * kPartsOfDoubling;
constexpr Duration kFarWait = Caller::kFarWait;
static_assert(kCloseChoices == Caller::kFarStops && Preemption::kChoices == Caller::kPauses);

// A thread that shares its memory with nobody cannot race.
bool has_rivals(const Process& process) {
  return process.threads().size() > 1 || process.kernel.processes().size() > 1;
}

std::uint64_t single_step(Thread& thread, std::uint64_t instructions) {
  DebugHooks* const debugger = DebugHooks::present();
  const auto& hooks = thread.kernel.hooks;
  if (debugger == nullptr && std::ranges::none_of(hooks, &ThreadHooks::watches_steps)) {
    return thread.tracee().step(instructions);
  }
  thread.tracee().stop_for_ptrace();
  std::uint64_t steps = 0;
  for (;; ++steps) {
    for (const auto& each : hooks) {
      if (each->watches_steps() && !thread.tracee().has_ended()) each->between_steps(thread);
    }
    if (steps == instructions) break;
    if (!(debugger != nullptr ? debugger->step(thread) : thread.tracee().step())) break;
  }
  return steps;
}

// Returns the number of steps made. They are fewer if the thread comes to a system call.
std::uint64_t step_thread(Thread& thread, std::uint64_t instructions) {
  CHECK(instructions > 0);
  // The thread may have slept in its call, and may now read a clock.
  thread.kernel.clocks.begin_turn();
  thread.kernel.clocks.page().processor = thread.scheduling.processor;
  const std::uint64_t steps = single_step(thread, instructions);
  // Such a read advances the time, and would set it back if it were interrupted.
  const auto reads_clock = [&] {
    return thread.tracee().registers().rip - kVdsoAddress < kPageBytes;
  };
  bool has_moved = steps == instructions;
  while (has_moved && reads_clock()) has_moved = single_step(thread, 1) == 1;
  return has_moved ? steps : std::min(steps, instructions - 1);
}

// Returns the access of the next instruction, unless it is to the top of the stack.
std::optional<MemoryAccess> next_access(Thread& thread) {
  const user_regs_struct& registers = thread.tracee().registers();
  auto code = read_value<InstructionBytes>(thread.tracee(), registers.rip);
  if (!code) return std::nullopt;
  if (const DebugHooks* const debugger = DebugHooks::present()) {
    code->front() = debugger->byte_under_breakpoint(thread, registers.rip).value_or(code->front());
  }
  const std::optional<MemoryAccess> access = decode_access(*code, registers);
  constexpr std::uint64_t kRedZoneBytes = 128;
  if (!access || access->address - (registers.rsp - kRedZoneBytes) < kPageBytes) return {};
  return access;
}

void log_wait(Thread& thread, Duration wait, std::uint64_t steps) {
  thread.kernel.env.log.event(
      "preemption",
      fmt::format("thread {} waits for {} us{}, {} instructions after a call, at {}", thread.id,
                  wait / std::chrono::microseconds(1), thread.kernel.upper.source_of(thread, false),
                  steps, place_of(thread, thread.tracee().registers().rip)));
}

// On two processors even `n++` in one instruction can lose an update. The instruction gets the
// value from before the wait, as if it had loaded it then and stored its result now.
// REQUIRES: the caller executes the instruction before any other thread runs.
void wait_before(Thread& thread, const MemoryAccess& access, Duration wait) {
  const auto value = [&]() -> std::optional<std::string> {
    std::string bytes(access.size, '\0');
    return thread.tracee().read(access.address, bytes) ? std::optional(bytes) : std::nullopt;
  };
  const bool has_halves =
      access.kind == MemoryAccess::Kind::update && thread.kernel.resources.processors > 1;
  const std::optional<std::string> loaded = has_halves ? value() : std::nullopt;
  thread.kernel.env.scheduler.sleep_for(wait);
  thread.process.wait_until_it_may_run();
  if (!loaded || thread.is_over || value() == loaded) return;
  if (!thread.tracee().write(access.address, *loaded)) return;
  thread.kernel.env.log.event(
      "preemption", fmt::format("thread {} overwrites another thread's store, at {}", thread.id,
                                place_of(thread, thread.tracee().registers().rip)));
}

// Each stop is a choice of its own, so that shrinking can leave one. Returns true if there was any.
bool step_on(Thread& thread, const Caller::StopRate& rate) {
  constexpr std::uint64_t kWaits = 4;  // From 25 us to 1.6 ms.
  sim::ChoiceStream& stops = thread.kernel.machine.world().choices().stream(
      stream_name(sim::StreamKind::preemption,
                  fmt::format("{}/{}/{}", thread.kernel.machine.name(), thread.id, thread.calls)));
  std::set<std::uint64_t> used;
  bool has_stopped = false;
  for (std::uint64_t steps = 1; step_thread(thread, 1) == 1 && steps < kStepsOfWalk; ++steps) {
    const std::optional<MemoryAccess> access = next_access(thread);
    if (!access) continue;
    const bool is_first = used.insert(access->address).second;
    if (access->kind == MemoryAccess::Kind::load) continue;
    if (is_first && access->kind != MemoryAccess::Kind::update) continue;
    const std::uint64_t stop = stops.rarely(rate(thread.tracee().registers().rip), kWaits + 1);
    if (stop == 0) continue;
    has_stopped = true;
    const Duration wait = kShortestWait / 4 * (1 << 2 * (stop - 1));
    log_wait(thread, wait, steps);
    wait_before(thread, *access, wait);
    if (thread.is_over || thread.tracee().has_ended()) break;
  }
  return has_stopped;
}

// Returns false if the thread comes to a call first.
bool stop_far_away(Thread& thread, std::uint64_t nth) {
  const std::uint64_t distance = (kPartsOfDoubling + nth % kPartsOfDoubling)
                                 << (1 + nth / kPartsOfDoubling);
  if (step_thread(thread, distance) < distance) return false;
  log_wait(thread, kFarWait, distance);
  thread.kernel.env.scheduler.sleep_for(kFarWait);
  return true;
}

// The real kernel may have yet to execute the thread's call. A step does that, for a signal that
// comes during the wait must find the call done.
void wait_after_call(Thread& thread, Duration wait) {
  (void)step_thread(thread, 1);
  if (!thread.tracee().has_ended()) thread.kernel.env.scheduler.sleep_for(wait);
}

// Computing takes no time, so a first thread that goes on would do all the work of a pool, such as
// Go's, before the other threads have woken up.
void let_others_go_first(Thread& thread) {
  constexpr int kMostRounds = 64;
  const auto is_ready = [&](const auto& entry) {
    const Thread& other = *entry.second;
    return &other != &thread && !other.is_over && !other.is_in_call();
  };
  wait_after_call(thread, kShortestWait);
  int rounds = 1;
  for (; rounds < kMostRounds && std::ranges::any_of(thread.process.threads(), is_ready);
       ++rounds) {
    thread.kernel.env.scheduler.sleep_for(kShortestWait);
  }
  if (rounds > 1) thread.kernel.machine.world().ledger().injected("thread.preempt");
}

void pause_thread(Thread& thread, std::uint64_t choice) {
  const Preemption::Meaning meaning = Preemption::meaning_of(choice);
  const std::uint64_t steps = step_thread(thread, meaning.instructions);
  if (thread.tracee().has_ended()) return;
  sim::FaultLedger& ledger = thread.kernel.machine.world().ledger();
  ledger.injected("thread.preempt");
  log_wait(thread, meaning.wait, steps);
  thread.kernel.env.scheduler.sleep_for(meaning.wait);
  ledger.effective("thread.preempt");
}

class CallingThread final : public Caller {
 public:
  explicit CallingThread(Thread& thread) : thread_(thread) {
    const Process& own = thread.process;
    process = {own.id, own.parent, own.executable, own.loaded.command_line};
    thread_id = thread.id;
    threads_of_process = own.threads().size();
    processes_of_machine = thread.kernel.processes().size();
  }

  bool has_child() const override {
    return std::ranges::any_of(thread_.kernel.processes(), [this](const auto& each) {
      return each.second->parent == process.id;
    });
  }
  void wait(Duration span) override {
    CHECK(span > Duration::zero());
    wait_after_call(thread_, span);
  }
  void pause(std::uint64_t choice) override { pause_thread(thread_, choice); }
  bool stop_far_away(std::uint64_t choice) override {
    CHECK(choice < kFarStops);
    return count([&] { return packaged::stop_far_away(thread_, choice); });
  }
  void walk(const StopRate& rate) override {
    (void)count([&] { return step_on(thread_, rate); });
  }
  void let_others_go_first() override { packaged::let_others_go_first(thread_); }

 private:
  bool count(const std::function<bool()>& preempt) {
    sim::FaultLedger& ledger = thread_.kernel.machine.world().ledger();
    ledger.injected("thread.preempt");
    const bool has_waited = preempt();
    if (has_waited) ledger.effective("thread.preempt");
    return has_waited;
  }

  Thread& thread_;
};

// Returns true if the thread has stopped far away.
bool search_closely(Thread& thread, std::uint64_t choice, bool is_far) {
  CHECK(choice < kCloseChoices);
  CHECK(thread.calls > 0);
  // Steps take much real time, so the older a thread is, the fewer of its choices count.
  if (choice == 0 || choice % thread.calls >= kCallsOfYoungThread) {
    const bool is_old = thread.calls > 2 * kCallsOfYoungThread;
    if (!is_far && is_old && thread.id == thread.process.id) let_others_go_first(thread);
    return false;
  }
  CallingThread caller(thread);
  if (is_far) return caller.stop_far_away(choice);
  std::uint32_t second_accesses = 0;  // A stop gets less likely with the distance.
  caller.walk([&](std::uint64_t) { return 2'000'000 / (4 + second_accesses++); });
  return false;
}

}  // namespace

Preemption::Preemption(Thread& thread)
    : thread_(thread),
      choices_(thread.process.kernel.machine.world().choices().stream(
          stream_name(sim::StreamKind::preemption,
                      fmt::format("{}/{}", thread.process.kernel.machine.name(), thread.id)))) {}

// Each doubling of the number of instructions is as likely as the one before, up to 1024: races are
// near to system calls more often than far away.
Preemption::Meaning Preemption::meaning_of(std::uint64_t choice) {
  CHECK(choice < kChoices);
  constexpr std::uint64_t kParts = 64;  // Of a doubling.
  const std::uint64_t length = choice % kLengths;
  const std::uint64_t doublings = length / kParts;
  return {.instructions = (std::uint64_t{1} << doublings) + (length % kParts << doublings) / kParts,
          .wait = kShortestWait * (1 << 2 * (choice / kLengths))};
}

void Preemption::after_call() {
  if (thread_.process.job.program.observer) {
    CallingThread caller(thread_);
    thread_.process.job.observer.after_call(caller);
  }
  Kernel& kernel = thread_.process.kernel;
  const std::uint32_t likely = thread_.process.job.observer.preemptions_per_million();
  if (likely == 0 || !has_rivals(thread_.process)) return;
  const bool has_threads = thread_.process.threads().size() > 1;
  const bool is_close = likely >= kWalksPerMillion && has_threads;
  const std::uint64_t choice = choices_.rarely(likely, is_close ? kCloseChoices : kChoices);
  sim::World& world = kernel.machine.world();
  const bool is_resting = world.now() < rests_until_;
  if (is_close) {
    if (is_resting) return wait_after_call(thread_, kFarWait);
    const bool is_far = likely >= kFarStopsPerMillion;
    if (search_closely(thread_, choice, is_far)) rests_until_ = world.now() + kRest;
    return;
  }
  const bool is_restless =
      likely >= kRestlessPerMillion && has_threads && thread_.calls <= kCallsOfYoungThread;
  if (choice == 0 || (is_resting && !is_restless)) return;
  rests_until_ = world.now() + kRest;
  pause_thread(thread_, choice);
}

}  // namespace keelson::packaged

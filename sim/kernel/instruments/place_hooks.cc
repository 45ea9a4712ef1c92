// Implements places.h. Tested by tests/tools/test_places.py and test_races.py.
#include <fmt/format.h>
#include <sys/syscall.h>

#include <algorithm>
#include <array>
#include <utility>

#include "core/base/check.h"
#include "sim/kernel/channel.h"
#include "sim/kernel/code/code_file.h"
#include "sim/kernel/code/instructions.h"
#include "sim/kernel/core/debug_hooks.h"
#include "sim/kernel/core/injection.h"
#include "sim/kernel/core/job.h"
#include "sim/kernel/files/mappings.h"
#include "sim/kernel/instruments/agents.h"
#include "sim/kernel/instruments/process_code.h"
#include "sim/kernel/places.h"
#include "sim/kernel/tracing/memory.h"

namespace keelson::packaged {

namespace {

using Owner = Breakpoints::Owner;

// Watchers are numbered from 1.
constexpr Owner kPythonAgent = 1000;

WatchedThread as_watched(const Thread& thread) {
  const Process& own = thread.process;
  return {.machine = thread.kernel.machine,
          .program = own.job.program.name,
          .process = {own.id, own.parent, own.executable, own.loaded.command_line},
          .id = thread.id,
          .threads_of_process = own.threads().size(),
          .processes_of_machine = thread.kernel.processes().size()};
}

// Any word of the stack that points into the code may be a return address.
Offsets offsets_on_stack(const Thread& thread, const CodeArea& area) {
  constexpr int kMaxPages = 32;
  using Page = std::array<std::uint64_t, kPageBytes / sizeof(std::uint64_t)>;
  Offsets offsets;
  std::uint64_t at = thread.tracee().registers().rsp / kPageBytes * kPageBytes;
  for (int pages = 0; pages < kMaxPages; ++pages, at += kPageBytes) {
    const std::optional<Page> page = read_value<Page>(thread.tracee(), at);
    if (!page) break;
    for (const std::uint64_t word : *page) {
      if (area.begin <= word && word < area.end) offsets.push_back(word - area.base);
    }
  }
  return offsets;
}

void set_breakpoints(Thread& thread, const CodeArea& area, const CodeFile& file,
                     const Offsets& offsets, Owner owner) {
  for (const std::uint64_t offset : offsets) {
    const std::uint64_t address = area.base + offset;
    if (address < area.begin || address >= area.end) continue;
    thread.process.mappings->breakpoints.set(thread.tracee(), address, file.code_at(offset)[0],
                                             owner);
  }
}

class ThreadVisit final : public Visit {
 public:
  // `before_wait` gives the other watchers the opportunity to set their breakpoints.
  ThreadVisit(Thread& thread, std::function<void()> before_wait)
      : address(thread.tracee().registers().rip),
        thread_(thread),
        before_wait_(std::move(before_wait)) {
    const MappedPlace place = thread.process.mappings->find(address).value_or(MappedPlace());
    code = {place.path, thread.process.mappings->code_at(address)};
    offset = place.offset;
    CHECK(code.file != nullptr);
  }

  WatchedThread thread() const override { return as_watched(thread_); }

  std::optional<Touch> touch() const override {
    return touch_of(code.file->code_at(offset), thread_.tracee().registers(), code.file->is_go());
  }

  // An interpreter makes all such calls from one address, but at different depths. Stacks differ
  // in their upper bits only.
  std::string call_site() const override {
    const std::uint64_t top = thread_.tracee().registers().rsp;
    const std::uint64_t caller = read_value<std::uint64_t>(thread_.tracee(), top).value_or(0);
    return fmt::format("{} {}", place_of(thread_, caller), top % 2048);
  }

  std::vector<SourceLine> stack() const override {
    return Unwinder(loaded_code(thread_.process)).stack_of(thread_.tracee());
  }

  Duration real_time() const override { return real_processor_time(thread_.process.real_id); }

  void add_places(std::span<const std::uint64_t> offsets) override {
    Mappings& mappings = *thread_.process.mappings;
    for (const std::uint64_t each : offsets) {
      const std::uint64_t at = address - offset + each;
      if (mappings.breakpoints.has_had(at, owner) || mappings.code_at(at) != code.file) continue;
      mappings.breakpoints.set(thread_.tracee(), at, code.file->code_at(each)[0], owner);
    }
  }

  // On two processors even `n++` in one instruction can lose an update. The instruction gets the
  // value from before the wait, as if it had loaded it then and stored its result now.
  void hold(const std::function<void()>& wait) override {
    const std::optional<Touch> next = touch();
    if (!was_held && next && next->has_halves && thread_.kernel.resources.processors > 1) {
      loaded_.resize(next->size);
      loaded_from_ = next->address;
      if (!thread_.tracee().read(loaded_from_, loaded_)) loaded_.clear();
    }
    was_held = true;
    before_wait_();
    // The thread's time may be ahead of the machine's, and the wait begins at the thread's.
    thread_.kernel.env.scheduler.sleep_until(thread_.kernel.clocks.now());
    wait();
    thread_.process.wait_until_it_may_run();
  }

  void compute_for(Duration span) override {
    CHECK(span > Duration::zero());
    thread_.processor_time += span;
    thread_.process.processor_time += span;
    hold([&] { thread_.kernel.env.scheduler.sleep_for(span); });
  }

  void execute() {
    (void)thread_.tracee().write(loaded_from_, loaded_);
    thread_.process.mappings->breakpoints.step_over(thread_.tracee(), was_held);
  }

  const std::uint64_t address;
  Owner owner = 0;
  bool was_held = false;

 private:
  Thread& thread_;
  const std::function<void()> before_wait_;
  Bytes loaded_;
  std::uint64_t loaded_from_ = 0;
};

class PlaceHooks final : public ThreadHooks {
 public:
  void add(PlaceWatcher& watcher) {
    if (std::ranges::count(watchers_, &watcher) == 0) watchers_.push_back(&watcher);
    CHECK(std::cmp_less(watchers_.size(), kPythonAgent));
  }

  Taken on_call(Thread& thread) override {
    const std::optional<AgentPlace> place = question_of_agent(thread);
    if (!place) return Taken::no;
    const Instant began = thread.kernel.env.clock.now();
    std::optional<Duration> wait;
    for (PlaceWatcher* const watcher : std::vector(watchers_)) {
      wait = std::max(wait, watcher->on_agent(as_watched(thread), *place));
    }
    answer_agent(thread, wait);
    return thread.kernel.env.clock.now() == began ? Taken::unseen : Taken::after_wait;
  }

  // gdb hears first of a breakpoint that it has written over one of ours.
  bool owns_trap(const Thread& thread) const override {
    const std::uint64_t address = thread.tracee().registers().rip - 1;
    const DebugHooks* const debugger = DebugHooks::present();
    return thread.process.mappings->breakpoints.has_had(address) &&
           (debugger == nullptr || !debugger->byte_under_breakpoint(thread, address));
  }

  Taken on_signal(Thread& thread) override {
    Tracee& tracee = thread.tracee();
    if (tracee.stop_signal() != SIGTRAP || !owns_trap(thread)) return Taken::no;
    user_regs_struct registers = tracee.registers();
    --registers.rip;
    tracee.set_registers(registers);
    Breakpoints& breakpoints = thread.process.mappings->breakpoints;
    ThreadVisit visit(thread, [&] { ask_watchers(thread); });
    while ((visit.owner = breakpoints.next_owner(visit.address, visit.owner)) != 0) {
      if (visit.owner == kPythonAgent) {
        run_python_agent(thread, [&] { breakpoints.step_over(tracee, false); });
        return Taken::unseen;
      }
      const PlaceWatcher::Next next = watchers_.at(visit.owner - 1)->on_visit(visit);
      if (tracee.has_ended()) return Taken::after_wait;
      if (next == PlaceWatcher::Next::remove)
        breakpoints.remove(tracee, visit.address, visit.owner);
      if (next == PlaceWatcher::Next::ration)
        breakpoints.ration(tracee, visit.address, visit.owner);
    }
    visit.execute();
    return visit.was_held ? Taken::after_wait : Taken::unseen;
  }

  void after_call(Thread& thread) override {
    Breakpoints& breakpoints = thread.process.mappings->breakpoints;
    if (thread.calls == 1 && thread.id != thread.process.id)
      breakpoints.on_new_thread(thread.tracee());
    breakpoints.on_call(thread.tracee());
    ask_watchers(thread);
    for (const CodeArea& area : thread.process.mappings->take_new_code(kPythonAgent, 1)) {
      if (!may_be_python(area.path) || !wants_agent(as_watched(thread))) continue;
      if (const auto file = thread.process.mappings->code_at(area.begin)) {
        set_breakpoints(thread, area, *file, python_thread_starts(*file), kPythonAgent);
      }
    }
  }

  void before_exec(Thread& thread, const std::string& executable,
                   std::vector<std::string>& arguments) override {
    if (!takes_agent_option(executable)) return;
    std::string command_line;
    for (const std::string& each : arguments) command_line.append(each).push_back('\0');
    WatchedThread next = as_watched(thread);
    next.process.executable = executable;
    next.process.command_line = command_line;
    if (wants_agent(next)) add_agent_option(thread, executable, arguments);
  }

  void on_computing(Thread& thread, Duration used) override {
    for (PlaceWatcher* const watcher : watchers_) watcher->on_computing(as_watched(thread), used);
  }

 private:
  bool wants_agent(const WatchedThread& thread) const {
    return std::ranges::any_of(watchers_, [&](auto* each) { return each->wants_agent(thread); });
  }

  void ask_watchers(Thread& thread) const {
    Mappings& mappings = *thread.process.mappings;
    const WatchedThread watched = as_watched(thread);
    Owner owner = 0;
    for (PlaceWatcher* const watcher : watchers_) {
      ++owner;
      const std::uint64_t round = watcher->round_for(watched);
      if (round == 0) continue;
      for (const CodeArea& area : mappings.take_new_code(owner, round)) {
        const auto file = watcher->watches_file(area.path) ? mappings.code_at(area.begin) : nullptr;
        if (!file) continue;
        const Offsets places =
            watcher->places_in({area.path, file}, offsets_on_stack(thread, area));
        set_breakpoints(thread, area, *file, places, owner);
      }
    }
  }

  std::vector<PlaceWatcher*> watchers_;
};

}  // namespace

void watch_places(const sim::Machine& machine, PlaceWatcher& watcher) {
  Kernel* const kernel = kernel_of(machine);
  CHECK(kernel != nullptr);
  hooks_of<PlaceHooks>(*kernel).add(watcher);
}

}  // namespace keelson::packaged

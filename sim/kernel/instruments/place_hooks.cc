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
#include "sim/kernel/core/hooks.h"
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
          .processes_of_machine = thread.kernel.processes().size(),
          .now = thread.kernel.clocks.now()};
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
  std::vector<std::uint64_t> addresses;
  for (const std::uint64_t offset : offsets) {
    const std::uint64_t address = area.base + offset;
    if (address >= area.begin && address < area.end) addresses.push_back(address);
  }
  if (addresses.empty()) return;
  const auto [first, last] = std::ranges::minmax(addresses);
  thread.process.mappings->breakpoints.set_all(
      thread.tracee(), addresses, first,
      file.code_at(first - area.base).substr(0, last + 1 - first), owner);
}

using Watchers = std::vector<PlaceWatcher*>;

void ask_watchers(Thread& thread, const Watchers& watchers) {
  Mappings& mappings = *thread.process.mappings;
  const WatchedThread watched = as_watched(thread);
  Owner owner = 0;
  for (PlaceWatcher* const watcher : watchers) {
    ++owner;
    const std::uint64_t round = watcher->round_for(watched);
    if (round == 0) continue;
    for (const CodeArea& area : mappings.take_new_code(owner, round)) {
      const auto file = watcher->watches_file(area.path) ? mappings.code_at(area.begin) : nullptr;
      if (!file) continue;
      const Offsets places = watcher->places_in({area.path, file}, offsets_on_stack(thread, area));
      set_breakpoints(thread, area, *file, places, owner);
    }
  }
}

constexpr std::uint64_t kNoLabel = UINT64_MAX;

void report_counts(Thread& thread, const Watchers& watchers, bool is_due) {
  thread.process.mappings->visit_counters.read(thread.tracee(), is_due, [&](const auto& counter) {
    if (counter.label == kNoLabel) return;
    CHECK(counter.left <= Visit::kMaxCountedVisits);
    watchers.at(counter.owner - 1)
        ->on_counted(as_watched(thread), counter.label, Visit::kMaxCountedVisits - counter.left);
  });
}

void move_to(Tracee& tracee, std::uint64_t address) {
  user_regs_struct registers = tracee.registers();
  registers.rip = address;
  tracee.set_registers(registers);
}

constexpr std::array kRegistersOfArguments = {&user_regs_struct::rdi, &user_regs_struct::rsi,
                                              &user_regs_struct::rdx};

void report_output(const Thread& thread, const Watchers& watchers) {
  constexpr std::uint64_t kMostReportedBytes = 1 << 16;
  const Tracee& tracee = thread.tracee();
  if (tracee.call_number() != SYS_write || tracee.call_arguments()[0] != 1) return;
  for (PlaceWatcher* const watcher : watchers) {
    if (!watcher->watches_output_of(thread.process.id)) continue;
    Bytes bytes(std::min<std::uint64_t>(tracee.call_arguments()[2], kMostReportedBytes), '\0');
    if (tracee.read(tracee.call_arguments()[1], bytes))
      watcher->on_output_of(thread.process.id, bytes);
  }
}

class ThreadVisit final : public Visit {
 public:
  ThreadVisit(Thread& thread, const Watchers& watchers)
      : address(thread.tracee().registers().rip), thread_(thread), watchers_(watchers) {
    const MappedPlace place = thread.process.mappings->find(address).value_or(MappedPlace());
    code = {place.path, thread.process.mappings->code_at(address)};
    offset = place.offset;
    CHECK(code.file != nullptr);
  }

  WatchedThread thread() const override { return as_watched(thread_); }

  std::uint64_t task() const override {
    return code.file->is_go() ? thread_.tracee().registers().r14 : thread_.id;
  }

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

  void ask_for_rounds() override { ask_watchers(thread_, watchers_); }

  void skip_visits(std::uint64_t visits) override {
    // gdb writes its own breakpoints into the code.
    skip(visits, DebugHooks::present() == nullptr ? add_counter(kNoLabel, visits) : std::nullopt);
  }

  void count_visits(std::uint64_t label) override {
    if (auto detour = add_counter(label, kMaxCountedVisits)) skip(kMaxCountedVisits, detour);
  }

  void read_counts() override { report_counts(thread_, watchers_, false); }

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
    ask_for_rounds();
    // The thread's time may be ahead of the machine's, and the wait begins at the thread's.
    thread_.kernel.env.scheduler.sleep_until(thread_.kernel.clocks.now());
    wait();
    thread_.process.wait_until_it_may_run();
  }

  void hold_for(Duration span) override {
    was_held = true;
    hold([&] { thread_.kernel.env.scheduler.sleep_for(span); });
  }

  void compute_for(Duration span) override {
    CHECK(span > Duration::zero());
    thread_.processor_time += span;
    thread_.process.processor_time += span;
    hold([&] { thread_.kernel.env.scheduler.sleep_for(span); });
  }

  std::uint64_t argument(std::size_t position) const override {
    return thread_.tracee().registers().*kRegistersOfArguments.at(position);
  }

  void set_argument(std::size_t position, std::uint64_t value) override {
    user_regs_struct registers = thread_.tracee().registers();
    registers.*kRegistersOfArguments.at(position) = value;
    thread_.tracee().set_registers(registers);
  }

  void skip_function() override { skips_function_ = true; }

  void execute() {
    if (skips_function_ && emulate_return()) return;
    (void)thread_.tracee().write(loaded_from_, loaded_);
    if (!was_held && emulate_call()) return;
    thread_.process.mappings->breakpoints.step_over(thread_.tracee(), was_held);
  }

  const std::uint64_t address;
  Owner owner = 0;
  bool was_held = false;

 private:
  bool emulate_return() {
    user_regs_struct registers = thread_.tracee().registers();
    const auto caller = read_value<std::uint64_t>(thread_.tracee(), registers.rsp);
    if (!caller) return false;
    registers.rip = *caller;
    registers.rsp += sizeof *caller;
    registers.rax = 0;
    thread_.tracee().set_registers(registers);
    return true;
  }

  // Most places are direct calls, and a single step costs as much as the trap.
  bool emulate_call() {
    Tracee& tracee = thread_.tracee();
    const bool has_trap = thread_.process.mappings->breakpoints.next_owner(address, 0) != 0;
    if (!has_trap || !code.file->code_at(offset).starts_with('\xe8')) return false;
    const auto distance = read_value<std::int32_t>(tracee, address + 1);
    const std::uint64_t next = address + 1 + sizeof(std::int32_t);
    user_regs_struct registers = tracee.registers();
    registers.rsp -= sizeof next;
    if (!distance || write_value(tracee, registers.rsp, next) != 0) return false;
    registers.rip = next + *distance;
    tracee.set_registers(registers);
    return true;
  }

  std::optional<Breakpoints::Detour> add_counter(std::uint64_t label, std::uint64_t visits) {
    return thread_.process.mappings->visit_counters.add(thread_, code.file->code_at(offset),
                                                        {address, owner, label, visits});
  }

  void skip(std::uint64_t visits, const std::optional<Breakpoints::Detour>& detour) {
    thread_.process.mappings->breakpoints.skip(thread_.tracee(), address, owner, visits, detour);
  }

  Thread& thread_;
  const Watchers& watchers_;
  Bytes loaded_;
  std::uint64_t loaded_from_ = 0;
  bool skips_function_ = false;
};

class PlaceHooks final : public ThreadHooks {
 public:
  void add(PlaceWatcher& watcher) {
    if (std::ranges::count(watchers_, &watcher) == 0) watchers_.push_back(&watcher);
    CHECK(std::cmp_less(watchers_.size(), kPythonAgent));
  }

  Taken on_call(Thread& thread) override {
    const std::optional<AgentPlace> place = question_of_agent(thread);
    if (!place) {
      const bool exits = thread.tracee().call_number() == SYS_exit_group;
      report_counts(thread, watchers_, exits);
      report_output(thread, watchers_);
      if (exits && thread.process.threads().size() > 1) wait_before_exit(thread);
      return Taken::no;
    }
    const Instant began = thread.kernel.env.clock.now();
    std::optional<Duration> wait;
    AgentOrder order = AgentOrder::none;
    for (PlaceWatcher* const watcher : std::vector(watchers_)) {
      wait = std::max(wait, watcher->on_agent(as_watched(thread), *place));
      order = std::max(order, watcher->take_order());
    }
    answer_agent(thread, wait, order);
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
    const std::uint64_t at = tracee.registers().rip;
    // A fault in a stub must seem to come from its place, or Go could not make a panic of it.
    const auto counted = thread.process.mappings->visit_counters.place_of_stub(at);
    const int signal = tracee.stop_signal();
    if (counted && means_crash(signal)) move_to(tracee, *counted);
    if (signal != SIGTRAP || (!counted && !owns_trap(thread))) return Taken::no;
    move_to(tracee, counted.value_or(at - 1));
    Breakpoints& breakpoints = thread.process.mappings->breakpoints;
    ThreadVisit visit(thread, watchers_);
    breakpoints.count_visit(tracee, visit.address);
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

  bool watches_steps() const override {
    return std::ranges::any_of(watchers_, &PlaceWatcher::only_notes_visits);
  }

  // A trap would end the steps early, and so change the run.
  void between_steps(Thread& thread) override {
    Breakpoints& breakpoints = thread.process.mappings->breakpoints;
    const std::uint64_t address = thread.tracee().registers().rip;
    for (Owner owner = 0; (owner = breakpoints.next_owner(address, owner)) != 0;) {
      if (owner == kPythonAgent || !watchers_.at(owner - 1)->only_notes_visits()) continue;
      ThreadVisit visit(thread, watchers_);
      visit.owner = owner;
      CHECK(watchers_[owner - 1]->on_visit(visit) == PlaceWatcher::Next::remove);
      breakpoints.remove(thread.tracee(), address, owner);
    }
  }

  void after_call(Thread& thread) override {
    Breakpoints& breakpoints = thread.process.mappings->breakpoints;
    if (thread.calls == 1 && thread.id != thread.process.id)
      breakpoints.on_new_thread(thread.tracee());
    breakpoints.on_call(thread.tracee());
    ask_watchers(thread, watchers_);
    for (const CodeArea& area : thread.process.mappings->take_new_code(kPythonAgent, 1)) {
      if (!may_be_python(area.path) || !wants_agent(as_watched(thread))) continue;
      if (const auto file = thread.process.mappings->code_at(area.begin)) {
        set_breakpoints(thread, area, *file, python_thread_starts(*file), kPythonAgent);
      }
    }
  }

  void before_exec(Thread& thread, const std::string& executable,
                   std::vector<std::string>& arguments) override {
    std::string command_line;
    for (const std::string& each : arguments) command_line.append(each).push_back('\0');
    WatchedThread next = as_watched(thread);
    next.process.executable = executable;
    next.process.command_line = command_line;
    for (PlaceWatcher* const watcher : watchers_) watcher->before_exec(next, arguments);
    if (takes_agent_option(executable) && wants_agent(next))
      add_agent_option(thread, executable, arguments);
  }

  void on_computing(Thread& thread, Duration used) override {
    for (PlaceWatcher* const watcher : watchers_) watcher->on_computing(as_watched(thread), used);
  }

 private:
  bool wants_agent(const WatchedThread& thread) const {
    return std::ranges::any_of(watchers_, [&](auto* each) { return each->wants_agent(thread); });
  }

  void wait_before_exit(Thread& thread) const {
    const bool could_another_run =
        std::ranges::any_of(thread.process.threads(), [&](const auto& each) {
          return each.first != thread.id && !each.second->is_over && !each.second->is_in_call();
        });
    Duration wait = {};
    for (PlaceWatcher* const watcher : watchers_) {
      wait = std::max(wait, watcher->before_exit(as_watched(thread), could_another_run));
    }
    if (wait == Duration::zero()) return;
    ask_watchers(thread, watchers_);
    thread.kernel.env.scheduler.sleep_until(thread.kernel.clocks.in(wait).at);
  }

  Watchers watchers_;
};

}  // namespace

void watch_places(const sim::Machine& machine, PlaceWatcher& watcher) {
  Kernel* const kernel = kernel_of(machine);
  CHECK(kernel != nullptr);
  hooks_of<PlaceHooks>(*kernel).add(watcher);
}

}  // namespace keelson::packaged

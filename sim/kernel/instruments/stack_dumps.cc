// Gets the stacks of Go, Java and Python from their runtimes, for hangs.h.
// Tested by tests/tools/test_hangs.py.
#include <sys/syscall.h>

#include <algorithm>
#include <set>

#include "core/base/check.h"
#include "sim/kernel/channel.h"
#include "sim/kernel/hangs.h"
#include "sim/kernel/instruments/agents.h"
#include "sim/kernel/instruments/process_code.h"
#include "sim/kernel/tracing/call_listener.h"
#include "sim/machine.h"

namespace keelson::packaged {

namespace {

constexpr std::size_t kMaxDumpBytes = std::size_t{4} << 20;

[[noreturn]] void stay_for_ever(Thread& thread) {
  while (true) (void)thread.kernel.wait_for_change(Deadline::never());
}

// Returns the size of what the thread writes to standard output or standard error, or 0.
std::uint64_t size_of_output(const Tracee& tracee) {
  if (tracee.call_number() != SYS_write) return 0;
  const auto arguments = tracee.call_arguments();
  return arguments[0] == 1 || arguments[0] == 2 ? arguments[2] : 0;
}

Bytes text_of_output(const Tracee& tracee) {
  Bytes text(std::min(size_of_output(tracee), kMaxDumpBytes), '\0');
  return tracee.read(tracee.call_arguments()[1], text) ? text : "";
}

ThreadHooks::Taken divert_output(Tracee& tracee, std::string& dump) {
  const std::uint64_t size = size_of_output(tracee);
  if (size == 0) return ThreadHooks::Taken::no;
  if (dump.size() < kMaxDumpBytes) dump += text_of_output(tracee);
  tracee.answer(static_cast<long>(size));
  return ThreadHooks::Taken::unseen;
}

class AskedStacks final : public ThreadHooks {
 public:
  Taken on_call(Thread& thread) override {
    const auto dump = dumps.find(thread.process.id);
    if (dump == dumps.end()) return Taken::no;
    if (thread.tracee().call_number() == SYS_exit_group) stay_for_ever(thread);
    if (pythons.erase(thread.process.id) > 0) {
      run_python_stack_dump(thread, [&thread] { stay_for_ever(thread); });
      return Taken::unseen;
    }
    // A program that prints without end must not keep the time from passing.
    if (dump->second.size() >= kMaxDumpBytes) return Taken::no;
    return divert_output(thread.tracee(), dump->second);
  }

  std::map<int, std::string> dumps;
  std::set<int> pythons;  // The next thread of these processes that makes a call runs the script.
};

// A test that gives up on a hang panics, and Go then prints only the goroutine that has noticed it.
class PanicStacks final : public ThreadHooks {
 public:
  Taken on_call(Thread& thread) override {
    Tracee& tracee = thread.tracee();
    CHECK(dump != nullptr);
    if (thread.id == printing_) return divert_output(tracee, *dump);
    for (const std::string_view mark : {"panic: ", "fatal error: "}) {
      if (size_of_output(tracee) == mark.size() && text_of_output(tracee) == mark) {
        panicking_ = thread.id;
      }
    }
    if (thread.id != panicking_ || tracee.call_number() != SYS_exit_group) return Taken::no;
    panicking_ = 0;
    const auto print = find_runtime_function(thread.process, "runtime.tracebackothers");
    if (!print || tracee.call_arguments()[0] != 2) return Taken::no;
    printing_ = thread.id;
    dump->clear();
    call_function(thread, *print, "", [&tracee] {
      user_regs_struct registers = tracee.registers();
      registers.rax = SYS_exit_group;
      registers.rip -= kCallInstructionBytes;
      tracee.set_registers(registers);
    });
    return Taken::unseen;
  }

  std::string* dump = nullptr;

 private:
  // These are ids of threads.
  int panicking_ = 0;
  int printing_ = 0;
};

}  // namespace

void ask_for_stacks(const sim::Machine& machine, int process) {
  Kernel* const kernel = kernel_of(machine);
  Process* const asked = kernel != nullptr ? kernel->find_process(process) : nullptr;
  if (asked == nullptr || asked->is_ending()) return;
  const Runtime runtime = runtime_of(*asked);
  CHECK(runtime != Runtime::native);
  AskedStacks& hooks = hooks_of<AskedStacks>(*kernel);
  hooks.dumps[process] = "";
  // Many servers in Go take SIGQUIT for a request to stop.
  const int signal = runtime == Runtime::go ? SIGABRT : SIGQUIT;
  if (runtime == Runtime::python) {
    hooks.pythons.insert(process);
    for (const auto& [id, thread] : asked->threads()) {
      if (thread->is_over || !thread->waits_until) continue;
      thread->repeat_call();
      break;
    }
  } else if (asked->disposition(signal).handler > Disposition::kIgnore) {
    asked->signal(signal_from_kernel(signal));
  }
  kernel->machine.touch();
}

std::map<int, std::string> stack_dumps(const sim::Machine& machine) {
  Kernel* const kernel = kernel_of(machine);
  if (kernel == nullptr) return {};
  return hooks_of<AskedStacks>(*kernel).dumps;
}

void keep_stacks_of_panics(const sim::Machine& machine, std::string& dump) {
  Kernel* const kernel = kernel_of(machine);
  CHECK(kernel != nullptr);
  hooks_of<PanicStacks>(*kernel).dump = &dump;
}

}  // namespace keelson::packaged

// Tested by tests/sim/kernel/program_test.cc.
#include "sim/kernel/calls/dispatch.h"

#include <fmt/format.h>
#include <sys/syscall.h>

#include <algorithm>
#include <array>

#include "sim/disk/sim_disk.h"
#include "sim/kernel/calls/accounting.h"
#include "sim/kernel/calls/call_text.h"
#include "sim/kernel/calls/file_effects.h"
#include "sim/kernel/calls/sites.h"
#include "sim/kernel/calls/table.h"
#include "sim/kernel/core/job.h"
#include "sim/kernel/core/kernel.h"
#include "sim/machine.h"
#include "sim/world.h"

namespace keelson::packaged {

namespace {

Outcome refuse_call(Thread& thread, const Arguments& call) {
  // Programs probe for calls that are newer than Linux 6.1, and do without them.
  const std::string_view name = system_call(call.number).name;
  return name.empty() ? -ENOSYS : thread.kernel.unsupported(fmt::format("{}()", name), -ENOSYS);
}

// Attributes changes of files to the thread's program. A destructor ends that, because a thread can
// be killed in a call.
class ChangeScope {
 public:
  explicit ChangeScope(Thread& thread) : kernel_(thread.kernel) {
    Observer& observer = thread.process.job.observer;
    kernel_.change_observer = observer.watches_changes() ? &observer : nullptr;
  }
  ~ChangeScope() { kernel_.change_observer = nullptr; }
  ChangeScope(const ChangeScope&) = delete;
  ChangeScope& operator=(const ChangeScope&) = delete;

 private:
  Kernel& kernel_;
};

// Runs the call's handler, between the two points at which a fault can be aimed.
Outcome handle_call(Thread& thread, const Arguments& call) {
  const Handler known = system_call(call.number).handler;
  const Handler handler = known != nullptr ? known : refuse_call;
  const ChangeScope scope(thread);
  Observer& observer = thread.process.job.observer;
  const std::optional<Site> site = observer.watches_sites() ? site_of(thread, call) : std::nullopt;
  if (!site) return handler(thread, call);
  if (observer.on_site(*site, false)) return -EIO;
  thread.process.wait_until_it_may_run();
  const Outcome outcome = handler(thread, call);
  if (outcome >= 0) (void)observer.on_site(*site, true);
  return outcome;
}

Outcome handle_watched_call(Thread& thread, const Arguments& call) {
  Observer& observer = thread.process.job.observer;
  if (!observer.watches_file_calls()) return handle_call(thread, call);
  const std::optional<FileCall> file_call = file_call_of(thread, call);
  if (!file_call) return handle_call(thread, call);
  observer.on_file_call(*file_call, false);
  thread.process.wait_until_it_may_run();
  const Outcome outcome = handle_call(thread, call);
  if (outcome >= 0) observer.on_file_call(*file_call, true);
  return outcome;
}

// A short write and an asynchronous one tell of an error without returning it.
void note_disk_error(Thread& thread, const Arguments& call, Outcome outcome, sim::TrueTime began) {
  constexpr long kQuietCalls[] = {SYS_write,    SYS_pwrite64, SYS_writev,    SYS_pwritev,
                                  SYS_pwritev2, SYS_sendfile, SYS_io_submit, SYS_copy_file_range};
  sim::Machine& machine = thread.kernel.machine;
  const std::optional<sim::TrueTime> error_at = machine.disk().last_error_at();
  if (!error_at) return;
  if (outcome == -EIO || outcome == -ENOSPC ||
      (*error_at >= began && std::ranges::count(kQuietCalls, call.number) > 0))
    thread.process.disk_error_at = thread.process.job.disk_error_at = machine.world().now();
}

void record(Thread& thread, const Arguments& call, Outcome outcome,
            const std::string& text_before) {
  // Registers that are no arguments may hold anything.
  std::array<std::uint64_t, 9> words = {static_cast<std::uint64_t>(thread.id),
                                        static_cast<std::uint64_t>(call.number),
                                        static_cast<std::uint64_t>(outcome)};
  std::copy_n(call.values.begin(), system_call(call.number).arguments.size(), words.begin() + 3);
  const BytesView bytes(reinterpret_cast<const char*>(words.data()), sizeof words);
  sim::Machine& machine = thread.kernel.machine;
  machine.world().trace().record(machine.index(), sim::Kind::call, hash64(bytes), [&] {
    return fmt::format(
        "{} thread {} #{} {} = {}", thread.process.executable, thread.id, thread.calls,
        text_before.empty() ? text_of_call(thread.tracee(), call, outcome) : text_before,
        text_of_outcome(outcome));
  });
}

}  // namespace

Outcome dispatch_call(Thread& thread, const Arguments& call) {
  // execve() leaves no memory in which its arguments could be read afterwards.
  const bool is_read_early = (call.number == SYS_execve || call.number == SYS_execveat) &&
                             thread.kernel.machine.world().trace().is_told(sim::Kind::call);
  const std::string text_before = is_read_early ? text_of_call(thread.tracee(), call, 0) : "";
  account_before(thread, call);
  const sim::TrueTime began = thread.kernel.machine.world().now();
  thread.kernel.disk_error_of_caller = thread.process.job.disk_error_at;
  const Outcome outcome = handle_watched_call(thread, call);
  note_disk_error(thread, call, outcome, began);
  account_after(thread, call, outcome);
  record(thread, call, outcome, text_before);
  return outcome;
}

}  // namespace keelson::packaged

// Tested by tests/tools/test_hangs.py.
#include "scenarios/programs/command/hang_watch.h"

#include <utility>

#include "core/runtime/scheduler.h"
#include "scenarios/base/thread_events.h"
#include "sim/world.h"

namespace keelson::programs {

void HangWatch::look(bool is_overdue, const std::function<void()>& kill) {
  // While other threads run, one of them may be a watchdog that expects the deadlock.
  constexpr Duration kPatienceWithCircle = std::chrono::minutes(2);
  if (hang_ || !machine_.is_running()) return;
  const std::optional<packaged::Standstill> seen = packaged::find_standstill(machine_);
  const bool is_deadlock =
      std::exchange(last_seen_, seen) == seen && seen &&
      (seen->is_total || machine_.world().now() - seen->since >= kPatienceWithCircle);
  if (!is_deadlock && !is_overdue) return;
  machine_.spawn("deadlock", [this, kill, is_overdue](Env&) {
    explain();
    if (hang_) hang_->is_overdue = is_overdue;
    kill();
  });
}

void HangWatch::explain() {
  if (hang_) return;
  machine_.world().trace().note(0, scenarios::HangEvent());
  const HangReport report(machine_, [this](const packaged::ProcessState& process) {
    return !processes_.only_waits(process.executable, process.command_line);
  });
  hang_ = {.threads = report.explain()};
  const std::optional<packaged::Standstill> seen = packaged::find_standstill(machine_);
  if (seen && (seen == last_seen_ || report.has_circle())) hang_->deadlocked_at = seen->since;
  if (!report.ask_runtimes()) return;
  machine_.scheduler().sleep_for(HangReport::kTimeToAnswer);
  if (hang_) hang_->threads = report.explain();
}

std::optional<Hang> HangWatch::take() {
  last_seen_.reset();
  return std::exchange(hang_, std::nullopt);
}

}  // namespace keelson::programs

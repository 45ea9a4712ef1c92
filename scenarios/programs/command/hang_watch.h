// HangWatch: notices that a command is deadlocked, and explains any hang before it is killed.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "scenarios/programs/run/deployment/threads/hang_report.h"
#include "scenarios/programs/run/processes.h"

namespace keelson::programs {

struct Hang {
  std::optional<sim::TrueTime> deadlocked_at = {};
  ExplainedHang threads = {};
  bool is_overdue = false;
};

class HangWatch {
 public:
  // The machine outlives this object. `folder` is as for CommandProcesses.
  HangWatch(sim::Machine& machine, std::string folder)
      : machine_(machine), processes_(std::move(folder)) {}

  // Call it now and then, on a machine that nothing else can wake. It calls `kill` once it has
  // explained a deadlock, or a command that is overdue.
  void look(bool is_overdue, const std::function<void()>& kill);
  // Call it in a fiber of the machine, before the command is killed. Suspends.
  void explain();

  // Returns nothing unless the command has hung. The next command begins anew.
  std::optional<Hang> take();

 private:
  sim::Machine& machine_;
  const CommandProcesses processes_;
  std::optional<packaged::Standstill> last_seen_;
  std::optional<Hang> hang_;
};

}  // namespace keelson::programs

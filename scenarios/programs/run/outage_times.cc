// Tested by tests/scenarios/programs/test_calibration.py.
#include "scenarios/programs/run/outage_times.h"

#include <algorithm>
#include <functional>
#include <numeric>
#include <optional>
#include <vector>

#include "scenarios/base/promise_table.h"
#include "scenarios/base/verdict/recorder.h"
#include "scenarios/programs/run/running_system.h"
#include "scenarios/programs/run/system_run.h"

namespace keelson::programs {

namespace {

using namespace std::chrono_literals;

// Lets the world run. The condition gets the time at which the wait began.
std::optional<Duration> time_until(scenarios::RunContext& context,
                                   const std::function<bool(sim::TrueTime)>& condition) {
  const sim::TrueTime since = context.world.now();
  while (!condition(since)) {
    const bool is_late = context.world.now() - since >= kLongestCalibratedWait;
    if (is_late || !context.run_for(20ms)) return std::nullopt;
  }
  return context.world.now() - since;
}

// Replicas come first, and their leader before all.
std::vector<std::size_t> likeliest_leaders(const Roles& roles) {
  std::vector<std::size_t> nodes(roles.size());
  std::iota(nodes.begin(), nodes.end(), 0);
  std::ranges::stable_sort(nodes, std::greater(), [&](std::size_t node) {
    bool may_lead = roles.has_had_claim();
    for (std::size_t other = 0; other < roles.size(); ++other) {
      may_lead = may_lead || roles.are_replicas(node, other);
    }
    return std::pair(may_lead, roles.leader() == node);
  });
  nodes.resize(std::min(nodes.size(), kMostOutages));
  return nodes;
}

// Only the trial may excuse the crash. One that the user allows leaves the times worth measuring.
bool any_crashed(const System& system, sim::TrueTime since) {
  return std::ranges::any_of(system.recorder->found(), [&](scenarios::Finding each) {
    if (each.oracle != scenarios::promise::kProgram || each.at < since) return false;
    each.signs.erase(scenarios::Sign::trial);
    return decide(each, system.recorder->policy()).rule == scenarios::Rule::none;
  });
}

std::optional<Duration> time_recovery(const RunningSystem& running, std::size_t node,
                                      bool ends_at_crash) {
  const auto listens = [](const Supervisor::Status& status) {
    return status.noted_ports.empty() || !status.ports.empty();
  };
  return time_until(running.context, [&](sim::TrueTime since) {
    return (ends_at_crash && any_crashed(running.system, since)) ||
           (running.watch.has_served(since) &&
            std::ranges::all_of(running.nodes[node]->statuses(), listens));
  });
}

void time_outages(const RunningSystem& running, bool ends_at_crash, Calibration& calibration) {
  scenarios::RunContext& context = running.context;
  const FailoverWatch& watch = running.watch;
  if (running.nodes.size() > 1 && !context.run_for(600ms)) return;  // The roles need some traffic.
  // The clients' own pauses are no outage.
  Duration usual = {};
  for (int write = 0; write < 3; ++write) {
    const auto gap = time_until(context, [&](auto since) { return watch.has_served(since); });
    if (!gap) return;
    usual = std::max(usual, *gap);
  }
  for (const std::size_t node : likeliest_leaders(running.roles)) {
    // A power loss is silent, so the others must wait for their timeouts.
    const auto end = running.storm.strike_until(scenarios::FaultKind::crash, node, "to calibrate");
    std::optional<Duration> outage;
    if (may_fail_over(running.system)) {
      outage = time_until(context, [&](auto since) { return watch.is_replaced(node, since); });
      if (context.report.failed()) return;
      if (!outage) calibration.vital_machines.push_back(running.roles.name(node));
    }
    if (outage && *outage > 2 * usual + 100ms) {
      calibration.failover = std::max(calibration.failover, *outage);
    }
    const sim::TrueTime restarted_at = context.world.now();
    end();
    const std::optional<Duration> recovery = time_recovery(running, node, ends_at_crash);
    calibration.has_crashed = ends_at_crash && any_crashed(running.system, restarted_at);
    if (!recovery || calibration.has_crashed) return;
    calibration.recovery = std::max(calibration.recovery, *recovery - usual);
    // A shorter outage may have been a client that tried the lost machine first.
    if (calibration.failover > kPatience + 2 * usual || running.roles.has_had_claim()) return;
    if (running.nodes.size() > 1 && !context.run_for(calibration.failover + 500ms)) return;
  }
}

}  // namespace

void time_system(scenarios::RunContext& context, const System& system, const RunSettings& settings,
                 PreparedDisks& disks, Calibration& calibration, bool ends_at_crash) {
  try_system(context, system, settings, disks, [&](const RunningSystem& running) {
    time_outages(running, ends_at_crash, calibration);
    return !calibration.has_crashed;
  });
}

}  // namespace keelson::programs

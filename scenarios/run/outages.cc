// Tested by tests/scenarios/programs/test_calibration.py and test_failovers.py.
#include "scenarios/run/outages.h"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>
#include <optional>

#include "scenarios/run/deployment/extension.h"
#include "scenarios/stage/promise_table.h"
#include "scenarios/verdict/recorder.h"
#include "sim/stream_table.h"

namespace keelson::programs {

namespace {

using namespace std::chrono_literals;

// At most this many machines are taken away, however large the system is.
constexpr std::size_t kMostOutages = 5;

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
bool has_crashed(const System& system, sim::TrueTime since) {
  return std::ranges::any_of(system.recorder->found(), [&](scenarios::Finding each) {
    if (each.oracle != scenarios::promise::kProgram || each.at < since) return false;
    each.signs.erase(scenarios::Sign::trial);
    return decide(each, system.recorder->policy()).rule == scenarios::Rule::none;
  });
}

std::optional<Duration> time_recovery(const RunningSystem& running, std::size_t node) {
  const auto listens = [](const Supervisor::Status& status) {
    return status.noted_ports.empty() || !status.ports.empty();
  };
  return time_until(running.context, [&](sim::TrueTime since) {
    return has_crashed(running.system, since) ||
           (running.watch.has_served(since) &&
            std::ranges::all_of(running.nodes[node]->statuses(), listens));
  });
}

// Returns false if the system did not answer in time, or wrongly.
bool read_and_check(const RunningSystem& running, const std::string& away, Duration within) {
  const sim::TrueTime limit = running.context.world.now() + within;
  bool is_complete = !running.clients.can_read_all() || running.clients.read_all(away, within);
  running.clients.check();
  for (Extension* const reader : running.readers) {
    const Duration left = limit - running.context.world.now();
    const bool may_read = left > 0s && !running.context.report.failed();
    is_complete = may_read && reader->read_all(away, left) && is_complete;
  }
  if (is_complete) running.context.report.reached("tour: all keys were read again");
  return is_complete && !running.context.report.failed();
}

}  // namespace

void time_outages(const RunningSystem& running, Calibration& calibration) {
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
    const std::optional<Duration> recovery = time_recovery(running, node);
    calibration.has_crashed = has_crashed(running.system, restarted_at);
    if (!recovery || calibration.has_crashed) return;
    calibration.recovery = std::max(calibration.recovery, *recovery - usual);
    // A shorter outage may have been a client that tried the lost machine first.
    if (calibration.failover > kPatience + 2 * usual || running.roles.has_had_claim()) return;
    if (running.nodes.size() > 1 && !context.run_for(calibration.failover + 500ms)) return;
  }
}

void tour_replicas(const RunningSystem& running) {
  scenarios::RunContext& context = running.context;
  const System& system = running.system;
  const std::optional<scenarios::FaultKind> kind = fault_that_removes(system);
  if (!kind || (!running.clients.can_read_all() && running.readers.empty())) return;
  const Duration failover = expected_failover(system);
  const Duration patience = 3 * failover + system.fit.recovery + kPatience;
  constexpr auto kRestart = scenarios::FaultKind::crash_all;
  if (running.storm.allows(kRestart) &&
      context.choices.stream(stream_name(sim::StreamKind::tour, "all")).chance(500'000)) {
    const auto end = running.storm.strike_until(kRestart, 0, "to read the disks");
    (void)context.run_for(system.shortest_fault);
    end();
    if (!read_and_check(running, "", patience)) return;
  }
  const std::size_t nodes = running.nodes.size();
  std::vector<bool> was_away(nodes);
  for (std::size_t turn = 0; turn < std::min(nodes, kMostOutages); ++turn) {
    if (!context.choices.stream(stream_name(sim::StreamKind::tour, turn)).chance(1'000'000))
      continue;
    if (!context.run_for(system.fit.recovery + failover / 2)) return;
    std::size_t node = running.roles.leader().value_or(0);
    while (was_away[node]) node = (node + 1) % nodes;
    was_away[node] = true;
    const sim::TrueTime earliest_end = context.world.now() + system.shortest_fault;
    const auto end = running.storm.strike_until(*kind, node, "while the others are read");
    (void)read_and_check(running, running.roles.name(node),
                         system.has_fault_length ? system.longest_fault : patience);
    if (context.report.failed()) return;
    (void)context.run_until(std::max(earliest_end, context.world.now()));
    end();
  }
}

}  // namespace keelson::programs

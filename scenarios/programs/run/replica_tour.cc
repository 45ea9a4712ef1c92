// Tested by tests/scenarios/programs/test_failovers.py.
#include "scenarios/programs/run/replica_tour.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/programs/description/storm_fit.h"
#include "sim/stream_table.h"

namespace keelson::programs {

namespace {

using namespace std::chrono_literals;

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

void tour_replicas(const RunningSystem& running) {
  scenarios::RunContext& context = running.context;
  const System& system = running.system;
  const StormFit& fit = running.fit;
  const std::optional<scenarios::FaultKind> kind = fault_that_removes(system);
  if (!kind || (!running.clients.can_read_all() && running.readers.empty())) return;
  const Duration failover = expected_failover(system, fit);
  const Duration patience = 3 * failover + fit.recovery + kPatience;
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
    if (!context.run_for(fit.recovery + failover / 2)) return;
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

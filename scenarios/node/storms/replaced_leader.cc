// Random faults seldom put the claim to the test: a leader that is cut off gives up before the
// others elect a new one. Here it cannot notice in time, because it is paused or its clock stops.
// Tested by tests/tools/test_gate_verdict.py.
#include "scenarios/node/storms/replaced_leader.h"

#include <fmt/format.h>

#include "scenarios/node/storms/storm.h"

namespace keelson::scenarios {

namespace {

constexpr const char* kWasReplaced = "stale leader: it was replaced unawares";

void replace_leader_unawares(Storm& storm, sim::ChoiceStream& chance) {
  RunContext& context = storm.context();
  const Duration timeout = storm.config().election_timeout;
  const std::size_t leader = storm.latest_leader().value_or(0);
  const Duration unaware = timeout * static_cast<std::int64_t>(3 + chance.choose(2));
  // The links come back before the leader does, with it, or after it.
  const Duration cut = unaware + timeout / 2 * (1 - static_cast<std::int64_t>(chance.choose(3)));
  const FaultKind kind = chance.choose(2) == 0 ? FaultKind::pause : FaultKind::freeze_clock;
  const sim::TrueTime end = context.world.now() + unaware;
  storm.nemesis().strike({.kind = FaultKind::isolate, .duration = cut, .targets = {leader}});
  storm.nemesis().strike({.kind = kind, .duration = unaware, .targets = {leader}});
  if (context.run_until([&] { return storm.latest_leader() != leader; }, end)) {
    context.report.reached(kWasReplaced);
    // The old leader's clients still wait for answers to earlier probes, so they start afresh.
    sim::Machine& clients = context.world.machine(fmt::format("p{}", leader + 1));
    end_process(clients);
    clients.restart();
  }
  (void)context.run_until(end + 2 * timeout);
}

void run_replaced_leader(RunContext& context) {
  Storm storm(context, {.broken_clocks = true, .s3_clients = 1, .plan = FaultPlan{}});
  if (!storm.set_up()) return;
  storm.nemesis().start();
  sim::ChoiceStream& chance = context.choices.stream("replaced_leader");
  for (int round = 0; round < 3; ++round) {
    // The fault falls anywhere between two heartbeats, and into rounds that are under way.
    if (!context.run_for(std::chrono::microseconds(chance.choose(200'000)))) return;
    replace_leader_unawares(storm, chance);
  }
  if (context.report.failed()) return;
  storm.heal();
  storm.demand_progress();
  if (!context.report.failed()) storm.check();
}

}  // namespace

Scenario replaced_leader() {
  return {.name = "replaced_leader",
          .promise =
              "A leader that was replaced while it was paused, or while its clock stood "
              "still, answers no leader probe with 200.",
          .must_reach = {kWasReplaced},
          .run = run_replaced_leader};
}

}  // namespace keelson::scenarios

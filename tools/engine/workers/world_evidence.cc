// Tested by tests/tools/test_fronts.py and tests/tools/gtest/test_macros.py.
#include "tools/engine/workers/world_evidence.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/base/faults/fault_table.h"
#include "sim/machine.h"

namespace keelson::simulate {

namespace {

constexpr std::string_view kRunsOfMachine = "runs of machine ";
constexpr const char* kStruckPlans = "plans that struck";
// With fewer seeds, all plans may have missed by chance.
constexpr std::uint64_t kSeedsToStrike = 5;

bool has_plan_struck(sim::FaultLedger& ledger) {
  return std::ranges::any_of(ledger.plans().begun, [&](const auto& fault) {
    const scenarios::FaultRow& row = scenarios::fault_named(fault.first);
    // A test may well want to show that its system never reads the wrong clock.
    return fault.second > 0 && (row.has(scenarios::FaultRow::on_clock) || row.had_effect(ledger));
  });
}

}  // namespace

void count_planned_faults(sim::World& world, scenarios::Evidence::Counts& counts) {
  for (const auto& [fault, count] : world.ledger().plans().begun) counts[kBegunFaults] += count;
}

void count_world_evidence(sim::World& world, scenarios::Evidence::Counts& counts) {
  const sim::FaultLedger::Plans& plans = world.ledger().plans();
  const bool has_any_run = std::ranges::any_of(world.machines(), &sim::Machine::has_run);
  for (const auto& machine : world.machines()) {
    if (machine->incarnation() == 0 && has_any_run) continue;  // It stands for a dead host.
    // A nemesis restarts its nodes when it heals them, which may be the last thing in a run.
    const bool may_wait =
        machine->incarnation() > 1 && std::ranges::count(plans.machines, machine->name()) > 0;
    counts[std::string(kRunsOfMachine) + machine->name()] =
        machine->has_run() && (may_wait || !machine->waits_to_begin());
  }
  if (plans.made == 0) return;
  counts[kStruckPlans] = has_plan_struck(world.ledger());
  counts[kStartedPlans] = plans.started > 0 || counts[kStruckPlans] > 0;
}

std::vector<std::string> missing_world_evidence(const scenarios::Evidence::Counts& counts,
                                                std::uint64_t seeds) {
  std::vector<std::string> missing;
  for (const auto& [name, count] : counts) {
    if (count > 0) continue;
    if (name.starts_with(kRunsOfMachine)) {
      missing.push_back(
          fmt::format("machine '{}' never ran its last program or fiber; start it, and then call "
                      "context.run_for()",
                      name.substr(kRunsOfMachine.size())));
    } else if (name == kStartedPlans) {
      missing.emplace_back("no fault struck; give the plan to a Nemesis, and call its start()");
    } else if (name == kStruckPlans && seeds >= kSeedsToStrike && counts.at(kStartedPlans) > 0) {
      missing.emplace_back(
          "no fault struck; let the world run while the Nemesis exists, and plan faults that this "
          "system can feel");
    }
  }
  return missing;
}

}  // namespace keelson::simulate

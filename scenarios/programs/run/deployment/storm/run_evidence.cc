// Tested by tests/tools/test_verdicts.py.
#include "scenarios/programs/run/deployment/storm/run_evidence.h"

#include <algorithm>
#include <utility>

#include "scenarios/base/faults/fault_table.h"
#include "scenarios/base/promise_table.h"
#include "scenarios/base/unchecked.h"
#include "sim/fault_ledger.h"

namespace keelson::programs {

void complete_evidence(scenarios::RunContext& context, const System& system,
                       scenarios::Evidence::Counts tried) {
  scenarios::Report& report = context.report;
  scenarios::Evidence& evidence = report.evidence();
  evidence.is_counted = true;
  for (const scenarios::FaultRow& row : scenarios::fault_table()) {
    if (!row.carried_out_as) continue;
    std::uint64_t& means = tried[std::string(name_of(*row.carried_out_as))];
    means -= std::min(means, tried[std::string(row.name)]);
  }
  for (const scenarios::FaultRow& row : scenarios::fault_table()) {
    const std::string fault(row.name);
    if (!system.has_fault(fault)) continue;
    // A condition lasts for the whole run, and counts once.
    const std::uint64_t count = is_condition(fault) ? 1 : tried[fault];
    evidence.faults[fault] = row.had_effect(context.world.ledger()) ? count : 0;
  }
  for (const std::string& fault : system.occasional_faults) {
    if (tried[fault] > 0) evidence.faults[fault] = tried[fault];
  }
  if (!system.may_crash) report.checked(scenarios::promise::kProgram);
  if (!system.never_printed.empty()) report.checked(scenarios::promise::kNeverPrinted);
  for (const scenarios::PromiseRow& row : scenarios::promise_table()) {
    if (!row.count.empty() && report.counts().contains(row.count)) report.checked(row.name);
  }
  if (!report.counts().contains(scenarios::kUndecidedHistories)) return;
  for (const char* const name : {scenarios::promise::kHistory, scenarios::promise::kLinearizable}) {
    if (evidence.promises.contains(name)) evidence.promises[name] = 0;
  }
}

scenarios::NeededFaults struck_faults(const scenarios::Evidence& evidence, const System& system,
                                      std::vector<scenarios::NeededFault> of_storm) {
  for (const auto& [name, count] : evidence.faults) {
    if (count > 0 && std::ranges::count(of_storm, name, &scenarios::NeededFault::name) == 0)
      of_storm.insert(of_storm.end(), count, {name});
  }
  using enum scenarios::NeededFaults::Proof;
  return {.proof = of_storm.empty() ? needed : struck,
          .faults = std::move(of_storm),
          .script_lines = system.script.size()};
}

}  // namespace keelson::programs

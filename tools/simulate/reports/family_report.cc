// Tested by tests/scenarios/programs/test_tolerance.py.
#include "tools/simulate/reports/family_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "scenarios/faults/fault_families.h"
#include "scenarios/stage/controls.h"
#include "tools/simulate/reports/wording.h"

namespace keelson::simulate {

namespace {

// Returns the mildest value of the family's key that may rule the failure out.
std::string value_that_rules_out(const scenarios::FaultFamily& family,
                                 const scenarios::Finding& failure, bool has_replicas) {
  if (family.key == scenarios::kDiskErrors &&
      decide(failure, {.stops_at_disk_error = true}).rule == scenarios::Rule::stop)
    return "\"stop\"";
  if (family.key != scenarios::kPowerLosses || failure.has(scenarios::Sign::one_power_loss))
    return std::string(family.never);
  std::set<std::string> machines;
  for (const scenarios::NeededFault& each : failure.facts.needs.faults) {
    if (each.name == "crash_all" && has_replicas) return "1";
    if (!each.machine.empty()) machines.insert(each.machine);
  }
  return machines.size() > 1 ? "1" : "0";
}

}  // namespace

std::string say_left_out(const Summary& summary) {
  if (!summary.evidence.is_counted || summary.findings) return "";
  const auto is_allowed = [&](std::string_view fault) {
    return summary.evidence.faults.contains(std::string(fault));
  };
  std::vector<std::string> families;
  for (const scenarios::FaultFamily& family : scenarios::fault_families()) {
    if (std::ranges::none_of(family.faults, is_allowed)) families.emplace_back(family.words);
  }
  std::string text =
      families.empty() ? "" : fmt::format(" The storm left out {}.", listed(families));
  if (const auto tried = summary.counts.find(kClockTrials); tried != summary.counts.end()) {
    text += fmt::format(" Clock jumps were tried in {}.", counted(tried->second, "more run"));
  }
  return text;
}

std::string tolerance_as_text(const Outcome& failed) {
  if (!failed.failure || failed.found.empty() || failed.scenario.kind != ScenarioSpec::Kind::file)
    return "";
  const scenarios::NeededFaults& needs = failed.failure->facts.needs;
  if (needs.proof != scenarios::NeededFaults::Proof::needed) return "";
  std::set<const scenarios::FaultFamily*> families;
  for (const scenarios::NeededFault& each : needs.faults) {
    // This condition only decides what a power loss leaves.
    if (each.name != "bad_disk") families.insert(scenarios::family_of_fault(each.name));
  }
  if (families.size() != 1 || families.contains(nullptr)) return "";
  const scenarios::FaultFamily& family = **families.begin();
  if (family.key.empty()) return "";
  const bool has_replicas = failed.counts.contains(scenarios::kFailovers);
  return fmt::format("  if the system need not survive that, say so under [tolerates]: {} = {}\n",
                     family.key, value_that_rules_out(family, failed.found.front(), has_replicas));
}

}  // namespace keelson::simulate

// Tested by tests/tools/simulate/evidence_report_test.cc, tests/tools/test_verdicts.py,
// tests/scenarios/programs/test_antithesis.py and tests/scenarios/programs/test_tolerance.py.
#include "tools/engine/reports/evidence_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <functional>
#include <set>
#include <utility>

#include "scenarios/base/assertion_counts.h"
#include "scenarios/base/controls.h"
#include "scenarios/base/faults/fault_families.h"
#include "scenarios/base/request_record.h"
#include "scenarios/base/unchecked.h"
#include "tools/engine/reports/test_report.h"
#include "tools/engine/reports/turns.h"
#include "tools/engine/reports/wording.h"
#include "tools/engine/workers/world_evidence.h"

namespace keelson::simulate {

namespace {

using scenarios::Evidence;

// A file that allows at most this many faults has picked them, and expects each to strike.
constexpr std::size_t kMaxPickedFaults = 10;
// With fewer seeds, a fault may be missing by chance.
constexpr std::uint64_t kSeedsToMissAFault = 10;
constexpr std::size_t kFaultsNamed = 3;

constexpr const char* kAddClient =
    "add a [[client]] or a [[workload]], in a Compose file under x-keelson";

std::uint64_t sum_of(const Evidence::Counts& counts) {
  std::uint64_t sum = 0;
  for (const auto& [name, count] : counts) sum += count;
  return sum;
}

std::vector<std::string> quoted_names(const Evidence::Counts& counts, bool are_zero) {
  std::vector<std::string> names;
  for (const auto& [name, count] : counts) {
    if ((count == 0) == are_zero) names.push_back("'" + name + "'");
  }
  return names;
}

// Every clock starts at a moment of its own, which is no fault.
std::uint64_t effects_in_ledger(const Summary& summary) {
  std::uint64_t effects = 0;
  for (const auto& [kind, count] : summary.faults) {
    if (kind != "clock.origin") effects += count.effective;
  }
  return effects;
}

std::string why_no_fault(const Summary& summary) {
  const Evidence& evidence = summary.evidence;
  if (summary.scenario.is_command()) return "no fault struck; run more seeds, as with --seeds 100";
  if (evidence.faults.empty()) {
    return "no fault struck, because the storm allows none; name some in 'faults' of [storm]";
  }
  const bool are_picked = evidence.faults.size() <= kMaxPickedFaults;
  return fmt::format(
      "no fault struck{}; run more seeds, or allow faults in [storm] that this system can feel "
      "(those of the network need two machines that talk to each other)",
      are_picked ? ": " + listed(quoted_names(evidence.faults, true)) + " never had an effect"
                 : "");
}

bool is_aws_unused(const Summary& summary) {
  Evidence::Counts faults = summary.evidence.faults;
  std::erase_if(faults, [](const auto& each) { return !each.first.starts_with("aws_"); });
  return !faults.empty() && sum_of(faults) == 0 &&
         !summary.reached.contains(std::string(scenarios::kRequestChancePath));
}

std::string why_unchecked(const std::string& promise, const Summary& summary) {
  if (promise == "history" || promise == "linearizable") {
    return fmt::format(
        "the promise '{}' is unchecked, because no acknowledged write was read again{}", promise,
        summary.counts.contains(std::string(scenarios::kUndecidedHistories))
            ? " in a history that the checker could decide"
            : "");
  }
  return fmt::format(
      "the promise '{}' is unchecked, because no probe saw the leader change; run more seeds, or "
      "allow faults that outlast an election (without 'term', only replies within 250 ms count)",
      promise);
}

std::string say_struck_faults(const Evidence::Counts& faults) {
  std::vector<std::pair<std::string, std::uint64_t>> struck(faults.begin(), faults.end());
  std::erase_if(struck, [](const auto& each) { return each.second == 0; });
  std::ranges::stable_sort(struck, std::greater(), [](const auto& each) { return each.second; });
  std::string kinds;
  for (std::size_t i = 0; i < std::min(struck.size(), kFaultsNamed); ++i) {
    kinds += fmt::format("{}{} {}", i == 0 ? "" : ", ", struck[i].second, struck[i].first);
  }
  if (struck.size() > kFaultsNamed) {
    kinds += ", and " + counted(struck.size() - kFaultsNamed, "more kind");
  }
  return counted(sum_of(faults), "fault") + (kinds.empty() ? "" : " (" + kinds + ")");
}

std::string_view status_of(const scenarios::AssertionCounts& assertion) {
  if (assertion.is_broken()) return "broken";
  return assertion.vacuity().empty() ? "held" : "vacuous";
}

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

// A single seed is mostly a repeat, and cannot have more than one kind.
std::string say_missed_kinds(const Summary& summary) {
  std::vector<std::string> kinds;
  for (const auto& [kind, seeds] : summary.parts) {
    if (seeds == 0) kinds.push_back(kind);
  }
  if (kinds.empty() || summary.seeds < 2) return "";
  return fmt::format(" The seeds were too few for {}.", listed(kinds));
}

}  // namespace

std::vector<std::string> missing_evidence(const Summary& summary) {
  std::vector<std::string> missing;
  const Evidence& evidence = summary.evidence;
  if (summary.has_failed()) return missing;
  if (const auto sentence = say_no_turn(summary)) return {*sentence};
  if (summary.findings && !summary.findings->baseline.vacuities.empty()) {
    return summary.findings->baseline.vacuities;
  }
  if (!evidence.is_counted) {
    missing = missing_world_evidence(summary.counts, summary.seeds);
    std::ranges::move(unmet_wishes(summary), std::back_inserter(missing));
    // A test without a plan is an ordinary test.
    if (missing.empty() && !summary.scenario.is_test() && effects_in_ledger(summary) == 0) {
      missing.emplace_back("no fault struck; run more seeds, or add faults to the scenario");
    }
    return missing;
  }
  if (evidence.operations == 0 && evidence.health_checks == 0) {
    missing.push_back(fmt::format("no client or health check used the system; {}", kAddClient));
  }
  if (is_aws_unused(summary)) missing.emplace_back("AWS got no request that a fault could strike");
  if (sum_of(evidence.faults) == 0) missing.push_back(why_no_fault(summary));
  if (evidence.promises.empty() ||
      (summary.seeds > 0 && summary.ledger.totals().ended >= summary.seeds)) {
    missing.emplace_back(
        "no promise was checked, because an accepted failure ended every run; run more seeds, or "
        "fix that failure");
  }
  for (const auto& [promise, runs] : evidence.promises) {
    if (runs == 0) missing.push_back(why_unchecked(promise, summary));
  }
  if (is_blind_to_all(summary.controls)) {
    missing.emplace_back(
        "the scenario noticed none of the controls; close its blind spots, or say in a "
        "[[blind_spot]] why they are intended");
  }
  return missing;
}

std::vector<std::string> warnings_of(const Summary& summary) {
  std::vector<std::string> warnings;
  if (summary.findings) warnings = summary.findings->baseline.warnings;
  const Evidence& evidence = summary.evidence;
  for (const auto& [sentence, runs] : evidence.warnings) {
    warnings.push_back(summary.seeds == 1
                           ? sentence
                           : fmt::format("{} ({} of {} seeds)", sentence, runs, summary.seeds));
  }
  if (summary.has_failed()) return warnings;
  if (summary.scenario.is_test() || summary.scenario.is_chosen_storm())
    std::ranges::move(doubtful_wishes(summary), std::back_inserter(warnings));
  std::ranges::move(warnings_about_turns(summary), std::back_inserter(warnings));
  if (evidence.operations == 0 && evidence.health_checks > 0) {
    warnings.push_back(fmt::format(
        "only health checks used the system, so lost data or wrong answers would go unnoticed; {}",
        kAddClient));
  }
  Evidence::Counts faults = evidence.faults;
  // The baseline and the coverage say more about these.
  if (summary.findings) {
    for (const char* const shared : {"preemption", "bad_disk"}) faults.erase(shared);
  }
  const std::vector<std::string> idle = quoted_names(faults, true);
  if (!idle.empty() && idle.size() < evidence.faults.size() &&
      evidence.faults.size() <= kMaxPickedFaults && summary.seeds >= kSeedsToMissAFault) {
    warnings.push_back(listed(idle) + " never had an effect");
  }
  for (const auto& [entry, runs] : evidence.accepted) {
    const auto has_it = [&label = entry](const auto& each) {
      return each.decision.entries.contains(label);
    };
    if (runs > 0 || !summary.ledger.all(has_it).empty()) continue;
    warnings.push_back(
        fmt::format("no failure matched the accepted {}{}", entry,
                    summary.seeds < kSeedsToMissAnEntry ? "" : "; remove it if the bug is fixed"));
  }
  return warnings;
}

std::string say_no_test(const std::optional<scenarios::Findings>& findings) {
  if (!findings) return "";
  for (const std::string& sentence : findings->baseline.vacuities) {
    if (sentence.starts_with(scenarios::kNoTestRan)) return sentence;
  }
  return "";
}

std::string say_unchecked(const Summary& summary) {
  std::vector<std::string> checks;
  for (const auto& [warning, runs] : summary.evidence.warnings) {
    const std::string_view what = scenarios::unchecked_in(warning);
    if (what.empty()) continue;
    checks.push_back(
        fmt::format("{}{}", what, runs < summary.seeds ? " in " + counted(runs, "seed") : ""));
  }
  // The workloads of a cluster have counts such as "s3 objects undecided". A count with a colon is
  // an assertion of a tested program.
  constexpr std::string_view kEnd = " undecided";
  for (const auto& [name, count] : summary.counts) {
    if (count == 0 || !name.ends_with(kEnd) || name.contains(':')) continue;
    checks.push_back(fmt::format("{} of the {}", count, name.substr(0, name.size() - kEnd.size())));
  }
  return checks.empty() ? "" : fmt::format(", but {} went unchecked", listed(checks));
}

std::string say_evidence(const Summary& summary) {
  const Evidence& evidence = summary.evidence;
  if (summary.scenario.is_test()) return say_test_evidence(summary.counts);
  if (!evidence.is_counted) {
    const bool has_plans = summary.planned_faults() > 0 || summary.scenario.is_chosen_storm();
    return has_plans ? counted(summary.planned_faults(), "planned fault")
                     : "only the scenario's own faults";
  }
  if (summary.scenario.is_command()) return say_struck_faults(evidence.faults);
  std::vector<std::string> parts = {counted(evidence.operations, "operation")};
  if (evidence.health_checks > 0) parts.push_back(counted(evidence.health_checks, "health check"));
  parts.push_back(say_struck_faults(evidence.faults));
  if (summary.counts.contains(scenarios::kFailovers)) {
    const std::uint64_t failovers = summary.counts.at(scenarios::kFailovers);
    parts.push_back(failovers == 0 ? "no observed failover" : counted(failovers, "failover"));
  }
  const std::vector<std::string> promises = quoted_names(evidence.promises, false);
  parts.push_back(promises.empty() ? "no checked promise"
                                   : fmt::format("the promise{} {}", promises.size() > 1 ? "s" : "",
                                                 listed(promises)));
  return listed(parts);
}

std::string caveats_as_text(const Summary& summary) {
  std::string text;
  for (const auto& [entry, runs] : summary.evidence.accepted) {
    if (runs > 0) text += fmt::format("  accepted in {}: {}\n", counted(runs, "seed"), entry);
  }
  for (const std::string& warning : warnings_of(summary)) text += "  warning: " + warning + "\n";
  return text + blind_spots_as_text(summary.controls);
}

std::string assertions_as_text(const Summary& summary) {
  std::string text;
  for (const scenarios::AssertionCounts& each : scenarios::assertions_in(summary.counts)) {
    text += fmt::format("    {:7} {:19} {:>8} {:>8}  {}\n", status_of(each), name_of(each.type),
                        each.held, each.not_held, each.message);
  }
  return text.empty() ? "" : "  assertions (true / false):\n" + text;
}

boost::json::value assertions_as_json(const Summary& summary) {
  boost::json::array assertions;
  for (const scenarios::AssertionCounts& each : scenarios::assertions_in(summary.counts)) {
    assertions.push_back(boost::json::object{{"type", name_of(each.type)},
                                             {"message", each.message},
                                             {"true", each.held},
                                             {"false", each.not_held},
                                             {"verdict", status_of(each)}});
  }
  return assertions;
}

void add_vacuous_assertions(const Summary& summary, std::vector<std::string>& vacuities) {
  for (const scenarios::AssertionCounts& each : scenarios::assertions_in(summary.counts)) {
    if (each.vacuity().empty()) continue;
    vacuities.push_back(fmt::format("{}: {} '{}' {}", summary.scenario.name(), name_of(each.type),
                                    each.message, each.vacuity()));
  }
}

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
  return text + say_missed_kinds(summary);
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

// Tested by tests/tools/test_gate_verdict.py.
#include "tools/simulate/gate/missed_turns.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstddef>

#include "scenarios/base/dealer.h"
#include "tools/engine/reports/wording.h"
#include "tools/engine/specs/catalogue.h"
#include "tools/engine/this_program.h"

namespace keelson::simulate {

namespace {

constexpr std::size_t kMissedNamesShown = 3;

std::string say_names(std::vector<std::string> names, const char* noun, bool is_verbose) {
  const std::size_t count = names.size();
  if (!is_verbose && count > kMissedNamesShown) {
    names.resize(kMissedNamesShown);
    names.emplace_back("others that --verbose names");
  }
  return fmt::format("{} ({})", counted(count, noun), listed(names));
}

// `merge` may lack the file of a scenario, so say_missed_kinds() needs no deck for those.
const scenarios::Deck* deck_of_mix(const Summary& summary) {
  return summary.scenario.is_described() ? nullptr : deck_of(summary.scenario);
}

}  // namespace

MissedTurns missed_turns(const GateReport& report) {
  MissedTurns missed;
  if (report.is_shard()) return missed;
  if (report.is_of_all_scenarios()) {
    for (const ScenarioSpec& spec : default_scenarios()) missed.scenarios.push_back(spec.name());
  }
  for (const Summary& each : report.scenarios) {
    if (each.seeds > 0) std::erase(missed.scenarios, each.scenario.name());
    const scenarios::Deck* const deck = deck_of_mix(each);
    if (deck == nullptr || each.parts.empty()) continue;  // Reports up to 0.8.0 have no parts.
    for (const std::string& part : deck->parts) {
      if (!each.parts.contains(part)) missed.parts.push_back(part);
    }
  }
  return missed;
}

std::map<std::string, bool> marks_by_reach(const GateReport& report) {
  std::map<std::string, bool> marks;
  const std::optional<Claim>& claim = this_program().claim;
  for (const Summary& each : report.scenarios) {
    if (!claim || each.scenario.is_described() || each.scenario.is_test()) continue;
    for (const std::string_view mark : claim->marks) {
      const auto found = each.reached.find(std::string(mark));
      marks[std::string(mark)] |= found != each.reached.end() && found->second > 0;
    }
  }
  return marks;
}

std::string missed_turns_as_text(const GateReport& report, bool is_verbose) {
  std::string text;
  for (const Summary& each : report.scenarios) {
    const scenarios::Deck* const deck = deck_of_mix(each);
    if (deck == nullptr || each.parts.empty()) continue;
    text += fmt::format(
        "combined: {} of '{}' had {} of its {} workloads, faults and cluster shapes, in {} of {} "
        "possible pairs\n",
        counted(each.seeds, "run"), each.scenario.name(), each.parts.size(), deck->parts.size(),
        each.pairs.size(), deck->pairs.size());
  }
  const MissedTurns missed = missed_turns(report);
  std::vector<std::string> lists;
  if (!missed.scenarios.empty())
    lists.push_back(say_names(missed.scenarios, "scenario", is_verbose));
  if (!missed.parts.empty())
    lists.push_back(say_names(missed.parts, "part", is_verbose) + " of those combinations");
  if (lists.empty()) return text;
  return fmt::format("{}not run: {}; raise --time or --seeds, or give another --base\n", text,
                     fmt::join(lists, "; "));
}

}  // namespace keelson::simulate

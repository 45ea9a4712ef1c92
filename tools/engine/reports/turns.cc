// Tested by tests/tools/test_known_causes.py and test_suite_parts.py.
#include "tools/engine/reports/turns.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "tools/engine/reports/wording.h"

namespace keelson::simulate {

namespace {

using TurnsByTest = std::map<std::string, scenarios::Turns>;

const TurnsByTest& turns_in(const Summary& summary) {
  static const TurnsByTest kNone;
  return summary.findings ? summary.findings->turns : kNone;
}

scenarios::Turns turns_of_command(const Summary& summary) {
  return turns_in(summary).contains("") ? turns_in(summary).at("") : scenarios::Turns();
}

bool has_run_through(const scenarios::Turns& turns) {
  return turns.seeds > turns.cut_short;
}

}  // namespace

// A failure's name may add the groups of the test, and a subtest or parameters. A part may be a
// file.
bool names_test(const std::string& fingerprint, const std::string& test) {
  const auto goes_on_with = [&](const char* rest) {
    return fingerprint.contains(" " + test + rest);
  };
  return fingerprint.ends_with(" " + test) ||
         std::ranges::any_of(std::array{"/", "[", " > ", " › "}, goes_on_with);
}

bool is_divided(const Summary& summary) {
  return turns_in(summary).size() > turns_in(summary).count("");
}

sim::Rate rate_of_failure(const Summary& summary, const std::string& fingerprint,
                          std::uint64_t failed) {
  std::uint64_t seeds = is_divided(summary) ? 0 : summary.seeds;
  for (const auto& [test, turns] : turns_in(summary)) {
    if (!test.empty() && names_test(fingerprint, test))
      seeds = std::max(seeds, turns.seeds + turns_of_command(summary).seeds);
  }
  return failed <= seeds ? sim::Rate{failed, seeds} : sim::Rate();
}

std::string say_rate(const scenarios::Finding& kind, const Summary& summary) {
  if (kind.origin != scenarios::Origin::seed) return kind.where();
  const std::uint64_t turns = rate_of_failure(summary, kind.fingerprint, kind.seeds).runs;
  const Summary::Example* const example = summary.example_of(kind.scenario, kind.fingerprint);
  return fmt::format("{} of {}, such as seed {}", kind.seeds,
                     counted(turns > 0 ? turns : summary.seeds, "seed"),
                     example != nullptr ? example->seed : kind.seed);
}

std::optional<std::string> say_no_turn(const Summary& summary) {
  if (summary.findings && !summary.findings->endless_seeds.empty()) {
    return fmt::format(
        "seed {} used up most of the time and did not end; run it alone, as it may hang",
        *summary.findings->endless_seeds.begin());
  }
  const TurnsByTest& turns = turns_in(summary);
  if (std::ranges::none_of(turns, [](const auto& each) { return each.second.cut_short > 0; }) ||
      std::ranges::any_of(turns, [](const auto& each) { return has_run_through(each.second); }))
    return std::nullopt;
  std::set<std::string> tests;
  for (const auto& [key, each] : summary.ledger.book().findings) {
    if (accepts_bug(each.decision.rule) && each.origin == scenarios::Origin::seed &&
        !each.facts.test.empty())
      tests.insert("'" + each.facts.test + "'");
  }
  return "an accepted failure ended the command in every seed, so any tests behind it had no "
         "turn; " +
         (tests.empty() ? "fix it" : "fix or skip " + listed({tests.begin(), tests.end()}));
}

std::vector<std::string> warnings_about_turns(const Summary& summary) {
  const scenarios::Turns whole = turns_of_command(summary);
  if (summary.has_failed() || say_no_turn(summary)) return {};
  if (!is_divided(summary) && whole.cut_short > 0) {
    return {fmt::format(
        "an accepted failure may have ended the command early in {} of {}, which did not hold",
        whole.cut_short, counted(whole.seeds, "seed"))};
  }
  if (!is_divided(summary) || has_run_through(whole)) return {};
  std::vector<std::string> left;
  for (const auto& [test, turns] : turns_in(summary)) {
    if (!test.empty() && !has_run_through(turns)) left.push_back(test);
  }
  std::vector<std::string> warnings;
  if (!left.empty()) {
    warnings.push_back(
        fmt::format("{} had no turn under faults, such as '{}'; raise --time or --seeds",
                    counted(left.size(), "test"), left.front()));
  }
  if (turns_in(summary).contains("")) {
    warnings.emplace_back(
        "no seed ran the whole command to its end, so only the baseline ran what is in no part, "
        "such as doc tests or tests without threads");
  }
  return warnings;
}

std::string turns_as_text(const Summary& summary) {
  if (!summary.findings || !is_divided(summary)) return "";
  const std::uint64_t changed = summary.findings->changed_tests;
  return fmt::format(
      "  subsets: {} of {} ran a subset of the suite{}\n",
      summary.seeds - turns_of_command(summary).seeds, counted(summary.seeds, "seed"),
      changed == 0
          ? ""
          : "; most of the time went to " + counted(changed, "test") + " with changed code");
}

}  // namespace keelson::simulate

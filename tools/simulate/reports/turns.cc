// Tested by tests/tools/test_known_causes.py and test_suite_parts.py.
#include "tools/simulate/reports/turns.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <cmath>

#include "tools/simulate/reports/wording.h"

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

// A failure's name may add the groups of the test, and a subtest or parameters.
bool names_test(const std::string& fingerprint, const std::string& test) {
  return fingerprint.ends_with(" " + test) || fingerprint.find(" " + test + "/") != test.npos ||
         fingerprint.find(" " + test + "[") != test.npos;
}

double log_of_choices(std::uint64_t all, std::uint64_t chosen) {
  const auto log_factorial = [](std::uint64_t n) {
    return std::lgamma(static_cast<double>(n) + 1);
  };
  return log_factorial(all) - log_factorial(chosen) - log_factorial(all - chosen);
}

}  // namespace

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

// This is Fisher's exact test, for one side.
bool is_far_more_frequent(sim::Rate now, sim::Rate then, bool is_divided) {
  if (now.runs == 0 || then.runs == 0) return false;
  const auto share = [](sim::Rate rate) {
    return static_cast<double>(rate.failed) / static_cast<double>(rate.runs);
  };
  const double factor = now.failed == now.runs ? 1.5 : is_divided ? 4 : 2.5;
  if (share(now) < factor * share(then)) return false;
  const std::uint64_t failed = now.failed + then.failed;
  double chance = 0;
  for (std::uint64_t k = now.failed; k <= std::min(failed, now.runs); ++k) {
    chance += std::exp(log_of_choices(now.runs, k) + log_of_choices(then.runs, failed - k) -
                       log_of_choices(now.runs + then.runs, failed));
  }
  return chance < 0.001;
}

std::optional<std::string> say_no_turn(const Summary& summary) {
  const TurnsByTest& turns = turns_in(summary);
  if (std::ranges::none_of(turns, [](const auto& each) { return each.second.cut_short > 0; }) ||
      std::ranges::any_of(turns, [](const auto& each) { return has_run_through(each.second); }))
    return std::nullopt;
  return "an accepted failure ended the command in every seed, so any tests behind it had no turn; "
         "fix it, or skip its test";
}

std::vector<std::string> warnings_about_turns(const Summary& summary) {
  const scenarios::Turns whole = turns_of_command(summary);
  if (summary.failure_count > 0 || say_no_turn(summary)) return {};
  if (!is_divided(summary) && whole.cut_short > 0) {
    return {fmt::format(
        "an accepted failure ended the command early in {} of {}; any tests behind it had no turn "
        "there",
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
      "  parts: {} of {} ran a part of the suite{}\n",
      summary.seeds - turns_of_command(summary).seeds, counted(summary.seeds, "seed"),
      changed == 0
          ? ""
          : "; most of the time went to " + counted(changed, "test") + " with changed code");
}

}  // namespace keelson::simulate

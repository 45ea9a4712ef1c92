// Tested by tests/tools/test_known_list.py and test_known_causes.py.
#include "tools/simulate/reports/known_text.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/stage/fingerprint.h"
#include "tools/simulate/reports/turns.h"
#include "tools/simulate/reports/wording.h"
#include "tools/simulate/this_program.h"
#include "tools/simulate/workers/known_failures.h"

namespace keelson::simulate {

namespace {

constexpr std::size_t kExcusesShown = 8;

// Returns the seeds in which the entry could have been met, or 0 if they are too few to tell.
std::uint64_t seeds_without(const Summary& summary, const std::string& entry) {
  const KnownFailures& list = known_failures();
  const std::uint64_t seeds = rate_of_failure(summary, list.fingerprint_of(entry), 0).runs;
  const bool are_enough = list.rates.contains(entry)
                              ? is_far_more_frequent(list.rates.at(entry), {0, seeds}, false)
                              : seeds >= kSeedsToMissAnEntry;
  return are_enough && entry != kTimingAssumption ? seeds : 0;
}

std::string narrower_entries(const Summary& summary) {
  if (!summary.findings) return "";
  std::vector<std::string> lines;
  for (const auto& test : summary.findings->accepted_causes) {
    const auto is_its = [&](const auto& entry) {
      return scenarios::is_listed_as(entry, test.first);
    };
    if (std::ranges::none_of(known_failures().entries, is_its)) continue;
    for (const std::string& cause : test.second)
      lines.push_back("    " + as_line_of_list(scenarios::KnownCause{test.first, cause}.text()) +
                      "\n");
  }
  if (lines.empty()) return "";
  return "  An entry without a cause hides each new bug that its test finds. These are "
         "narrower:\n" +
         at_most(kExcusesShown, lines);
}

std::string say_too_frequent(const Summary& summary, const std::string& entry, sim::Rate now) {
  const auto& rates = known_failures().rates;
  const sim::Rate then = rates.contains(entry) ? rates.at(entry) : sim::Rate();
  const auto& seeds = summary.excuses.seed_of_entry;
  return fmt::format(
      "  new: far more frequent: {}: {} of {}, but the list has {} of {}\n{}", entry, now.failed,
      counted(now.runs, "seed"), then.failed, then.runs,
      seeds.contains(entry)
          ? fmt::format("    To see it, run seed {} with --known none.\n", seeds.at(entry))
          : "");
}

}  // namespace

std::string known_as_text(const Summary& summary) {
  std::string seen;
  std::string unseen;
  for (const auto& [entry, count] : summary.known) {
    if (count > 0) {
      seen += fmt::format("  known: {}: {} in {}\n", entry, counted(count, "time"),
                          counted(summary.seeds, "seed"));
    } else if (const std::uint64_t seeds = seeds_without(summary, entry)) {
      unseen +=
          fmt::format("  not seen in {}, so perhaps fixed: {}\n", counted(seeds, "seed"), entry);
    }
  }
  return seen + unseen;
}

std::string excuses_as_text(const Summary& summary) {
  const Excuses& excuses = summary.excuses;
  std::string text;
  for (const auto& [entry, rate] : excuses.too_frequent)
    text += say_too_frequent(summary, entry, rate);
  std::vector<std::string> lines;
  for (const auto& [entry, answer] : excuses.not_before) {
    if (summary.failure_count > 0) lines.push_back(fmt::format("  {}: {}\n", answer, entry));
  }
  for (const auto& [entry, seeds] : excuses.also_before)
    lines.push_back(
        fmt::format("  also before this change: {}: {}\n", entry, counted(seeds, "seed")));
  for (const std::string& entry : excuses.as_frequent_before)
    lines.push_back(
        fmt::format("  more frequent than listed, also before this change: {}\n", entry));
  return text + at_most(kExcusesShown, lines) + narrower_entries(summary);
}

}  // namespace keelson::simulate

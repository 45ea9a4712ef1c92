#include "tools/simulate/runs/seed_plan.h"

#include <gtest/gtest.h>

namespace keelson::simulate {
namespace {

// The last one is the whole command, which has a fifth of the weight.
std::vector<scenarios::SuitePart> four_subsets_and_whole() {
  std::vector<scenarios::SuitePart> parts(5);
  for (std::uint64_t file = 0; file < 4; ++file) {
    parts[file] = {.first_seed = scenarios::PartKey{file, 1}.first_seed(),
                   .is_whole = false,
                   .has_rivals = true};
  }
  return parts;
}

// Returns how many seeds each part gets. `play` fills in the outcome of a part's seed.
std::vector<int> seeds_by_part(std::vector<scenarios::SuitePart> parts, int seeds,
                               const std::function<void(std::size_t, Outcome&)>& play) {
  std::vector<int> counts(parts.size());
  SeedPlan plan(std::move(parts), {});
  for (std::uint64_t nth = 0; seeds-- > 0; ++nth) {
    nth = plan.next_position(nth);
    Outcome outcome{.scenario = {}, .seed = plan.seed_at(nth), .wall_ns = 1'000'000};
    const std::size_t part =
        scenarios::names_part(outcome.seed) ? scenarios::PartKey::of_seed(outcome.seed).file : 4;
    outcome.findings.emplace();
    play(part, outcome);
    plan.on_outcome(outcome);
    ++counts[part];
  }
  return counts;
}

TEST(SeedPlanTest, TestsThatShowRacesGetMoreSeedsAndTheWholeKeepsItsShare) {
  const std::vector<int> counts =
      seeds_by_part(four_subsets_and_whole(), 1750, [](std::size_t part, Outcome& outcome) {
        if (part == 1) outcome.findings->overtakes = 9;
        if (part == 2) outcome.found.emplace_back().note(scenarios::Sign::tested_command);
      });
  const int expected[] = {100, 400, 800, 100, 350};
  for (std::size_t part = 0; part < counts.size(); ++part)
    EXPECT_NEAR(counts[part], expected[part], 20) << part;
}

TEST(SeedPlanTest, ACostlyTestWithThreadsGetsItsFirstTurnsEarly) {
  std::vector<scenarios::SuitePart> parts = four_subsets_and_whole();
  parts[3].cost = 1000;
  EXPECT_EQ(seeds_by_part(parts, 40, [](std::size_t, Outcome&) {})[3], 4);
}

}  // namespace
}  // namespace keelson::simulate

#include "tools/engine/runs/seed_plan.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>

namespace keelson::simulate {
namespace {

// The last part is the whole command, which has a fifth of the weight.
std::vector<scenarios::SuitePart> subsets_and_whole(std::uint64_t subsets) {
  std::vector<scenarios::SuitePart> parts(subsets + 1, {.weight = subsets, .cost = subsets});
  for (std::uint64_t file = 0; file < subsets; ++file) {
    parts[file] = {.first_seed = scenarios::PartKey{file, 1}.first_seed(),
                   .is_whole = false,
                   .weight = 4,
                   .has_rivals = true};
  }
  return parts;
}

// Returns the parts of the seeds that fit into the time. A seed takes `ms` of its part.
std::vector<std::size_t> turns_within(std::int64_t left_ms, std::vector<scenarios::SuitePart> parts,
                                      const std::vector<std::int64_t>& ms) {
  SeedPlan plan(std::move(parts), {});
  std::vector<std::size_t> turns;
  while (left_ms > 0) {
    const std::uint64_t seed = plan.seed_at(plan.next_position(0));
    const std::size_t part = turns.emplace_back(
        scenarios::names_part(seed) ? scenarios::PartKey::of_seed(seed).file : ms.size() - 1);
    Outcome outcome{.scenario = {}, .seed = seed};
    outcome.processor_ns = ms[part] * 1'000'000;
    plan.on_outcome(outcome);
    left_ms -= ms[part];
  }
  return turns;
}

TEST(SeedPlanTest, EveryOtherSeedOfAChangedPartHasAFocusAndNoSeedComesTwice) {
  std::vector<scenarios::SuitePart> parts = subsets_and_whole(1);
  parts.pop_back();
  parts[0].foci = {5, 2047};
  SeedPlan plan(parts, {});
  std::set<std::uint64_t> seeds;
  std::multiset<std::uint64_t> foci;
  for (std::uint64_t position = 0; position < 3000; ++position) {
    const std::uint64_t seed = plan.seed_at(position);
    EXPECT_TRUE(seeds.insert(seed).second);
    EXPECT_EQ(scenarios::seed_in_part_of(seed, 0), parts[0].first_seed);
    if (const auto focus = scenarios::focus_of(seed)) foci.insert(*focus);
    if (position == 99) {
      EXPECT_EQ(foci.size(), 50U);
    }
  }
  EXPECT_EQ(foci.count(5), scenarios::kSeedsOfFocus);
  EXPECT_EQ(foci.count(2047), scenarios::kSeedsOfFocus);
}

TEST(SeedPlanTest, ThePartsShareTheProcessorTimeAndTheWholeBeginsLast) {
  const std::vector<std::int64_t> ms = {10, 20, 40, 10, 80};
  const std::vector<std::size_t> turns = turns_within(10'000, subsets_and_whole(4), ms);
  EXPECT_EQ(std::set(turns.begin(), turns.begin() + 4), (std::set<std::size_t>{0, 1, 2, 3}));
  for (std::size_t part = 0; part < ms.size(); ++part)
    EXPECT_NEAR(std::ranges::count(turns, part) * ms[part], 2000, 100) << part;
}

TEST(SeedPlanTest, AFewSlowTestsLeaveTheOthersTheirSeeds) {
  std::vector<std::int64_t> ms(101, 30);
  std::fill_n(ms.begin(), 5, 5000);
  ms.back() = 28'000;
  const std::vector<std::size_t> turns = turns_within(120'000, subsets_and_whole(100), ms);
  for (std::size_t part = 0; part < 100; ++part)
    EXPECT_GE(std::ranges::count(turns, part), part < 5 ? 1 : 20) << part;
}

TEST(SeedPlanTest, AChangedTestNeedNotWaitForTheFirstSeedsOfAllOthers) {
  std::vector<scenarios::SuitePart> parts = subsets_and_whole(100);
  parts[7].changed_tests = 1;
  parts[7].weight = 1200;
  const auto turns = turns_within(60'000, parts, std::vector<std::int64_t>(101, 1000));
  EXPECT_NEAR(std::ranges::count(turns, 7), 30, 2);
  EXPECT_NEAR(std::set(turns.begin(), turns.end()).size(), 30, 2);
}

TEST(SeedPlanTest, ALaterStartRepeatsNoSeed) {
  std::set<std::uint64_t> seeds;
  std::uint64_t unused = 0;
  for (int start = 0; start < 3; ++start) {
    SeedPlan plan(subsets_and_whole(4), {});
    for (int i = 0; i < 11; ++i) {
      const std::uint64_t position = plan.next_position(unused);
      unused = std::max(unused, position + 1);
      EXPECT_TRUE(seeds.insert(plan.seed_at(position)).second);
    }
  }
}

TEST(SeedPlanTest, ACostlyTestWithThreadsGetsItsFirstCountedTurnsEarly) {
  std::vector<scenarios::SuitePart> parts = subsets_and_whole(4);
  parts[3].cost = 1000;
  SeedPlan plan(parts, {.is_counted = true});
  int turns = 0;
  for (std::uint64_t nth = 0; nth < 40; ++nth)
    turns += scenarios::seed_in_part_of(plan.seed_at(nth), 0) == parts[3].first_seed ? 1 : 0;
  EXPECT_EQ(turns, 4);
}

}  // namespace
}  // namespace keelson::simulate

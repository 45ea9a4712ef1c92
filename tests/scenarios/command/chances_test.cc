// Seeds share out the chances that a baseline has met.
#include "scenarios/base/chances.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace keelson::scenarios {
namespace {

class ChancesTest : public testing::Test {
 protected:
  void add(std::size_t count, const Chance& chance) { run_.insert(run_.end(), count, chance); }

  void look() {
    chances_.begin_baseline();
    chances_.begin_run();
    for (const Chance& each : run_) EXPECT_EQ(chances_.meet(each).rate(1000), 0U);
    chances_.end_baseline();
  }

  // Returns the positions in the run, with their outcomes.
  std::set<std::pair<std::size_t, std::uint32_t>> struck_by(std::uint64_t first,
                                                            std::uint64_t seeds) {
    std::set<std::pair<std::size_t, std::uint32_t>> struck;
    for (std::uint64_t seed = first; seed != first + seeds; ++seed) {
      chances_.share_for(seed);
      chances_.begin_run();
      for (std::size_t i = 0; i < run_.size(); ++i) {
        const Decision decision = chances_.meet(run_[i]);
        if (decision.verb == Decision::Verb::strike) struck.emplace(i, decision.outcome);
      }
    }
    return struck;
  }

  std::vector<Chance> run_;
  Chances chances_;
};

TEST_F(ChancesTest, TheEstimatedSeedsReachEveryOutcomeOfEveryChance) {
  add(30, {ChanceKind::power_loss, "write", "log"});
  add(8, {ChanceKind::power_loss, "write", "index"});
  look();
  const Coverage coverage = chances_.coverage().at("power_loss");
  EXPECT_EQ(coverage.chances, 38U);
  EXPECT_EQ(struck_by(1, coverage.seeds_for_all * coverage.outcomes).size(), 38U * 4);
}

TEST_F(ChancesTest, AnyFewSeedsReachARareSite) {
  add(1000, {ChanceKind::power_loss, "write"});
  add(1, {ChanceKind::power_loss, "rename"});
  add(1000, {ChanceKind::power_loss, "fsync"});
  look();
  for (const std::uint64_t first : {0UL, 1UL, 777UL, UINT64_MAX - 20}) {
    const auto is_rename = [](const auto& each) { return each.first == 1000; };
    EXPECT_TRUE(std::ranges::any_of(struck_by(first, 16), is_rename)) << first;
  }
}

TEST_F(ChancesTest, TheEndOfARunGetsAsMuchAsItsStart) {
  add(2000, {ChanceKind::request, "PutItem"});
  look();
  int by_quarter[4] = {};
  for (const auto& [position, outcome] : struck_by(50, 40)) ++by_quarter[position / 500];
  EXPECT_GT(std::ranges::min(by_quarter) * 3, std::ranges::max(by_quarter) * 2);
}

TEST_F(ChancesTest, ALastResortCountsOnlyWithoutOthers) {
  add(5, {ChanceKind::request, "CreateTable", "", true});
  add(5, {ChanceKind::power_loss, "write of a tool", "", true});
  add(2, {ChanceKind::power_loss, "write"});
  look();
  EXPECT_EQ(chances_.count(ChanceKind::request), 5U);
  EXPECT_EQ(chances_.count(ChanceKind::power_loss), 2U);
}

TEST_F(ChancesTest, AReplayCanStrikeAnywhere) {
  add(5, {ChanceKind::request, "PutItem"});
  look();
  chances_.share_for(std::nullopt);
  EXPECT_EQ(chances_.meet({ChanceKind::request, "GetItem"}).rate(0), 1U);
}

}  // namespace
}  // namespace keelson::scenarios

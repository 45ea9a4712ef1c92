#include "scenarios/node/walk/walk.h"

#include <gtest/gtest.h>

#include "scenarios/base/run.h"

namespace keelson::scenarios {
namespace {

std::string failure_of(const RunResult& result) {
  return result.failure ? result.failure->oracle + ": " + result.failure->message : "";
}

TEST(WalkTest, ItHoldsAndReachesItsPaths) {
  const Scenario walk = raft_walk();
  std::map<std::string, std::uint64_t, std::less<>> reached;
  for (std::uint64_t seed = 1; seed <= 600; ++seed) {
    sim::Choices choices(seed);
    const RunResult result = run_scenario(walk, choices);
    ASSERT_EQ(failure_of(result), "") << "seed " << seed;
    for (const auto& [path, times] : result.reached) reached[path] += times;
  }
  for (const std::string_view path : walk.must_reach) EXPECT_TRUE(reached.contains(path)) << path;
}

TEST(WalkTest, ItsRecordedChoicesRepeatARunEvenIfItIsTraced) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    sim::Choices drawn(seed, sim::Choices::Recording::on);
    const RunResult first = run_scenario(raft_walk(), drawn);
    sim::Choices replayed(drawn.recorded());
    const RunOptions traced{.listener = [](const sim::TraceEvent&) {},
                            .detail = sim::Trace::Detail::all};
    EXPECT_EQ(run_scenario(raft_walk(), replayed, traced).digest, first.digest) << seed;
  }
}

// Shrinking takes choices away, and must not find a failure of its own making.
TEST(WalkTest, ItHoldsWithAnyPartOfItsChoices) {
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    sim::Choices drawn(seed, sim::Choices::Recording::on);
    (void)run_scenario(raft_walk(), drawn);
    sim::ChoicesByStream fewer = drawn.recorded();
    for (auto& [name, choices] : fewer) {
      std::erase_if(choices,
                    [&](const sim::Choice& each) { return each.nth % (seed % 9 + 1) == 0; });
    }
    sim::Choices replayed(fewer);
    EXPECT_EQ(failure_of(run_scenario(raft_walk(), replayed)), "") << seed;
  }
}

}  // namespace
}  // namespace keelson::scenarios

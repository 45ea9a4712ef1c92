#include "tools/engine/reports/summary.h"

#include <gtest/gtest.h>

namespace keelson::simulate {
namespace {

TEST(SummaryTest, ItKeepsTheLowestFailingSeedsInOrder) {
  Summary summary;
  for (std::uint64_t seed = 2 * scenarios::Ledger::kExamples; seed > 0; --seed) {
    Outcome outcome;
    outcome.seed = seed;
    outcome.failure = scenarios::Failure{};
    summary.add(outcome);
  }
  ASSERT_EQ(summary.failures().size(), scenarios::Ledger::kExamples);
  for (std::size_t i = 0; i < summary.failures().size(); ++i) {
    EXPECT_EQ(summary.failures()[i].seed, i + 1);
  }
}

TEST(SummaryTest, AFrequentFailureDoesNotHideARareOne) {
  constexpr std::uint64_t kRareSeed = 2 * scenarios::Ledger::kExamples;
  Summary summary;
  for (std::uint64_t seed = 1; seed <= 3 * scenarios::Ledger::kExamples; ++seed) {
    Outcome outcome;
    outcome.seed = seed;
    outcome.failure = scenarios::Failure{};
    outcome.failure->fingerprint = seed == kRareSeed ? "rare" : "frequent";
    summary.add(outcome);
  }
  EXPECT_EQ(summary.failures().size(), scenarios::Ledger::kExamples + 1);
  ASSERT_EQ(summary.kinds_of_failures().size(), 2u);
  EXPECT_EQ(summary.kinds_of_failures().back().seed, kRareSeed);
}

}  // namespace
}  // namespace keelson::simulate

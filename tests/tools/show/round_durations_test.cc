#include "tools/show/timeline_builder.h"

#include <gtest/gtest.h>

#include <utility>

namespace keelson::show {
namespace {

TEST(RoundDurationsTest, TheEffectsOfFaultsGetRoundDurations) {
  const std::pair<sim::TimedEffect, const char*> table[] = {
      {{"slower by", 110'250'000}, "slower by 110 ms"},
      {{"clog n1>n2", 5'000'000}, "clog n1>n2 5 ms"},
      {{"wall time steps by", -40'500, true}, "wall time steps by -40.5 s"},
      {{"off by", 10'000'000'000'000, true}, "off by 10000000000000 ms"}};
  for (const auto& [effect, plain] : table) EXPECT_EQ(with_round_duration(effect), plain);
}

}  // namespace
}  // namespace keelson::show

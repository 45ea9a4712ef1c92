#include "tools/show/round_durations.h"

#include <gtest/gtest.h>

#include <utility>

namespace keelson::show {
namespace {

TEST(RoundDurationsTest, TheEffectsOfFaultsGetRoundDurations) {
  const std::pair<const char*, const char*> table[] = {
      {"slower by 110250000 ns", "slower by 110 ms"},
      {"clog n1>n2 5000000 ns", "clog n1>n2 5 ms"},
      {"wall time steps by -40500 ms", "wall time steps by -40.5 s"},
      {"drifts by 12 ppm", "drifts by 12 ppm"},
      {"has space for 512 bytes", "has space for 512 bytes"}};
  for (const auto& [text, plain] : table) EXPECT_EQ(with_round_durations(text), plain);
}

}  // namespace
}  // namespace keelson::show

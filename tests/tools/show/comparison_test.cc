#include "tools/show/comparison.h"

#include <gmock/gmock.h>

namespace keelson::show {
namespace {

using testing::ElementsAre;
using testing::EndsWith;

TEST(ComparisonTest, LinesThatDifferOnlyInValuesAreLeftOut) {
  const Comparison comparison =
      compare_runs({{1, "n1", "up", true},
                    {2, "world", "crash"},
                    {3, "n1", "served 1", true},
                    {4, "n1", "log is cut", true}},
                   {{1, "n1", "up", true}, {5, "n2", "served 2", true}}, {});
  ASSERT_EQ(comparison.parts.size(), 2U);
  EXPECT_EQ(comparison.parts[0].at, 2);
  EXPECT_THAT(comparison.parts[0].lines, ElementsAre(EndsWith("crash"), EndsWith("served 2")));
  EXPECT_THAT(comparison.parts[1].lines, ElementsAre(EndsWith("n1: log is cut")));
}

TEST(ComparisonTest, ValuesCountIfNothingElseDiffersAndALongListIsCut) {
  std::vector<TraceLine> failing;
  for (int i = 1; i <= 30; ++i) failing.push_back({i, "n1", "total " + std::to_string(i), true});
  const std::vector<std::string> lines =
      compare_runs(failing, {{1, "n1", "total 0", true}}, {}).parts.at(1).lines;
  ASSERT_EQ(lines.size(), 11U);
  EXPECT_EQ(lines[5], "... 20 more ...");
  EXPECT_THAT(lines.back(), EndsWith("total 30"));
}

}  // namespace
}  // namespace keelson::show

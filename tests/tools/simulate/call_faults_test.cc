#include "tools/engine/reruns/trials.h"

#include <gtest/gtest.h>

namespace keelson::simulate {
namespace {

using Sites = std::vector<scenarios::OwnCallSite>;

TEST(CallFaults, AFaultFollowsThePollThatGotAMessage) {
  const Sites before = {{"a", 1, 10, "receive", R"(-> ["5"])"},
                        {"a", 2, 20, "delete", ""},
                        {"a", 3, 30, "receive", R"(-> ["7"])"}};
  const Sites now = {{"a", 1, 10, "receive", "-> []"},
                     {"a", 2, 25, "receive", R"(-> ["1"])"},
                     {"a", 3, 30, "receive", "-> []"}};
  const MovedFaults moved =
      with_faults_at_their_calls({{"a", {{48, 1}, {50, 2}}}, {"other", {{48, 1}}}}, before, now);
  EXPECT_EQ(moved.choices, (sim::ChoicesByStream{{"a", {{32, 1}, {34, 2}}}, {"other", {{48, 1}}}}));
  EXPECT_EQ(moved.count, 1U);
}

TEST(CallFaults, AFaultOfAwsFollowsItsRequest) {
  const Sites before = {{"aws/late", 0, 10, "late", "cat"}, {"aws/late", 1, 20, "late", "dog"}};
  const Sites now = {{"aws/late", 0, 10, "late", "dog"}};
  EXPECT_EQ(with_faults_at_their_calls({{"aws/late", {{1, 5}}}}, before, now).choices,
            (sim::ChoicesByStream{{"aws/late", {{0, 5}}}}));
}

TEST(CallFaults, TwoFaultsNeverShareACall) {
  const Sites before = {{"a", 1, 10, "put", "x"}, {"a", 2, 20, "put", "x"}};
  const Sites now = {{"b", 1, 0, "put", "x"}, {"b", 2, 10, "get", "x"}};
  EXPECT_EQ(with_faults_at_their_calls({{"a", {{16, 1}, {32, 2}}}}, before, now).choices,
            (sim::ChoicesByStream{{"b", {{16, 1}}}}));
}

}  // namespace
}  // namespace keelson::simulate

#include "core/placement/planner.h"

#include <gmock/gmock.h>

#include "tests/core/placement/model_cluster.h"

namespace keelson::placement {
namespace {

using testing::Contains;
using testing::HasSubstr;
using testing::IsEmpty;

std::vector<std::string> stalls_of(const ModelCluster& cluster) {
  return find_stalls(plan(cluster.directory, cluster.survey), cluster.survey, kMinute);
}

TEST(StallsTest, WorkThatGetsDoneIsNoStall) {
  ModelCluster cluster(4, 8, 3);
  ASSERT_TRUE(cluster.order(ConfigureMachine{.id = NodeId(4), .is_leaving = true}));
  for (int round = 0; round < 50; ++round) {
    cluster.round(1000);
    EXPECT_THAT(stalls_of(cluster), IsEmpty());
  }
}

TEST(StallsTest, ATaskIsLateByItsSize) {
  ModelCluster cluster(4, 1, 3);
  ASSERT_TRUE(cluster.order(ConfigureMachine{.id = NodeId(4), .is_leaving = true}));
  cluster.round(1000);
  cluster.survey.now_ms += 17 * kMinute;  // The group has 1,024 MiB.
  EXPECT_THAT(stalls_of(cluster), IsEmpty());
  cluster.survey.now_ms += 2 * kMinute;
  EXPECT_THAT(stalls_of(cluster), Contains(HasSubstr("is not done after 1140 s")));
}

TEST(StallsTest, ALackOfRoomIsOne) {
  ModelCluster cluster(4, 1, 3);
  cluster.machine(NodeId(1)).free_bytes = 0;
  cluster.silence(NodeId(4));
  cluster.round(20 * kMinute);
  EXPECT_THAT(stalls_of(cluster), Contains(HasSubstr("g1 needs another machine")));
}

TEST(StallsTest, APauseIsOneOnlyIfItHoldsUrgentWorkBack) {
  ModelCluster cluster(4, 8, 3);
  cluster.add_machine(100 * kGiB);
  ASSERT_TRUE(cluster.order(Configure{.is_repair_paused = true, .is_balance_paused = true}));
  cluster.round(1000);
  cluster.survey.groups.front().voters.push_back(NodeId(5));
  cluster.survey.groups.front().learners.clear();
  EXPECT_THAT(stalls_of(cluster), IsEmpty());
  ASSERT_TRUE(cluster.order(ConfigureMachine{.id = NodeId(4), .is_leaving = true}));
  EXPECT_THAT(stalls_of(cluster), Contains(HasSubstr("`growth pause` holds back")));
}

TEST(StallsTest, AMachineThatLacksGroupsIsNamed) {
  ModelCluster cluster(3, 3, 3);
  cluster.round(1000);
  cluster.machine(NodeId(2)).groups_known = 1;
  EXPECT_THAT(stalls_of(cluster), Contains("n2 has 1 groups, and the cluster has 4"));
}

}  // namespace
}  // namespace keelson::placement

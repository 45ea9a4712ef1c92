// The planner with machines that run several nodes.
#include <gmock/gmock.h>

#include <set>

#include "core/placement/messages.h"
#include "tests/core/placement/model_cluster.h"

namespace keelson::placement {
namespace {

using testing::Contains;
using testing::HasSubstr;

constexpr NodeId kSecond(2);

// Has twelve groups, and no keys in the default group.
ModelCluster with_cores(std::size_t machines, std::size_t cores) {
  ModelCluster cluster(machines, 12, 3);
  cluster.directory.groups_per_machine = 0;
  cluster.survey.shards = {{.from = "", .group = GroupId(1)}};
  for (MachineReport& machine : cluster.survey.machines) machine.cores = cores;
  return cluster;
}

void expect_one_voter_a_machine(const ModelCluster& cluster) {
  for (const GroupReport& group : cluster.survey.groups) {
    std::set<NodeId> machines;
    for (const NodeId voter : group.voters) {
      EXPECT_TRUE(machines.insert(machine_of(voter)).second) << to_string(group.id);
      EXPECT_TRUE(group.id != kDefaultGroup || core_of(voter) == 0);
    }
  }
}

TEST(PlannerOfSiblingsTest, SiblingsJoinAndTakeEqualShares) {
  ModelCluster cluster = with_cores(3, 4);
  cluster.settle();
  ASSERT_EQ(cluster.survey.machines.size(), 12U);
  for (const MachineReport& node : cluster.survey.machines) {
    EXPECT_EQ(cluster.groups_on(node.id), 3U) << to_string(node.id);
  }
  expect_one_voter_a_machine(cluster);
  EXPECT_EQ(*decode_directory(encode(cluster.directory)), cluster.directory);
}

TEST(PlannerOfSiblingsTest, NoSiblingCopiesUserDataOfTheDefaultGroup) {
  ModelCluster cluster = with_cores(3, 2);
  cluster.survey.shards = {{.from = "", .group = kDefaultGroup}};
  cluster.survey.is_shard_moving = true;
  cluster.settle();
  EXPECT_EQ(cluster.survey.machines.size(), 3U);
  EXPECT_THAT(cluster.waits, Contains(HasSubstr("n1.1 joins once g0")));
}

TEST(PlannerOfSiblingsTest, AMachineLeavesWithAllItsNodes) {
  ModelCluster cluster = with_cores(4, 2);
  cluster.settle();
  ASSERT_TRUE(cluster.order(ConfigureMachine{.id = kSecond, .is_leaving = true}));
  EXPECT_FALSE(cluster.order(ConfigureMachine{.id = NodeId(3), .is_leaving = true}));
  cluster.settle();
  EXPECT_EQ(cluster.survey.machines.size(), 6U);
  for (const MachineReport& node : cluster.survey.machines) EXPECT_NE(machine_of(node.id), kSecond);
  expect_one_voter_a_machine(cluster);
}

TEST(PlannerOfSiblingsTest, ASiblingThatLeftStaysOutWhileItsCoreRuns) {
  const NodeId sibling = node_on_core(kSecond, 1);
  ModelCluster cluster = with_cores(3, 2);
  cluster.settle();
  EXPECT_FALSE(cluster.order(ConfigureMachine{.id = sibling, .zone = "a"}));
  ASSERT_TRUE(cluster.order(ConfigureMachine{.id = sibling, .is_leaving = true}));
  for (const std::uint64_t cores : {2, 1}) {
    cluster.machine(kSecond).cores = cores;
    cluster.settle();
    EXPECT_EQ(cluster.groups_on(kSecond), 12U);
    EXPECT_EQ(find_by_id(cluster.survey.machines, sibling), nullptr);
  }
  cluster.machine(kSecond).cores = 2;
  cluster.settle();
  EXPECT_EQ(cluster.groups_on(sibling), 6U);
}

TEST(PlannerOfSiblingsTest, OnlyOneMachineMayKeepOneCopy) {
  EXPECT_FALSE(ModelCluster(3, 0, 3).order(Configure{.replicas = 1}));
  EXPECT_TRUE(ModelCluster(1, 0, 1).order(Configure{.replicas = 1}));
}

}  // namespace
}  // namespace keelson::placement

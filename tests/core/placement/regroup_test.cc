#include <gmock/gmock.h>

#include <set>

#include "core/kv/spread.h"
#include "core/placement/messages.h"
#include "tests/core/placement/model_cluster.h"

namespace keelson::placement {
namespace {

// A cluster that was founded with one group, and has buckets of this size.
ModelCluster with_buckets(std::size_t machines, std::uint64_t buckets, std::uint64_t bytes) {
  ModelCluster cluster(machines, 0, 3);
  cluster.survey.shards = {Shard{}};
  for (std::uint64_t i = 0; i < buckets; ++i) {
    cluster.rows[kv::spread(std::to_string(i)) + "first"] = bytes / 2;
    cluster.rows[kv::spread(std::to_string(i)) + "second"] = bytes / 2;
  }
  cluster.measure();
  return cluster;
}

std::set<GroupId> groups_with_keys(const ModelCluster& cluster) {
  std::set<GroupId> groups;
  for (const Shard& shard : cluster.survey.shards) groups.insert(shard.group);
  return groups;
}

std::uint64_t largest_group(const ModelCluster& cluster) {
  std::uint64_t largest = 0;
  for (const GroupReport& group : cluster.survey.groups) largest = std::max(largest, *group.bytes);
  return largest;
}

TEST(RegroupTest, OneGroupBecomesTwoForEachMachine) {
  ModelCluster cluster = with_buckets(4, 0, 0);
  cluster.settle();
  ASSERT_EQ(cluster.survey.shards.size(), 8U);
  EXPECT_EQ(groups_with_keys(cluster).size(), 8U);
  EXPECT_EQ(cluster.survey.groups.size(), 9U);
  for (std::size_t i = 0; i < 8; ++i)
    EXPECT_EQ(width_of(cluster.survey.shards, i), kv::kSpreads / 8);
  EXPECT_EQ(*decode_directory(encode(cluster.directory)), cluster.directory);
}

TEST(RegroupTest, NoGroupIsCreatedWithoutPermissionOrMachines) {
  ModelCluster fixed = with_buckets(4, 10, kGiB);
  ASSERT_TRUE(fixed.order(Configure{.groups_per_machine = 0}));
  fixed.settle();
  EXPECT_EQ(fixed.survey.groups.size(), 1U);
  ModelCluster small = with_buckets(2, 0, 0);
  small.settle();
  EXPECT_THAT(small.waits, testing::Contains(testing::HasSubstr("it needs 3 machines with room")));
}

TEST(RegroupTest, NoGroupIsCreatedWhileAMachineCountsOtherGroups) {
  ModelCluster cluster = with_buckets(3, 0, 0);
  for (MachineReport& machine : cluster.survey.machines) machine.groups_known = machine.id.value;
  const Plan made = plan(cluster.directory, cluster.survey);
  EXPECT_TRUE(made.directory.new_groups.empty());
  EXPECT_THAT(made.waits, testing::Contains(testing::HasSubstr("n2 knows 2 of 1 groups")));
}

TEST(RegroupTest, GroupsAreSplitAsDataComesAndMergedAsItGoes) {
  ModelCluster cluster = with_buckets(3, 100, kGiB / 4);
  cluster.settle();
  EXPECT_LE(largest_group(cluster), 2 * kGiB);
  EXPECT_GE(groups_with_keys(cluster).size(), 13U);
  for (const Shard& shard : cluster.survey.shards) EXPECT_LE(shard.from.size(), 2U);

  const auto rows = std::exchange(cluster.rows, {});
  cluster.measure();
  cluster.settle();
  EXPECT_EQ(groups_with_keys(cluster).size(), 6U);

  const std::size_t groups = cluster.survey.groups.size();
  cluster.rows = {rows.begin(), std::next(rows.begin(), 30)};
  cluster.measure();
  cluster.settle();
  EXPECT_LE(largest_group(cluster), 2 * kGiB);
  EXPECT_EQ(cluster.survey.groups.size(), groups) << "empty groups are used again";
}

TEST(RegroupTest, ALargeBucketIsNamedAndNotCut) {
  ModelCluster cluster = with_buckets(3, 1, 5 * kGiB);
  cluster.settle();
  EXPECT_EQ(largest_group(cluster), 5 * kGiB);
  EXPECT_THAT(cluster.waits, testing::Contains(testing::HasSubstr("5120 MiB, and is not split")));
}

TEST(RegroupTest, ABusyBucketGetsAGroupOfItsOwn) {
  ModelCluster cluster = with_buckets(3, 100, 1000);
  const Bytes hot = kv::spread("7");
  for (int hour = 0; hour < 200; ++hour) {
    for (GroupReport& group : cluster.survey.groups) {
      group.load = group_of(cluster.survey.shards, hot) == group.id ? 900'000 : 0;
    }
    cluster.round(61 * kMinute);
  }
  cluster.settle();
  EXPECT_EQ(cluster.survey.groups[group_of(cluster.survey.shards, hot).value].bytes, 1000U);
  EXPECT_EQ(groups_with_keys(cluster).size(), 6U);
}

TEST(RegroupTest, ASplitThatIsUndoneStaysUndone) {
  ModelCluster cluster = with_buckets(3, 0, 0);
  cluster.settle();
  const auto& tasks = cluster.directory.tasks;
  const Task split = *std::find_if(tasks.rbegin(), tasks.rend(),
                                   [](const Task& task) { return task.rule == Rule::split; });
  ASSERT_TRUE(cluster.order(Undo{split.number}));
  cluster.settle();
  EXPECT_EQ(group_of(cluster.survey.shards, split.shard), split.source);
  EXPECT_THAT(cluster.order(Undo{split.number}).error().message, testing::HasSubstr("moved again"));
}

TEST(CutsTest, TheCutIsNearestToHalf) {
  struct Case {
    std::vector<std::uint64_t> bytes;  // Has the size of the spreads 0, 1, 2, ...
    std::optional<std::uint64_t> cut;
  };
  const Case kCases[] = {{{}, {}},          {{9}, {}},         {{1, 7}, {}},     {{5, 5}, 1},
                         {{1, 1, 1, 1}, 2}, {{6, 1, 1, 1}, 1}, {{1, 1, 1, 6}, 3}};
  for (const auto& [bytes, cut] : kCases) {
    Sizes sizes(kDefaultGroup, {Shard{}});
    for (std::size_t i = 0; i < bytes.size(); ++i) sizes.add(kv::nth_spread(i) + "key", bytes[i]);
    const auto half = sizes.half();
    ASSERT_EQ(half.has_value(), cut.has_value()) << testing::PrintToString(bytes);
    EXPECT_TRUE(!half || half->from == kv::nth_spread(*cut)) << testing::PrintToString(bytes);
  }
}

}  // namespace
}  // namespace keelson::placement

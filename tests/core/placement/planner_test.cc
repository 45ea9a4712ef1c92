#include <gmock/gmock.h>

#include <set>

#include "core/placement/messages.h"
#include "core/placement/steps.h"
#include "core/placement/survey.h"
#include "tests/core/placement/model_cluster.h"

namespace keelson::placement {
namespace {

using testing::Contains;
using testing::HasSubstr;

constexpr NodeId kN2(2);

void name_zones(ModelCluster& cluster) {
  cluster.directory.machines.clear();
  for (const MachineReport& machine : cluster.survey.machines) {
    cluster.directory.machines.push_back({machine.id, std::to_string(machine.id.value % 3)});
  }
}

void expect_one_voter_a_zone(const ModelCluster& cluster) {
  for (const GroupReport& group : cluster.survey.groups) {
    std::multiset<std::uint64_t> zones;
    for (const NodeId voter : group.voters) zones.insert(voter.value % 3);
    if (group.id == kDefaultGroup) continue;
    EXPECT_THAT(zones, testing::ElementsAre(0, 1, 2)) << to_string(group.id);
  }
}

TEST(PlannerTest, NothingMovesWhileItIsOffOrPaused) {
  for (const Configure& order : {Configure{.is_on = false}, Configure{.is_balance_paused = true}}) {
    ModelCluster cluster(9, 6, 9);
    ASSERT_TRUE(cluster.order(order));
    cluster.settle();
    EXPECT_EQ(cluster.directory.last_task, 0U);
  }
}

TEST(PlannerTest, NineCopiesBecomeThreeAndNineAgain) {
  ModelCluster cluster(9, 36, 9);
  name_zones(cluster);
  cluster.settle();
  expect_one_voter_a_zone(cluster);
  EXPECT_EQ(cluster.groups_on(kN2), 12U);
  EXPECT_EQ(*decode_directory(encode(cluster.directory)), cluster.directory);
  ASSERT_TRUE(cluster.order(Configure{.replicas = 9}));
  cluster.settle();
  EXPECT_EQ(cluster.groups_on(kN2), 36U);
}

TEST(PlannerTest, VotersLeaveASharedRack) {
  ModelCluster cluster(6, 12, 3);
  const auto rack_of = [](NodeId id) { return std::to_string((id.value - 1) / 2); };
  for (const MachineReport& machine : cluster.survey.machines) {
    ASSERT_TRUE(cluster.order(ConfigureMachine{.id = machine.id, .rack = rack_of(machine.id)}));
  }
  cluster.settle();
  for (const GroupReport& group : cluster.survey.groups) {
    std::set<std::string> racks;
    for (const NodeId voter : group.voters) racks.insert(rack_of(voter));
    EXPECT_EQ(racks.size(), 3U) << to_string(group.id);
  }
}

TEST(PlannerTest, LeadsAreSpreadWithinAMinuteAndThenStay) {
  ModelCluster cluster(9, 36, 3);
  for (int second = 0; second < 60; ++second) cluster.round(1000);
  const std::uint64_t tasks = cluster.directory.last_task;
  EXPECT_GT(tasks, 0U);
  cluster.settle();
  EXPECT_EQ(cluster.directory.last_task, tasks);
}

TEST(PlannerTest, NoLeadGoesToAnUnfitVoter) {
  ModelCluster cluster(4, 12, 3);
  for (GroupReport& group : cluster.survey.groups) group.unfit = {NodeId(3)};
  cluster.settle();
  ASSERT_TRUE(cluster.order(ConfigureMachine{.id = NodeId(1), .is_leaving = true}));
  cluster.settle();
  ASSERT_EQ(cluster.groups_on(NodeId(1)), 0U);
  for (const GroupReport& group : cluster.survey.groups) EXPECT_NE(group.leader, NodeId(3));
}

TEST(PlannerTest, AnUnfitVoterGetsNoLeadWhileAnotherCatchesUp) {
  const NodeId leaving(1);
  const NodeId lagging(3);
  const NodeId learner(4);
  Survey survey{.machines = {{.id = leaving}, {.id = kN2}, {.id = lagging}, {.id = learner}},
                .groups = {{.id = GroupId(1), .leader = leaving}}};
  GroupReport& group = survey.groups[0];
  group.voters = {leaving, kN2, lagging};
  group.learners = {learner};
  group.caught_up = {leaving, kN2, learner};
  group.unfit = {kN2};
  const Task task{.rule = Rule::balance, .group = group.id, .from = leaving, .to = learner};
  const Directory directory = ModelCluster(4, 2, 3).directory;
  const auto successor = [&] { return next_step(task, directory, survey).value_or(Step()).to; };
  EXPECT_EQ(successor(), kNoNode);
  survey.machines[2].silent_ms = 1;  // It will not catch up, and the lead has to go somewhere.
  EXPECT_EQ(successor(), kN2);
  survey.machines[2].silent_ms = 0;
  group.caught_up = {leaving, kN2, lagging, learner};
  EXPECT_EQ(successor(), lagging);
}

TEST(PlannerTest, AHandoverThatFailedIsCancelled) {
  ModelCluster cluster(3, 6, 3);
  const Directory begun = plan(cluster.directory, cluster.survey).directory;
  const Task& task = begun.tasks.front();
  ASSERT_EQ(task.rule, Rule::lead);
  cluster.survey.groups[task.group.value].unfit = {task.to};
  EXPECT_EQ(plan(begun, cluster.survey).directory.tasks.front().state, Task::State::cancelled);
}

TEST(PlannerTest, AMachineIsReplacedOnlyWhenItIsLost) {
  for (const bool is_stopping : {false, true}) {
    ModelCluster cluster(6, 12, 3);
    cluster.silence(kN2);
    cluster.machine(kN2).is_stopping = is_stopping;
    for (int minute = 1; minute < (is_stopping ? 60 : 15); ++minute) cluster.round(kMinute);
    EXPECT_EQ(cluster.groups_on(kN2), 6U);
    for (int minute = 0; minute < 10; ++minute) cluster.round(kMinute);
    EXPECT_EQ(cluster.groups_on(kN2), 0U);
  }
}

TEST(PlannerTest, ARepairEndsWhenTheMachineComesBack) {
  ModelCluster cluster(6, 12, 3);
  cluster.silence(kN2);
  ASSERT_GT(cluster.round(15 * kMinute), 0U);
  cluster.machine(kN2).silent_ms = 0;
  cluster.settle();
  EXPECT_EQ(cluster.groups_on(kN2), 6U);
  for (const GroupReport& group : cluster.survey.groups) {
    EXPECT_TRUE(group.id == kDefaultGroup || group.learners.empty());
  }
}

TEST(PlannerTest, NothingMovesWhileAThirdIsSilent) {
  ModelCluster cluster(6, 12, 3);
  cluster.silence(kN2);
  cluster.silence(NodeId(5));
  cluster.settle();
  EXPECT_EQ(cluster.directory.last_task, 0U);
  EXPECT_THAT(cluster.waits, Contains(HasSubstr("2 of 6 machines are silent")));
}

TEST(PlannerTest, AHealthyVoterStaysWhileAnotherIsDown) {
  ModelCluster cluster(4, 1, 4);
  cluster.silence(kN2);
  Task task{.rule = Rule::surplus, .group = GroupId(1), .from = NodeId(3)};
  EXPECT_FALSE(next_step(task, cluster.directory, cluster.survey));
  task.from = kN2;
  EXPECT_TRUE(next_step(task, cluster.directory, cluster.survey));
}

TEST(PlannerTest, ANewMachineFillsAsFarAsItHasRoom) {
  const std::pair<std::uint64_t, std::size_t> kCases[] = {{2, 0}, {3, 1}, {6, 3}, {100, 9}};
  for (const auto& [gib, groups] : kCases) {
    ModelCluster cluster(3, 12, 3);
    const NodeId added = cluster.add_machine(gib * kGiB);
    cluster.settle();
    EXPECT_EQ(cluster.groups_on(added), groups) << gib << " GiB";
  }
}

TEST(PlannerTest, ANewPlannerCountsWhatIsOnItsWay) {
  ModelCluster cluster(3, 12, 3);
  const NodeId added = cluster.add_machine(3 * kGiB);
  const auto to_added = [added](const Task& task) {
    return task.rule == Rule::balance && task.to == added;
  };
  const Directory first = plan(cluster.directory, cluster.survey).directory;
  const GroupId moving = std::find_if(first.tasks.begin(), first.tasks.end(), to_added)->group;
  cluster.survey.groups[moving.value] = {.id = moving};  // Its leader has not answered yet.
  const Directory second = plan(first, cluster.survey).directory;
  EXPECT_EQ(std::count_if(second.tasks.begin(), second.tasks.end(), to_added), 1);
}

TEST(PlannerTest, ReplicasLeaveAFullDiskIfAnotherHasRoom) {
  ModelCluster cluster(4, 12, 3);
  for (MachineReport& machine : cluster.survey.machines) machine.free_bytes = kGiB / 2;
  cluster.settle();
  EXPECT_EQ(cluster.groups_on(kN2), 9U);
  EXPECT_THAT(cluster.waits, Contains(HasSubstr("n2 is 94 % full")));
  cluster.add_machine(100 * kGiB);
  cluster.settle();
  EXPECT_EQ(cluster.groups_on(kN2), 7U);
}

TEST(PlannerTest, AMachineLeavesEvenPinnedGroups) {
  ModelCluster cluster(4, 8, 3);
  ASSERT_TRUE(cluster.order(Pin{GroupId(1)}));
  ASSERT_TRUE(cluster.order(ConfigureMachine{.id = kN2, .is_leaving = true}));
  cluster.settle();
  for (const GroupReport& group : cluster.survey.groups) {
    EXPECT_FALSE(contains(group.voters, kN2) || contains(group.learners, kN2));
  }
}

TEST(PlannerTest, AMoveThatIsUndoneStaysUndone) {
  ModelCluster cluster(3, 8, 3);
  cluster.add_machine(100 * kGiB);
  cluster.settle();
  const auto& tasks = cluster.directory.tasks;
  const Task task = *std::find_if(tasks.begin(), tasks.end(),
                                  [](const Task& one) { return one.rule == Rule::balance; });
  ASSERT_TRUE(cluster.order(Configure{.is_repair_paused = true, .is_balance_paused = true}));
  ASSERT_TRUE(cluster.order(Undo{task.number}));
  EXPECT_EQ(cluster.round(kMinute), 0U);
  ASSERT_TRUE(cluster.order(Configure{.is_repair_paused = false, .is_balance_paused = false}));
  cluster.settle();
  EXPECT_THAT(cluster.survey.groups[task.group.value].voters, Contains(task.from));
  EXPECT_THAT(cluster.order(Undo{task.number}).error().message, HasSubstr("has moved again"));
}

TEST(PlannerTest, BadOrdersAreRefusedWithTheirCause) {
  const std::pair<Order, const char*> kCases[] = {
      {Configure{.replicas = 2}, "from 3 to 99"},
      {Configure{.lost_after_ms = 15}, "from a second"},
      {ConfigureMachine{.id = NodeId(7)}, "n7 is not in the cluster"},
      {ConfigureMachine{.id = kN2, .zone = std::string(65, 'z')}, "at most 64"},
      {ConfigureMachine{.id = kN2, .is_leaving = true}, "2 machines would stay"},
      {ConfigureMachine{.id = kN2, .rack = std::string(65, 'r')}, "at most 64"},
      {Configure{.groups_per_machine = 101}, "from 0 to 100"},
      {Configure{.split_bytes = 2}, "at least 1024"},
      {Configure{.split_load = 0}, "from 1 to"},
      {Pin{GroupId(9)}, "there is no g9"},
      {Undo{5}, "there is no task 5"}};
  for (const auto& [order, cause] : kCases) {
    EXPECT_THAT(ModelCluster(3, 2, 3).order(order).error().message, HasSubstr(cause));
  }
  EXPECT_THAT(ModelCluster(4, 80, 3).order(kCases[4].first).error().message, HasSubstr("room for"));
}

// Each week a machine is lost, another is added, and the loads change.
TEST(PlannerTest, AYearOf1600Machines) {
  constexpr std::size_t kMachines = 1600;
  ModelCluster cluster(kMachines, 2 * kMachines, 3);
  for (std::uint64_t week = 1; week <= 52; ++week) {
    for (std::uint64_t i = week; i < cluster.survey.groups.size(); i += 13) {
      cluster.survey.groups[i].load = (i * week * 7919) % 400'000;
    }
    const NodeId lost(1 + week * 31 % kMachines);
    cluster.silence(lost);
    const NodeId added = cluster.add_machine(100 * kGiB);
    name_zones(cluster);
    cluster.settle();
    EXPECT_EQ(cluster.groups_on(lost), 0U);
    EXPECT_GE(cluster.groups_on(added), 5U);
    EXPECT_EQ(cluster.round(kMinute * 60 * 24 * 7), 0U);
  }
  EXPECT_EQ(cluster.moves_undone, 0U);
  expect_one_voter_a_zone(cluster);
}

TEST(SurveyorTest, ItIgnoresDeposedLeadersAndCountsSilence) {
  const auto answer = [](NodeId node, std::uint64_t term) {
    return Survey{.machines = {{.id = node}},
                  .groups = {{.id = kDefaultGroup,
                              .leader = node,
                              .term = raft::Term(term),
                              .voters = {NodeId(1), kN2}}}};
  };
  Surveyor surveyor({kDefaultGroup});
  surveyor.take({answer(kN2, 5), answer(NodeId(1), 4)}, Instant());
  EXPECT_EQ(surveyor.survey().groups[0].leader, kN2);
  surveyor.take({answer(NodeId(1), 4)}, Instant() + std::chrono::seconds(3));
  EXPECT_EQ(surveyor.survey().groups[0].leader, kNoNode);
  EXPECT_EQ(surveyor.survey().machines[1].silent_ms / 1000, 3);
}

TEST(SurveyorTest, ItCallsALeaderThatOnlyAFollowerKnows) {
  Surveyor surveyor({kDefaultGroup});
  surveyor.take({{.machines = {{.id = NodeId(1)}}, .unheard_leaders = {kN2}}}, Instant());
  EXPECT_TRUE(surveyor.nodes_to_call().contains(kN2));
  EXPECT_EQ(find_by_id(surveyor.survey().machines, kN2), nullptr) << "it may have left";
}

TEST(SurveyorTest, ItCallsAllSiblingsWhileAGroupHasNoKnownLeader) {
  const NodeId first(1);
  Surveyor surveyor({kDefaultGroup, GroupId(1)});
  Survey answer{.machines = {{.id = first, .cores = 2}},
                .groups = {{.id = kDefaultGroup, .leader = first}}};
  surveyor.take({answer}, Instant());
  EXPECT_TRUE(surveyor.nodes_to_call().contains(node_on_core(first, 1)));
  answer.groups.push_back({.id = GroupId(1), .leader = first});
  surveyor.take({answer}, Instant());
  EXPECT_EQ(surveyor.nodes_to_call(), std::set{first});
}

}  // namespace
}  // namespace keelson::placement

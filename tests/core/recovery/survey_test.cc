#include "core/recovery/survey.h"

#include <gtest/gtest.h>

#include "core/recovery/plan.h"

namespace keelson::recovery {
namespace {

constexpr GroupId kG0(0);

// The voters are n1, n2 and n3, each with the incarnation of its number.
NodeReport voter(std::uint64_t id, std::uint64_t last_term, std::uint64_t last_index) {
  Replica replica{.group = kG0,
                  .term = raft::Term(last_term),
                  .last_term = raft::Term(last_term),
                  .last_index = raft::LogIndex(last_index),
                  .has_data = true,
                  .may_stand = true};
  for (const std::uint64_t member : {1, 2, 3}) {
    replica.configuration.members[NodeId(member)] = {.incarnation = Incarnation(member)};
  }
  return {.id = NodeId(id), .incarnation = Incarnation(id), .replicas = {replica}};
}

Survey surveyed(const std::vector<NodeReport>& reports) {
  Survey survey;
  for (const NodeReport& report : reports) survey.add(report);
  return survey;
}

TEST(SurveyTest, AGroupIsLostIfNoReplicaCouldWinAnElection) {
  NodeReport wiped = voter(2, 0, 0);
  wiped.incarnation = Incarnation(99);
  wiped.replicas[0] = {.group = kG0};
  NodeReport without_state = voter(2, 1, 9);
  without_state.replicas[0].has_data = without_state.replicas[0].may_stand = false;
  NodeReport sealed = voter(3, 1, 5);
  sealed.replicas[0].term = raft::first_term_of(raft::Epoch(1025));
  sealed.replicas[0].may_stand = false;

  EXPECT_FALSE(surveyed({voter(1, 1, 5), voter(2, 1, 9)}).is_lost(kG0));
  EXPECT_FALSE(surveyed({voter(1, 1, 9), without_state}).is_lost(kG0));
  EXPECT_TRUE(surveyed({voter(1, 1, 5)}).is_lost(kG0));
  EXPECT_TRUE(surveyed({voter(1, 1, 5), wiped}).is_lost(kG0));
  EXPECT_TRUE(surveyed({voter(1, 1, 5), without_state}).is_lost(kG0));
  EXPECT_TRUE(surveyed({voter(1, 1, 5), voter(2, 1, 5), sealed}).is_lost(kG0));
}

TEST(SurveyTest, AGroupIsLostIfItsDamagedLeaderOwesASnapshotToAllOthers) {
  struct Case {
    bool is_leader_damaged;
    std::vector<NodeId> owed;
    std::uint64_t term_of_n3;
    bool is_lost;
  };
  const NodeId n2(2);
  const NodeId n3(3);
  for (const Case& one : {Case{true, {n2, n3}, 1, true}, Case{true, {n2}, 1, false},
                          Case{false, {n2, n3}, 1, false}, Case{true, {n2, n3}, 2, false}}) {
    std::vector reports{voter(1, 1, 9), voter(2, 1, 9), voter(3, one.term_of_n3, 9)};
    Replica& leader = reports[0].replicas[0];
    leader.is_leader = true;
    leader.is_damaged = one.is_leader_damaged;
    leader.snapshots_owed = one.owed;
    EXPECT_EQ(surveyed(reports).is_lost(kG0), one.is_lost);
  }
}

TEST(SurveyTest, AGroupIsLostIfItsOnlyWholeVoterCannotBeAdmittedAgain) {
  struct Case {
    void (*harm)(Replica&);
    bool can_store;
  };
  const Case cases[] = {{[](Replica&) {}, true},
                        {[](Replica& n3) { n3.last_index = raft::LogIndex(4); }, false},
                        {[](Replica& n3) { n3.is_set_aside = true; }, false},
                        {[](Replica& n3) { n3.has_data = false; }, false}};
  for (const Case& one : cases) {
    std::vector reports{voter(1, 1, 9), voter(2, 1, 9), voter(3, 1, 9)};
    Replica& leader = reports[0].replicas[0];
    leader.is_leader = leader.is_damaged = true;
    leader.log_start = {raft::LogIndex(7), raft::Term(1)};
    reports[2].replicas[0].is_damaged = true;
    one.harm(reports[2].replicas[0]);
    EXPECT_FALSE(surveyed(reports).is_lost(kG0));
    reports[1].incarnation = Incarnation(99);
    EXPECT_EQ(surveyed(reports).is_lost(kG0), !one.can_store) << &one - std::data(cases);
    leader.is_leader = false;
    EXPECT_FALSE(surveyed(reports).is_lost(kG0));
  }
}

TEST(SurveyTest, AGroupIsLostIfOnlyALearnerIsWhole) {
  std::vector reports{voter(1, 1, 9), voter(2, 1, 9), voter(3, 1, 9)};
  for (NodeReport& report : reports) {
    Replica& replica = report.replicas[0];
    replica.configuration.members.at(NodeId(3)).is_voter = false;
    replica.may_stand = replica.is_damaged = report.id != NodeId(3);
  }
  EXPECT_TRUE(surveyed(reports).is_lost(kG0));
  reports[0].replicas[0].is_damaged = false;
  EXPECT_FALSE(surveyed(reports).is_lost(kG0));
}

TEST(SurveyTest, AnUnaskedRecoveryKeepsANodesReserveOnlyUntilItHasRestartedIt) {
  for (const bool has_restarted : {false, true}) {
    std::vector reports{voter(1, 1, 9), voter(2, 1, 9), voter(3, 1, 9)};
    for (NodeReport& report : reports) {
      report.bytes_to_salvage = 100;
      report.reserve_bytes = 50;
      report.replicas[0].is_damaged = true;
      report.replicas[0].is_set_aside = has_restarted;
    }
    const Plan planned = plan(surveyed(reports), {.is_unasked = true});
    EXPECT_EQ(planned.rooms.at(NodeId(1)).needed_bytes, has_restarted ? 100U : 150U);
  }
}

TEST(SurveyTest, AGroupIsNotLostWhileTheNodesStillAddIt) {
  constexpr GroupId kG1(1);
  const auto with_g1 = [&](NodeReport report, bool has_data) {
    report.replicas.push_back({.group = kG1, .has_data = has_data});
    return report;
  };
  const NodeReport first = with_g1(voter(1, 1, 5), false);
  const NodeReport second = with_g1(voter(2, 1, 5), false);
  NodeReport wiped = voter(3, 0, 0);
  wiped.incarnation = Incarnation(99);
  wiped.replicas[0] = {.group = kG0};

  EXPECT_FALSE(surveyed({first, voter(2, 1, 5)}).is_lost(kG1));
  EXPECT_TRUE(surveyed({first, second}).is_lost(kG1));
  EXPECT_TRUE(surveyed({first, second, wiped}).is_lost(kG1));
  EXPECT_TRUE(surveyed({first, wiped}).is_lost(kG1));
  NodeReport ahead = voter(2, 1, 9);  // It cannot stand, and refuses its vote, so g0 is lost.
  ahead.replicas[0].may_stand = false;
  EXPECT_TRUE(surveyed({first, ahead}).is_lost(kG1));
  EXPECT_TRUE(surveyed({with_g1(voter(1, 1, 5), true), voter(2, 1, 5)}).is_lost(kG1));
}

TEST(SurveyTest, AnyUnreachablePeerMayHaveAGroupThatNoOtherNodeHas) {
  std::vector reports{voter(1, 1, 5), voter(2, 1, 5), voter(3, 1, 5)};
  Survey survey = surveyed(reports);
  survey.add_unreachable(NodeId(4));
  for (NodeReport& report : reports) {
    EXPECT_TRUE(plan(survey).silent.empty());
    report.replicas.push_back({.group = GroupId(1)});
    survey.add(report);
  }
  EXPECT_EQ(plan(survey).silent, std::set{NodeId(4)});
  EXPECT_TRUE(plan(survey).may_return);
  EXPECT_TRUE(survey.silent_for({kG0}).empty());
}

TEST(SurveyTest, AMachineThatThisNodeDoesNotKnowMayHaveAGroupThatNoOtherNodeHas) {
  std::vector reports{voter(1, 1, 5), voter(2, 1, 5), voter(3, 1, 5)};
  for (NodeReport& report : reports) report.replicas.push_back({.group = GroupId(1)});
  EXPECT_TRUE(plan(surveyed(reports)).may_return);
  reports.back().connected = {NodeId(1), NodeId(4)};
  EXPECT_EQ(plan(surveyed(reports)).silent, std::set{NodeId(4)});
}

TEST(SurveyTest, AJoinerThatKnowsNoMembersGivesUpNoPeerUnlessItIsNamed) {
  NodeReport joiner = voter(4, 1, 5);
  joiner.replicas[0].configuration = {};
  joiner.replicas[0].may_stand = false;
  Survey survey = surveyed({joiner});
  survey.add_unreachable(NodeId(1));
  const Plan planned = plan(survey, {.lost_machines = std::set<NodeId>()});
  EXPECT_EQ(planned.silent, std::set{NodeId(1)});
  EXPECT_TRUE(planned.may_return);
  EXPECT_TRUE(planned.obstacle.has_value());
  EXPECT_FALSE(plan(survey, {.lost_machines = std::set{NodeId(1)}}).obstacle.has_value());
}

TEST(SurveyTest, NodesThatHaveLeftNameTheMembersThatAnOldReplicaLacks) {
  std::vector reports{voter(1, 1, 9), voter(2, 1, 9), voter(3, 1, 5)};
  for (const std::size_t left : {0, 1}) {
    Replica& replica = reports[left].replicas[0];
    replica.has_data = replica.may_stand = false;
    replica.configuration = {};
    replica.configuration.index = raft::LogIndex(9);
    for (const std::uint64_t id : {3, 4, 5}) replica.configuration.members[NodeId(id)] = {};
  }
  const Plan planned = plan(surveyed(reports), {.lost_machines = std::set<NodeId>()});
  EXPECT_EQ(planned.silent, (std::set{NodeId(4), NodeId(5)}));
  EXPECT_TRUE(planned.obstacle.has_value());
}

TEST(SurveyTest, AnOldMajorityMayLackTheWritesOfALaterEpoch) {
  const raft::Epoch epoch(1025);
  const auto sealed = [&](std::uint64_t id) {
    NodeReport report = voter(id, 1, 5);
    report.replicas[0].term = raft::first_term_of(epoch);
    return report;
  };
  const auto loss = [](const std::vector<NodeReport>& reports) {
    return plan_group(surveyed(reports), kG0).loss;
  };
  NodeReport founder =
      voter(1, raft::first_term_of(epoch).value, raft::first_index_of(epoch).value);
  founder.replicas[0].has_data = false;
  NodeReport wiped = voter(1, 0, 0);
  wiped.incarnation = Incarnation(99);
  wiped.replicas[0] = {.group = kG0};

  EXPECT_EQ(loss({founder, sealed(2), sealed(3)}), Loss::latest_writes);
  EXPECT_EQ(loss({wiped, sealed(2), sealed(3)}), Loss::latest_writes);
  EXPECT_EQ(loss({sealed(2), sealed(3)}), Loss::latest_writes);
  EXPECT_EQ(loss({sealed(1), sealed(2), sealed(3)}), Loss::nothing);
  EXPECT_EQ(loss({wiped, voter(2, 1, 5), voter(3, 1, 5)}), Loss::nothing);
}

TEST(SurveyTest, TheBestReplicaHasTheLatestTermAndThenTheLongestLog) {
  const Survey survey = surveyed({voter(1, 1, 9), voter(2, 2, 5), voter(3, 2, 4)});
  EXPECT_EQ(survey.best_replica(kG0)->node, NodeId(2));
  EXPECT_EQ(surveyed({voter(2, 1, 1)}).silent(), (std::set{NodeId(1), NodeId(3)}));
}

TEST(SurveyTest, TheLeaderIsTheOneOfTheHighestTerm) {
  std::vector<NodeReport> reports = {voter(1, 2, 5), voter(2, 3, 5), voter(3, 1, 5)};
  EXPECT_EQ(surveyed(reports).leader(kG0), nullptr);
  for (NodeReport& report : reports) report.replicas[0].is_leader = true;
  EXPECT_EQ(surveyed(reports).leader(kG0)->node, NodeId(2));
}

TEST(SurveyTest, ALeaderKeepsItsGroupAlthoughItCouldNotWinAgain) {
  NodeReport leaving = voter(1, 1, 5);
  NodeReport ahead = voter(2, 1, 9);
  leaving.replicas[0].is_leader = true;
  leaving.replicas[0].may_stand = ahead.replicas[0].may_stand = false;
  EXPECT_FALSE(surveyed({leaving, ahead}).is_lost(kG0));
}

TEST(SurveyTest, ANodeThatCannotReportIsNotSilentButMakesTheSurveyIncomplete) {
  Survey survey = surveyed({voter(1, 1, 5)});
  survey.add_unable(NodeId(2), "n2 is starting");
  EXPECT_EQ(survey.silent(), std::set{NodeId(3)});
  EXPECT_FALSE(check_is_complete(survey));
}

TEST(SurveyTest, TheNewestMapHasTheHighestVersion) {
  NodeReport informed = voter(2, 1, 5);
  informed.shards = kv::ShardMap::of(7, {{"", kG0}}, {});
  EXPECT_EQ(surveyed({voter(1, 1, 5), informed, voter(3, 1, 5)}).newest_map().version(), 7U);
}

}  // namespace
}  // namespace keelson::recovery

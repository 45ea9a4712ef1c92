#include "core/recovery/images.h"

#include <gtest/gtest.h>

#include "core/recovery/messages.h"
#include "core/recovery/plan.h"

namespace keelson::recovery::images_test {

// The three voters of g0 reach each other. n1 and n2 were rolled back.
std::vector<NodeReport> three_images() {
  std::vector<NodeReport> reports;
  for (const std::uint64_t id : {1, 2, 3}) {
    Replica replica{.group = GroupId(0),
                    .last_term = raft::Term(1),
                    .last_index = raft::LogIndex(10 * id),
                    .has_data = true,
                    .may_stand = id == 3};
    replica.last_command = {{replica.last_index, replica.last_term}, kv::Timestamp(10 * id)};
    for (const std::uint64_t member : {1, 2, 3}) {
      replica.configuration.members[NodeId(member)] = {.incarnation = Incarnation(member)};
    }
    reports.push_back({.id = NodeId(id),
                       .incarnation = Incarnation(id == 3 ? id : 100 + id),
                       .replicas = {replica},
                       .is_of_image = id != 3,
                       .connected = {NodeId(1), NodeId(2), NodeId(3)}});
  }
  return reports;
}

Survey survey_of(const std::vector<NodeReport>& reports) {
  Survey survey;
  for (const NodeReport& report : reports) survey.add(report);
  return survey;
}

using Reports = std::vector<NodeReport>;

Plan plan_unasked_for(const Reports& reports) {
  return plan(survey_of(reports), {.is_unasked = true});
}

TEST(ResumePlanTest, OnlyRollbacksMayStandInTheWay) {
  EXPECT_EQ(plan_unasked_for(three_images()).runner, NodeId(1));
  const std::pair<const char*, void (*)(Reports&)> rows[] = {
      {"n3 does not answer", [](Reports& all) { all.pop_back(); }},
      {"n2 has lost its disk, or the end of its log",
       [](Reports& all) { all[1].is_of_image = false; }},
      {"no node has all the data of g0", [](Reports& all) { all[2].replicas[0].has_data = false; }},
      {"some rows of g0 may have no good copy",
       [](Reports& all) { all[1].replicas[0].is_damaged = true; }},
      {"n3 does not reach n2", [](Reports& all) { all[2].connected = {NodeId(1)}; }}};
  for (const auto& [obstacle, change] : rows) {
    Reports reports = three_images();
    change(reports);
    const std::optional<Error> found = plan_unasked_for(reports).obstacle;
    EXPECT_EQ(found ? found->message : "", obstacle);
  }
}

TEST(ResumePlanTest, OneRestoredVoterOfThreeNeedsNoRecovery) {
  Reports reports = three_images();
  reports[1].incarnation = Incarnation(2);
  EXPECT_TRUE(plan_unasked_for(reports).groups.empty());
}

TEST(ResumePlanTest, AnEmptyGroupThatStillNamesTheOldDirectoriesBeginsAnew) {
  Reports reports = three_images();
  for (NodeReport& report : reports) {
    report.replicas.push_back(
        {.group = GroupId(1), .configuration = report.replicas[0].configuration});
    for (const NodeReport& each : reports)
      report.replicas[0].configuration.members[each.id].incarnation = each.incarnation;
  }
  const Plan planned = plan_unasked_for(reports);
  EXPECT_FALSE(planned.obstacle);
  ASSERT_EQ(planned.ids(), std::set{GroupId(1)});
  EXPECT_EQ(planned.groups[0].members.voters_count(), 3U);
}

// g0 has gone on from the images. g1 is younger than they are, so it names today's directories.
TEST(ResumePlanTest, ARecoveryThatBrokeOffBeforeAnEmptyGroupIsFinished) {
  const std::pair<bool, void (*)(NodeReport&)> rows[] = {
      {true, [](NodeReport&) {}},
      {false, [](NodeReport& one) { one.is_of_image = false; }},
      {false, [](NodeReport& one) { one.replicas[1].term = raft::Term(); }},
      {false, [](NodeReport& one) {
         one.shards = kv::ShardMap::of(5, {{"", GroupId(0)}, {"m", GroupId(1)}}, {});
       }}};
  for (const auto& [is_finished, change] : rows) {
    Reports reports = three_images();
    for (NodeReport& report : reports) {
      for (const NodeReport& each : reports)
        report.replicas[0].configuration.members[each.id].incarnation = each.incarnation;
      report.replicas.push_back({.group = GroupId(1),
                                 .term = raft::first_term_of(raft::Epoch(1025)),
                                 .configuration = report.replicas[0].configuration});
      change(report);
    }
    const Plan planned = plan_unasked_for(reports);
    ASSERT_EQ(planned.ids(), std::set{GroupId(1)});
    EXPECT_EQ(!planned.obstacle && planned.runner == NodeId(1), is_finished);
  }
}

// A machine that comes too late is refused only if its last write is after the point.
TEST(ResumePlanTest, WritesBetweenTwoAttemptsExcuseNoMachineThatMissedBoth) {
  const ResumePoint first{raft::Epoch(1025), kv::Timestamp(35), kv::Timestamp(40)};
  struct Row {
    const char* what;
    bool has_begun_a_group;
    std::uint64_t second_stamp;
    raft::Epoch epoch_of_machine;
    std::uint64_t limit;
  };
  for (const Row& row : {Row{"it has missed both", true, 900, raft::Epoch(), 40},
                         {"it took part in the first", true, 900, first.epoch, 900},
                         {"a newer image has joined the second", false, 50, raft::Epoch(), 50},
                         {"the newest image has dropped out", true, 30, raft::Epoch(), 30}}) {
    const ResumePoint second{raft::Epoch(2049), {}, kv::Timestamp(row.second_stamp)};
    const ResumePoint point = point_after(first, row.has_begun_a_group, second);
    EXPECT_EQ(last_stamp_for(point, row.epoch_of_machine).value, row.limit) << row.what;
    // A request may be repeated.
    EXPECT_EQ(last_stamp_for(point_after(point, false, second), row.epoch_of_machine).value,
              row.limit);
  }
}

TEST(ResumePlanTest, AMachineIsJudgedByTheFirstOfAllRecoveriesThatItHasMissed) {
  const auto epoch = [](std::uint64_t number) { return raft::Epoch(number * 1024); };
  ResumePoint point;
  for (const std::uint32_t number : {1, 2, 3, 4}) {
    const ResumePoint next{epoch(number), {}, kv::Timestamp(number)};
    point = point_after(point, /*has_begun_a_group=*/number > 1, next);
  }
  for (const std::uint32_t last_met : {0, 1, 2, 3}) {
    EXPECT_EQ(last_stamp_for(point, epoch(last_met)).value, last_met + 1);
  }
}

TEST(ResumePlanTest, TheBestLogMustContinueTheOthers) {
  struct Row {
    const char* what;
    std::uint64_t stamp_of_n2;
    std::optional<std::uint64_t> stamp_in_best_log;
    bool agrees;
  };
  for (const Row& row : {Row{"the same entry", 20, 20, true},
                         {"another entry of that index and term", 20, 21, false},
                         {"an older entry that was replaced", 20, {}, true},
                         {"a write after the best image", 31, {}, false}}) {
    Reports reports = three_images();
    reports[0].replicas[0].last_command.at = {};
    reports[1].replicas[0].last_command.stamp = kv::Timestamp(row.stamp_of_n2);
    const auto ask = [&](NodeId, const Request&) -> Result<Reply> {
      Reply reply;
      if (!row.stamp_in_best_log) return reply;
      reply.answer.kind = raft::EntryAnswer::Kind::has_entry;
      reply.entry = kv::encode_command(kv::Batch{.token = Bytes(16, 't')});
      kv::set_stamp(reply.entry, {kv::Timestamp(*row.stamp_in_best_log), {}});
      return reply;
    };
    EXPECT_EQ(check_logs_agree(survey_of(reports), {GroupId(0)}, ask).has_value(), row.agrees)
        << row.what;
  }
}

// The map says that the keys from "m" on have moved from g0 to g1.
// A recovery that was cut off has copied n3's image to n1, which was rolled back.
TEST(ResumePlanTest, ANodeWithItsPlaceVouchesForACopyOfItsImage) {
  for (const auto& [stamp_of_n3, is_continued] : {std::pair(30, true), std::pair(25, false)}) {
    Reports reports = three_images();
    reports[0].replicas = reports[2].replicas;
    reports[1].incarnation = Incarnation(2);
    reports[2].replicas[0].last_command.stamp = kv::Timestamp(stamp_of_n3);
    const Survey survey = survey_of(reports);
    const auto replica_of = [&survey](std::size_t node) -> const Replica& {
      return survey.reports().at(NodeId(node)).replicas[0];
    };
    const auto lacks_entry = [](NodeId, const Request&) -> Result<Reply> { return Reply(); };
    EXPECT_EQ(*continues(survey, replica_of(1), replica_of(2), lacks_entry), is_continued);
  }
}

TEST(ResumePlanTest, AReplicaThatHasLostItsStateSinceTheSurveyIsNotTakenForEmpty) {
  Replica replica;
  EXPECT_TRUE(check_has_state(replica, Reply()));
  replica.applied = raft::LogIndex(3);
  EXPECT_FALSE(check_has_state(replica, Reply()));
  EXPECT_TRUE(check_has_state(replica, {.at = {raft::LogIndex(4), raft::Term(1)}}));
}

TEST(ResumePlanTest, AShardMustBeWhereTheMapSays) {
  enum Step { nothing, begun, ended };
  const kv::KeyRange moved{"m", ""};
  const auto map = kv::ShardMap::of(5, {{"", GroupId(0)}, {"m", GroupId(1)}}, {});
  for (const Step source : {nothing, ended}) {
    for (const Step target : {nothing, begun, ended}) {
      Reports reports = three_images();
      for (NodeReport& report : reports) {
        report.replicas.push_back(report.replicas[0]);
        report.replicas[1].group = GroupId(1);
        kv::Ownership& from = report.replicas[0].ownership;
        kv::Ownership& to = report.replicas[1].ownership;
        if (source == ended) CHECK(from.fence(4, moved) && from.begin_to_drop(4));
        if (target != nothing) CHECK(to.begin_to_receive(4, moved));
        if (target == ended) CHECK(to.own(4));
      }
      const auto ask = [&](NodeId, const Request& request) -> Result<Reply> {
        if (std::get<RowsRequest>(request.what).group != GroupId(0)) return Reply();
        return Reply{.rows = {kv::Row{.key = "row", .value = {}}}};
      };
      EXPECT_EQ(check_shards_agree(survey_of(reports), map, ask).has_value(),
                source == ended && target == ended)
          << source << " " << target;
    }
  }
}

}  // namespace keelson::recovery::images_test

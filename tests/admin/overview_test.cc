#include "admin/operations/overview.h"

#include <boost/json.hpp>

#include "core/raft/epoch.h"
#include "tests/admin/listener_under_test.h"

namespace keelson::admin {
namespace {

using namespace std::chrono_literals;

// This is n2, which leads g0. n1 and n3 vote there, too: n1 says what a test lets it say, and n3 is
// always in the best of health.
class OverviewTest : public ListenerTest {
 protected:
  OverviewTest() {
    keys.operators.clear();
    cluster.now.groups.resize(1);
    GroupStatus& group = cluster.now.groups[0];
    group.applied_index = raft::LogIndex(41);
    group.is_joint = false;
    group.members = {voter(1), voter(2), voter(3)};
    other.sees = {{NodeId(2), 1}, {NodeId(3), 1}};
    control.on_wait = [this](Deadline deadline) { clock.advance_to(deadline.at); };
    control.call_result = [this](BytesView question) -> Result<Bytes> {
      if (nobody_answers || (!answers && control.calls.back().first == NodeId(1))) {
        return Error{ErrorCode::timed_out, "silence"};
      }
      const bool is_ping = question.find(R"("ask":"ping")") != BytesView::npos;
      other.wall_ms = clock.wall_ms() + clock_error;
      const NodeId to = control.calls.back().first;
      const NodeReport healthy{.id = to,
                               .version = "0.1",
                               .wall_ms = clock.wall_ms() + clock_error_of_n3,
                               .sees = {{NodeId(1), 1}, {NodeId(2), 1}}};
      const NodeReport& asked = to == NodeId(1) ? other : healthy;
      return boost::json::serialize(
          boost::json::object{{"status", 200}, {"body", is_ping ? "{}" : asked.encode()}});
    };
  }

  static MemberStatus voter(std::uint32_t id, const char* role = "voter") {
    return {.id = NodeId(id), .role = role, .match_index = raft::LogIndex(41)};
  }

  Json look(Duration later = 0s) {
    (void)listener();  // Watches from now on, if it did not yet.
    clock.advance_to(clock.now() + later);
    const api::HttpResponse response = ask("GET", "overview");
    EXPECT_EQ(response.status, 200);
    return json_of(response);
  }
  // "disk_full n1, lagging n1 g0"
  static std::string reasons(const Json& overview) {
    std::string all;
    for (const Json& reason : overview.at("reasons").as_array()) {
      all += (all.empty() ? "" : ", ") + boost::json::value_to<std::string>(reason.at("code"));
      for (const char* about : {"node", "group"}) {
        const Json* const name = reason.as_object().if_contains(about);
        if (name != nullptr) all += " " + boost::json::value_to<std::string>(*name);
      }
    }
    EXPECT_EQ(overview.at("well").as_bool(), all.empty());
    return all;
  }

  NodeReport other{
      .id = NodeId(1),
      .version = "0.1",
      .disk_free = 7'000'000'000,
      .groups = {
          {GroupId(0), {.commit_index = raft::LogIndex(41), .applied_index = raft::LogIndex(41)}}}};
  bool answers = true;  // n1.
  bool nobody_answers = false;
  std::int64_t clock_error = 0;
  std::int64_t clock_error_of_n3 = 0;
};

TEST_F(OverviewTest, AHealthyClusterIsWellAndEveryNodeIsThere) {
  other.disk_size = 10'000'000'000;
  const Json overview = look();
  EXPECT_EQ(reasons(overview), "");
  EXPECT_EQ(boost::json::serialize(overview.at("nodes")),
            R"([{"id":"n1","version":"0.1","disk_free":7000000000,"disk_size":10000000000,)"
            R"("draining":false,"seen_by":{"n2":0,"n3":1}},)"
            R"({"id":"n2","version":"0.1","disk_free":20000000000,"disk_size":null,)"
            R"("draining":false,"seen_by":{"n1":1,"n3":1}},)"
            R"({"id":"n3","version":"0.1","disk_free":null,"disk_size":null,)"
            R"("draining":false,"seen_by":{"n1":1,"n2":0}}])");
}

TEST_F(OverviewTest, AnElectionIsNoAlarmAndALostGroupIs) {
  EXPECT_EQ(reasons(look()), "");
  cluster.now.groups[0].is_leader = false;
  cluster.now.groups[0].leader_id.reset();
  EXPECT_EQ(reasons(look(5s)), "");
  EXPECT_EQ(reasons(look(4s)), "");
  const Json lost = look(2s);
  EXPECT_EQ(reasons(lost), "no_leader g0");
  const Json later = look(5s);
  EXPECT_EQ(reasons(later), "no_leader g0");
  EXPECT_EQ(later.at("reasons").at(0).at("since"), lost.at("reasons").at(0).at("since"));
}

TEST_F(OverviewTest, ALostMajorityIsNamedAtOnceAndSoAreItsConsoles) {
  other.listeners = {{"admin", "http://n1:8080"}};
  EXPECT_EQ(reasons(look()), "");
  nobody_answers = true;
  const Json lost = look(1s);
  EXPECT_EQ(reasons(lost), "no_leader g0, unreachable n1, unreachable n3");
  EXPECT_EQ(lost.at("reasons").at(0).at("text"),
            "Reads and writes fail in g0: there is no majority without n1, n3. Start what has "
            "stopped, or restore the network. If it is lost for good, run `keelsonctl recover`.");
  EXPECT_EQ(lost.at("reasons").at(1).at("text"), "n1 does not answer.");
  EXPECT_EQ(lost.at("nodes").at(0).at("listeners").at("admin"), "http://n1:8080");
  nobody_answers = false;
  EXPECT_EQ(reasons(look(1s)), "");
}

TEST_F(OverviewTest, AVoterWithAnEmptyDiskIsNoPartOfAMajority) {
  cluster.now.groups[0].is_leader = false;
  cluster.now.groups[0].leader_id.reset();
  cluster.now.groups[0].members.pop_back();
  other.sees.clear();
  other.groups[GroupId(0)] = {};
  const Json overview = look();
  EXPECT_TRUE(reasons(overview).starts_with("no_leader g0"));
  EXPECT_NE(boost::json::serialize(overview).find("no majority without n1."), std::string::npos);
}

TEST_F(OverviewTest, ANodeWithAnEmptyDiskGoesByWhatItsPeersSay) {
  cluster.now.groups[0] = GroupStatus();
  cluster.node.known_peers = {NodeId(1)};
  other.sees.clear();
  const auto first_reason = [this] { return look().at("reasons").at(0).at("text").as_string(); };
  other.groups[GroupId(0)].voters = {NodeId(1), NodeId(2)};
  EXPECT_TRUE(
      first_reason().starts_with("Reads and writes fail in g0: there is no majority without n2."));
  answers = false;
  EXPECT_TRUE(first_reason().starts_with("Reads and writes fail in g0: no node that answers has"));
}

TEST_F(OverviewTest, AGroupIsJudgedByItsReplicasWhateverThisNodeRemembersOfIt) {
  GroupStatus empty = GroupStatus();
  empty.group_id = GroupId(1);
  GroupStatus outdated = empty;
  outdated.leader_id = NodeId(3);
  outdated.members = {voter(1), voter(3)};
  outdated.is_elsewhere = true;
  const std::vector<GroupStatus> kRemembered[] = {{}, {empty}, {outdated}};
  other.groups[GroupId(1)] = {.commit_index = raft::LogIndex(9),
                              .applied_index = raft::LogIndex(9),
                              .voters = {NodeId(1), NodeId(2)}};
  for (const std::vector<GroupStatus>& more : kRemembered) {
    cluster.now.groups.resize(1);
    cluster.now.groups.insert(cluster.now.groups.end(), more.begin(), more.end());
    EXPECT_TRUE(reasons(look()).starts_with("no_leader g1"));
  }
}

TEST_F(OverviewTest, ANewGroupWithoutKeysGetsTheTimeOfAnElection) {
  other.groups[GroupId(1)] = {.voters = {NodeId(1), NodeId(2)}};
  const auto names_lost_majority = [this](Duration later) {
    return reasons(look(later)).starts_with("no_leader");
  };
  cluster.map.map = kv::ShardMap::initial({GroupId(0), GroupId(1)});
  EXPECT_TRUE(names_lost_majority(0s));
  cluster.map.map = kv::ShardMap();
  EXPECT_FALSE(names_lost_majority(1s));
  EXPECT_TRUE(names_lost_majority(9s));
}

TEST_F(OverviewTest, ARecoveredGroupThatAwaitsASnapshotNeedsOnlyTime) {
  GroupStatus& group = cluster.now.groups[0];
  group.members = {voter(1), voter(2)};
  group.commit_index = group.applied_index = raft::first_index_of(raft::Epoch(1025));
  other.groups[GroupId(0)].snapshot_bytes = 12 << 20;
  const Json overview = look();
  EXPECT_EQ(overview.at("reasons").at(0).at("text"),
            "Reads and writes fail in g0 until a majority has its recovered state. Wait, and keep "
            "all nodes running. n1 has received 12 MiB of its snapshot.");
  EXPECT_NE(boost::json::serialize(overview).find("behind, and has received 12 MiB"), Bytes::npos);
  EXPECT_EQ(boost::json::serialize(overview).find("keelsonctl recover"), Bytes::npos);
}

TEST_F(OverviewTest, FullDisksThatLeaveNoMajorityStopWrites) {
  other.is_disk_full = true;
  EXPECT_EQ(reasons(look()), "disk_full n1");
  cluster.node.is_disk_full = true;
  const Json full = look();
  EXPECT_EQ(reasons(full), "no_writes g0, disk_full n1, disk_full n2");
  EXPECT_EQ(full.at("reasons").at(0).at("text"),
            "Writes fail in g0: there is no majority without n1, n2. Give full disks space, and "
            "start what has stopped.");
}

TEST_F(OverviewTest, WhoHasNotWatchedWaitsForAnElectionFirst) {
  cluster.now.groups[0].is_leader = false;
  cluster.now.groups[0].leader_id.reset();
  control.on_wait = [this](Deadline) {
    clock.advance_to(clock.now() + 100ms);
    cluster.now.groups[0].leader_id = NodeId(1);
  };
  other.groups[GroupId(0)].is_leader = true;
  EXPECT_EQ(reasons(look(1h)), "");
  EXPECT_EQ(control.waits, 1);
}

TEST_F(OverviewTest, ASilentNodeIsNamedOnce) {
  answers = false;
  const Json overview = look();
  EXPECT_EQ(reasons(overview), "unreachable n1");
  EXPECT_EQ(overview.at("reasons").at(0).at("text"),
            "n1 does not answer. Requests still work, but one more failure stops them. Start n1, "
            "or restore its network. Replace it only if it is lost for good.");
  EXPECT_TRUE(overview.at("nodes").at(0).at("version").is_null());
}

TEST_F(OverviewTest, TheAdviceOnASilentNodeDependsOnTheVotersThatAreLeft) {
  answers = false;
  const auto advice = [this] {
    return boost::json::value_to<std::string>(look().at("reasons").at(0).at("text"));
  };
  cluster.now.groups[0].members = {voter(1), voter(2), voter(3), voter(4), voter(5)};
  EXPECT_TRUE(advice().contains("Requests still work. Start n1")) << advice();
  cluster.now.groups.push_back(cluster.now.groups[0]);
  cluster.now.groups[1].group_id = GroupId(1);
  cluster.now.groups[1].members.resize(3);
  EXPECT_TRUE(advice().contains("one more failure can stop them in g1. Start n1")) << advice();
  cluster.now.groups.resize(1);
  cluster.now.groups[0].members[0] = voter(1, "learner");
  EXPECT_TRUE(advice().contains("no vote. Start n1, or restore its network. Remove")) << advice();
}

TEST_F(OverviewTest, ANodeWithADirectoryOfAnotherClusterIsNamedWithBothIdentities) {
  answers = false;
  cluster.node.foreign_peers = {{NodeId(1), ClusterIdentity(0xb)}, {NodeId(9), ClusterIdentity(1)}};
  const Json overview = look();
  EXPECT_EQ(reasons(overview), "foreign n1, unreachable n1");
  EXPECT_EQ(overview.at("reasons").at(1).at("text"), "n1 does not answer.");
  EXPECT_EQ(overview.at("reasons").at(0).at("text"),
            "n1 is refused: its data directory is of another cluster that is called prod, too "
            "(000000000000000b, and this one is 000000000000000a). Give it its own directory, or "
            "an empty one.");
}

TEST_F(OverviewTest, TwoNodesThatDoNotReachEachOtherAreNamed) {
  other.sees[NodeId(2)] = std::nullopt;
  const Json overview = look();
  EXPECT_EQ(reasons(overview), "unreachable n1");
  EXPECT_EQ(overview.at("reasons").at(0).at("text"), "n1 does not reach n2, although both are up.");
}

// "Well" lets operators stop the next machine.
TEST_F(OverviewTest, WellMeansThatAnyNodeMayBeLost) {
  const struct {
    const char* what;
    std::vector<MemberStatus> members;
    bool is_joint, drains;
    const char* reasons;
  } kTable[] = {
      {"three voters", {voter(1), voter(2), voter(3)}, false, false, ""},
      {"and a reader", {voter(1), voter(2), voter(3), voter(4, "learner")}, false, false, ""},
      {"a new disk", {voter(1), voter(2), voter(3, "learner")}, false, false, "redundancy g0"},
      {"a node was removed", {voter(1), voter(2)}, false, false, "redundancy g0"},
      {"a node stands alone", {voter(1, "learner"), voter(2)}, false, false, "redundancy g0"},
      {"a change is under way", {voter(1), voter(2), voter(3)}, true, false, "redundancy g0"},
      {"a voter shuts down", {voter(1), voter(2), voter(3)}, false, true, "redundancy g0"},
      {"one of five shuts down",
       {voter(1), voter(2), voter(3), voter(4), voter(5)},
       false,
       true,
       ""},
      {"there is one node alone", {voter(2)}, false, false, ""},
  };
  for (const auto& row : kTable) {
    cluster.now.groups[0].members = row.members;
    cluster.now.groups[0].is_joint = row.is_joint;
    other.is_draining = row.drains;
    other.sees.clear();
    EXPECT_EQ(reasons(look()), row.reasons) << row.what;
  }
}

TEST_F(OverviewTest, WhoeverHasNotWatchedGivesNodesAMomentToCatchUp) {
  other.groups[GroupId(0)].applied_index = raft::LogIndex(20);
  EXPECT_EQ(reasons(look()), "lagging n1 g0");
  bool waits = false;
  const auto answer = control.call_result;
  control.call_result = [&](BytesView question) {
    if (question.find(R"({\"g0\":41})") != BytesView::npos) {
      waits = true;
      other.groups[GroupId(0)].applied_index = raft::LogIndex(41);
    }
    return answer(question);
  };
  EXPECT_EQ(reasons(look()), "");
  EXPECT_TRUE(waits);
}

TEST_F(OverviewTest, WhoHasNotAppliedWhatWasCommittedFiveSecondsAgoLags) {
  EXPECT_EQ(reasons(look()), "");
  cluster.now.groups[0].commit_index = cluster.now.groups[0].applied_index = raft::LogIndex(60);
  EXPECT_EQ(reasons(look(6s)), "");  // It may catch up in a moment.
  EXPECT_EQ(reasons(look(2s)), "");
  EXPECT_EQ(reasons(look(4s)), "lagging n1 g0");
  other.groups[GroupId(0)].applied_index = raft::LogIndex(60);
  cluster.now.groups[0].commit_index = raft::LogIndex(90'000);
  EXPECT_EQ(reasons(look(1s)), "");  // Much was written just now: that is no lag.
}

TEST_F(OverviewTest, FullDisksComeBeforeThoseThatWillBe) {
  other.is_disk_low = other.is_disk_full = true;
  cluster.node.is_disk_low = true;
  const Json overview = look();
  EXPECT_EQ(reasons(overview), "disk_full n1, disk_low n2");
  EXPECT_EQ(overview.at("reasons").at(0).at("text"),
            "The disk of n1 is full (7.0 GB are free): it takes no writes. Delete something, or "
            "give it space.");
}

TEST_F(OverviewTest, AStalledPlannerIsNotWell) {
  other.planner_stalls = {"task 7 is late", "task 8 is late"};
  const Json overview = look();
  EXPECT_EQ(reasons(overview), "placement");
  EXPECT_EQ(overview.at("reasons").at(0).at("text"),
            "The planner is stalled: task 7 is late (and 1 more). See `keelsonctl growth`.");
}

TEST_F(OverviewTest, AStalledJobIsNotWell) {
  other.job_stalls = {"The expiry of items has failed for 61 s: no leader", "Another has, too"};
  const Json overview = look();
  EXPECT_EQ(reasons(overview), "job n1");
  EXPECT_EQ(overview.at("reasons").at(0).at("text"),
            "2 background jobs are stalled on n1. The expiry of items has failed for 61 s: no "
            "leader");
}

TEST_F(OverviewTest, ARollbackIsAReasonUntilTheNodeIsAdmittedAndKeepsItsDate) {
  other.rolled_back_ms = 1000;
  other.groups.begin()->second.awaits_admission = true;
  EXPECT_TRUE(reasons(look()).ends_with("rollback n1"));
  other.groups.begin()->second.awaits_admission = false;
  const Json overview = look();
  EXPECT_EQ(reasons(overview), "");
  EXPECT_EQ(overview.at("nodes").at(0).at("rolled_back_at"), "1970-01-01T00:00:01.000Z");
}

TEST_F(OverviewTest, ItTellsThePointOfARecoveryFromImagesAndWhoWasLeftBehind) {
  other.resumed_from_ms = 2000;
  other.parted_peers = {NodeId(9)};
  const Json overview = look();
  EXPECT_EQ(reasons(overview), "");
  EXPECT_EQ(overview.at("recovered_to"), "1970-01-01T00:00:02.000Z");
  EXPECT_EQ(overview.at("diverged").at(0), "n9");
  other.parted_peers = {NodeId(3)};
  EXPECT_EQ(reasons(look()), "diverged n3");
}

TEST_F(OverviewTest, ItSaysFirstWhyAMemberIsAbsent) {
  answers = false;
  cluster.node.withheld_addresses = {{NodeId(1), "m1:7000"}, {NodeId(9), "m9:7000"}};
  EXPECT_TRUE(reasons(look()).starts_with("address n1, unreachable n1"));
  EXPECT_NE(boost::json::serialize(look()).find("add n1=m1:7000 to its --peers"), Bytes::npos);
  cluster.node.successors = {NodeId(1)};
  EXPECT_TRUE(reasons(look()).starts_with("superseded n1, "));
}

TEST_F(OverviewTest, ANodeThatKeepsWritesIsNamedWithBothChoices) {
  cluster.node.successors = {NodeId(1)};
  cluster.node.kept_groups = {GroupId(0), GroupId(2)};
  EXPECT_TRUE(reasons(look()).starts_with("superseded n1, diverged "));
  const std::string said = boost::json::serialize(look());
  EXPECT_NE(said.find("It keeps g0, g2 as before"), Bytes::npos);
  EXPECT_NE(said.find("each after the one before"), Bytes::npos);
  const NodeReport report{.id = NodeId(2), .kept_groups = cluster.node.kept_groups};
  EXPECT_EQ(NodeReport::decode(report.encode())->kept_groups, report.kept_groups);
}

TEST_F(OverviewTest, ANodeThatWasRemovedSaysSoFirst) {
  other.groups[GroupId(0)].is_leader = true;
  cluster.now.groups[0].is_leader = false;
  cluster.now.groups[0].is_elsewhere = true;
  EXPECT_EQ(reasons(look()), "removed n2");
  answers = false;
  EXPECT_TRUE(reasons(look()).starts_with("removed n2, "));
}

TEST_F(OverviewTest, AClockThatIsOffIsNamed) {
  clock_error = 400;
  EXPECT_EQ(reasons(look()), "");
  clock_error = -2000;
  EXPECT_EQ(reasons(look()), "clock n1");
  clock_error = 2000;
  EXPECT_EQ(reasons(look()), "clock n1");
  clock_error_of_n3 = 2000;
  EXPECT_EQ(reasons(look()), "clock n2") << "this node itself is outvoted";
}

TEST_F(OverviewTest, ACertificateIsNamedTwoWeeksBeforeItsEnd) {
  constexpr std::int64_t kDayMs = 86'400'000;
  const std::int64_t now_ms = clock.wall_ms();
  cluster.node.certificate_ends["admin"] = now_ms + 15 * kDayMs;
  EXPECT_EQ(reasons(look()), "");
  cluster.node.certificate_ends["admin"] = now_ms + 11 * kDayMs + 5000;
  other.certificate_ends["peers"] = now_ms - 1;
  const Json overview = look();
  EXPECT_EQ(reasons(overview), "certificate n1, certificate n2");
  EXPECT_EQ(overview.at("reasons").at(0).at("text"),
            "The TLS certificate that n1 shows its peers has ended (2023-11-14). Put a new one in "
            "its place and send the node SIGHUP.");
  EXPECT_EQ(
      overview.at("reasons").at(1).at("text"),
      "The TLS certificate of n2's admin listener ends in 11 days (2023-11-25). Put a new one "
      "in its place and send the node SIGHUP.");
}

TEST_F(OverviewTest, AStartingNodeIsThereThatKnowsNoQuestions) {
  control.call_result = [](BytesView) -> Result<Bytes> {
    return Bytes(R"({"status":400,"body":""})");
  };
  const Json overview = look();
  EXPECT_EQ(reasons(overview), "");
  EXPECT_TRUE(overview.at("nodes").at(0).at("version").is_null());
}

TEST(NodeReport, ComesBackAsItWasSaid) {
  const NodeReport report{.id = NodeId(3),
                          .version = "0.2",
                          .is_disk_full = true,
                          .is_draining = true,
                          .wall_ms = 1'700'000'000'000,
                          .sees = {{NodeId(1), 4}, {NodeId(2), std::nullopt}},
                          .groups = {{GroupId(1), {.is_leader = true}}},
                          .disk_size = 1'000'000,
                          .certificate_ends = {{"admin", 1'700'000'000'000}},
                          .foreign_peers = {{NodeId(2), "000000000000000b"}}};
  const auto read = NodeReport::decode(report.encode());
  ASSERT_TRUE(read.has_value());
  EXPECT_EQ(read->encode(), report.encode());
  EXPECT_FALSE(read->disk_free.has_value());
  for (const char* nonsense : {"", "[]", "{}", R"({"id":"x","version":"1"})", R"({"id":"n1"})"}) {
    EXPECT_FALSE(NodeReport::decode(nonsense).has_value()) << nonsense;
  }
}

}  // namespace
}  // namespace keelson::admin

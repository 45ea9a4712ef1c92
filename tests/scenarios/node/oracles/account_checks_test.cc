#include "scenarios/node/oracles/account_checks.h"

#include <gtest/gtest.h>

#include <functional>

namespace keelson::scenarios {
namespace {

// The leader n1 of term 2 has stored three entries, n2 two of them, and n3 none.
class AccountChecksTest : public testing::Test {
 protected:
  AccountChecksTest() {
    raft::Configuration founders;
    for (const std::uint64_t id : {1, 2, 3}) founders.members[NodeId(id)] = {};
    raft_.set_founders(founders);
    for (const auto& [id, entries] : {std::pair(1U, 3U), std::pair(2U, 2U)}) {
      raft_.on_durable_state(NodeId(id), kGroup, {raft::Term(2), NodeId(1)}, {});
      for (std::uint64_t index = 1; index <= entries; ++index)
        raft_.on_durable_entry(NodeId(id), kGroup, entry(index), {});
    }
    raft::AppendEntries heartbeat;
    heartbeat.term = raft::Term(2);
    raft_.on_append_entries(NodeId(1), kGroup, heartbeat, {});
    for (const std::uint64_t index : {1, 2}) {
      raft_.on_applied(NodeId(1), kGroup, entry(index), {});
      raft_.on_state(NodeId(1), kGroup, raft::LogIndex(index), 0xa0 + index, {});
    }
  }

  static raft::Entry entry(std::uint64_t index) {
    return {.term = raft::Term(2), .index = raft::LogIndex(index), .data = "x"};
  }
  std::string verdict(const ReplicaAccount& said) const {
    return find_false_account(said, raft_.replica(said.node, kGroup), raft_);
  }

  static constexpr GroupId kGroup{0};
  Report report_;
  RaftChecks raft_{report_};
  const ReplicaAccount truth_ = account_in_status(NodeId(1), JsonText(R"({
      "group_id":"g0", "leader_id":"n1", "term":2, "commit_index":2, "applied_index":2,
      "last_log_index":3, "snapshot_index":0, "state_digest":"00000000000000a2",
      "configuration_index":0, "is_leader":true, "members":[
        {"id":"n1", "role":"voter", "match_index":3}, {"id":"n2", "role":"voter", "match_index":2},
        {"id":"n3", "role":"voter", "match_index":0}]})"));
};

TEST_F(AccountChecksTest, ALeaderThatHasSentNothingMayBeNamedOnceAMajorityHasVotedForIt) {
  ReplicaAccount said = truth_;
  said.is_leader = false;
  said.term = raft::Term(3);
  said.leader = NodeId(2);
  for (const std::uint64_t voter : {2, 1}) {
    EXPECT_TRUE(verdict(said).contains("no node has led")) << voter;
    raft_.on_durable_state(NodeId(voter), kGroup, {said.term, NodeId(2)}, {});
  }
  EXPECT_FALSE(verdict(said).contains("no node has led"));
}

TEST_F(AccountChecksTest, EachFalseFieldOfAStatusIsFound) {
  ASSERT_FALSE(report_.failed());
  EXPECT_EQ(verdict(truth_), "");
  using Said = ReplicaAccount;
  const std::pair<std::function<void(Said&)>, const char*> rows[] = {
      {[](Said& said) { said.leader = NodeId(2); }, "names another leader"},
      {[](Said& said) { said.leader = NodeId(2), said.is_leader = false; }, "n1 has led"},
      {[](Said& said) { said.term = raft::Term(1); }, "its disk had 2"},
      {[](Said& said) { said.commit_index = raft::LogIndex(3); }, "no majority has stored"},
      {[](Said& said) { said.last_log_index = raft::LogIndex(1); }, "its log goes from"},
      {[](Said& said) { said.applied_index = raft::LogIndex(1); }, "it had applied 2"},
      {[](Said& said) { said.applied_index = raft::LogIndex(3); }, "no majority has stored"},
      {[](Said& said) { said.digest = 0xa1; }, "its digest"},
      {[](Said& said) { said.match_indexes[NodeId(2)] = raft::LogIndex(3); }, "n2 has the log"},
      {[](Said& said) { said.roles[NodeId(3)] = "learner"; }, "no configuration"},
      {[](Said& said) { said.configuration_index = raft::LogIndex(1); }, "no configuration"}};
  for (const auto& [falsify, words] : rows) {
    Said said = truth_;
    falsify(said);
    EXPECT_NE(verdict(said).find(words), std::string::npos) << words << ": " << verdict(said);
  }
}

TEST(AccountOfLeaderTest, OnlyASingleVoterMayLeadATermThatNoDiskHas) {
  for (const bool is_alone : {true, false}) {
    Report report;
    RaftChecks raft(report);
    raft::Configuration founders;
    founders.members[NodeId(1)].is_voter = true;
    founders.members[NodeId(2)].is_voter = !is_alone;
    raft.set_founders(founders);
    const ReplicaAccount said = account_in_status(
        NodeId(3), JsonText(R"({"group_id":"g0", "leader_id":"n1", "term":2, "members":[]})"));
    EXPECT_EQ(find_false_account(said, {}, raft).empty(), is_alone);
  }
}

TEST_F(AccountChecksTest, MetricsAreHeldAgainstTheSameFacts) {
  const auto verdict_with = [this](const std::string& first_line) {
    const Series series = series_of(first_line + R"(
# HELP keelson_raft_term Current term
keelson_raft_term{group="g0"} 2
keelson_raft_is_leader{group="g0"} 1
keelson_raft_leader{group="g0"} 1
keelson_raft_commit_index{group="g0"} 2
keelson_raft_applied_index{group="g0"} 2
keelson_raft_last_log_index{group="g0"} 3
keelson_raft_voters{group="g0"} 3
keelson_raft_peer_lag_entries{group="g0",peer="n3"} 3
)");
    EXPECT_FALSE(account_in_metrics(NodeId(1), GroupId(1), series).has_value());
    return verdict(account_in_metrics(NodeId(1), kGroup, series).value_or(ReplicaAccount()));
  };
  EXPECT_EQ(verdict_with(""), "");
  EXPECT_NE(verdict_with(R"(keelson_raft_learners{group="g0"} 1)"), "");
  EXPECT_NE(verdict_with(R"(keelson_raft_peer_lag_entries{group="g0",peer="n3"} 2)"), "");
}

TEST(CounterChecksTest, OnlyACounterMustNotFall) {
  const Series earlier = series_of("a_total{x=\"1\"} 5\nb_bytes 5\n");
  EXPECT_EQ(find_counter_that_fell(earlier, series_of("a_total{x=\"1\"} 5\nb_bytes 4\n")), "");
  EXPECT_NE(find_counter_that_fell(earlier, series_of("a_total{x=\"1\"} 4\nb_bytes 5\n")), "");
}

TEST(OverviewChecksTest, EachStatementNeedsItsFact) {
  const std::string well = R"({"well":true, "reasons":[], "nodes":[)";
  const std::string unwell = R"({"well":false, "reasons":[{"code":"clock"}], "nodes":[)";
  const std::string serving = R"({"id":"n1", "draining":false, "seen_by":{"n2":1}}]})";
  const std::string draining = R"({"id":"n1", "draining":true, "seen_by":{"n2":1}}]})";
  const std::string silent = R"({"id":"n1", "draining":null, "seen_by":{"n2":null}}]})";
  const std::string seen = R"({"id":"n1", "draining":null, "seen_by":{"n2":1}}]})";
  const std::set<NodeId> first{NodeId(1)};
  const struct {
    std::string overview;
    OverviewFacts facts;
    bool is_true;
  } rows[] = {{well + serving, {.serving = first}, true},
              {well + serving, {.troubles = {"n2 did not run"}}, false},
              {unwell + serving, {.troubles = {"skew"}, .possible_codes = {"clock"}}, true},
              {unwell + serving, {.possible_codes = {"damage"}}, false},
              {R"({"well":false, "reasons":[], "nodes":[]})", {}, false},
              {unwell + serving, {.possible_codes = {"clock"}, .weak_group = GroupId(0)}, false},
              {well + silent, {.down = first}, true},
              {well + seen, {.down = first}, false},
              {well + serving, {.down = first}, false},
              {well + draining, {.stopping = first}, true},
              {well + draining, {.serving = first}, false},
              {well + serving, {.stopping = first}, false}};
  for (const auto& row : rows)
    EXPECT_EQ(find_false_overview(JsonText(row.overview), row.facts).empty(), row.is_true)
        << row.overview;
}

}  // namespace
}  // namespace keelson::scenarios

#include "tests/core/raft/cluster.h"
#include "tests/core/raft/raft_fixture.h"

namespace keelson::raft {
namespace {

// n1 follows n2, and has just heard it.
class EarlyElectionTest : public RaftTest {
 protected:
  EarlyElectionTest() {
    start(3, {1});
    hear_leader();
  }

  void hear_leader() { step(kN2, append_of(1, 1, 1, {})); }
  bool grants_pre_vote() {
    step(kN3, RequestVote{Term(2), LogIndex(1), Term(1), true});
    return last_to<RequestVoteReply>(kN3).vote_granted;
  }
  bool waits_for_timeout() { return raft().next_deadline() >= now_ + options_.election_timeout; }
};

TEST_F(EarlyElectionTest, ARefusedFollowerSendsAnOrdinaryPreVoteWithinAHeartbeat) {
  EXPECT_TRUE(raft().peer_refused(kN2, false, now_));
  tick_after(options_.heartbeat_interval);
  EXPECT_EQ(last_to<RequestVote>(kN3), (RequestVote{Term(2), LogIndex(1), Term(1), true}));
  EXPECT_EQ(raft().current_term(), Term(1));
}

TEST_F(EarlyElectionTest, ARefusalCutsNoLeaseShort) {
  EXPECT_FALSE(raft().peer_refused(kN2, true, now_));
  EXPECT_FALSE(grants_pre_vote());
  EXPECT_TRUE(waits_for_timeout());
}

TEST_F(EarlyElectionTest, ARefusalByAnotherFollowerChangesNothing) {
  EXPECT_FALSE(raft().peer_refused(kN3, false, now_));
  EXPECT_FALSE(grants_pre_vote());
  EXPECT_TRUE(waits_for_timeout());
}

TEST_F(EarlyElectionTest, TheLeadersNextMessageEndsTheSuspicion) {
  raft().peer_refused(kN2, false, now_);
  EXPECT_TRUE(grants_pre_vote());
  hear_leader();
  EXPECT_FALSE(grants_pre_vote());
  EXPECT_TRUE(waits_for_timeout());
}

TEST_F(EarlyElectionTest, UnansweredPreVotesThinOutAndEndWithTheTimeout) {
  const Instant timeout_at = raft().next_deadline();
  raft().peer_refused(kN2, false, now_);
  while (now_ < timeout_at) timeout();
  EXPECT_EQ(now_, timeout_at);
  EXPECT_LE(sent_to<RequestVote>(kN3).size(), 7u);
  EXPECT_TRUE(waits_for_timeout());
}

// n1 leads the first term.
class EarlyElectionClusterTest : public testing::Test {
 protected:
  void start() {
    cluster_.emplace(3);
    now_ = Instant();
    run(3s);
    CHECK(cluster_->leader() == kN1);
  }
  void run(Duration span) {
    cluster_->run(span);
    now_ = now_ + span;
  }
  void refuse(NodeId id) { cluster_->node(id).raft.peer_refused(kN1, false, now_); }
  Term term() { return cluster_->node(kN2).raft.current_term(); }

  std::optional<Cluster> cluster_;
  Instant now_;
};

TEST_F(EarlyElectionClusterTest, OneTermReplacesAKilledLeaderWheneverTheRefusalsCome) {
  for (const auto& [first, second] : {std::pair(kN2, kN3), std::pair(kN3, kN2)}) {
    for (Duration gap = 0ms; gap < 120ms; gap += 500us) {
      start();
      cluster_->crash(kN1);
      run(2ms);
      refuse(first);
      run(gap);
      refuse(second);
      run(100ms);
      ASSERT_TRUE(cluster_->leader()) << gap.count();
      ASSERT_EQ(term(), Term(2)) << gap.count();
    }
  }
}

TEST_F(EarlyElectionClusterTest, AFalseRefusalDeposesNoLeaderThatAMajorityHears) {
  start();
  cluster_->cut(kN1, kN2);
  refuse(kN2);
  run(5s);
  EXPECT_EQ(cluster_->leader(), kN1);
  EXPECT_EQ(term(), Term(1));
}

}  // namespace
}  // namespace keelson::raft

#include "core/raft/leader_wait.h"

#include <gtest/gtest.h>

namespace keelson::raft {
namespace {

LeaderWait wait_of_n2(std::uint64_t stored_term) {
  return {NodeId(2), Duration(100), Term(stored_term), Instant{0}};
}

TEST(LeaderWaitTest, AVoterWaitsAfterALeaderAndAfterARestart) {
  EXPECT_TRUE(wait_of_n2(1).is_waiting(Instant{99}));
  LeaderWait wait = wait_of_n2(0);
  EXPECT_FALSE(wait.is_waiting(Instant{0}));
  wait.hear_leader(Instant{50});
  wait.enter_later_term();
  EXPECT_TRUE(wait.is_waiting(Instant{149}));
  EXPECT_FALSE(wait.is_waiting(Instant{150}));
}

TEST(LeaderWaitTest, ARefusalCountsOnceAndOnlyWithoutLeases) {
  LeaderWait wait = wait_of_n2(1);
  EXPECT_FALSE(wait.end_at_refusal(true));
  EXPECT_TRUE(wait.is_waiting(Instant{1}));
  EXPECT_TRUE(wait.end_at_refusal(false));
  EXPECT_FALSE(wait.is_waiting(Instant{1}));
  EXPECT_FALSE(wait.end_at_refusal(false));
}

TEST(LeaderWaitTest, TheLastLeaderNeedsAQuorumOfItsVoters) {
  Configuration members;
  for (const std::uint64_t id : {1, 2, 3, 4}) members.members[NodeId(id)].is_voter = id < 4;
  LeaderWait wait = wait_of_n2(1);
  wait.expect_to_lead_first();
  wait.begin_to_count_last_votes();
  wait.note_last_vote(NodeId(4));
  EXPECT_FALSE(wait.has_won_last_term(members));
  wait.note_last_vote(NodeId(3));
  EXPECT_TRUE(wait.has_won_last_term(members));
  wait.hear_leader(Instant{1});
  EXPECT_FALSE(wait.leads_first() || wait.has_restarted());
}

TEST(LeaderWaitTest, AfterARestartOfAllTheBestLogWithTheLowestIdStands) {
  const struct {
    std::uint64_t voter, term, index;
    bool is_first;
  } rows[] = {
      {3, 3, 5, true}, {1, 3, 5, false}, {1, 3, 4, true}, {3, 3, 6, false}, {3, 2, 4, false}};
  const RequestVote own{Term(3), LogIndex(5), Term(1), true};
  for (const auto& row : rows) {
    LeaderWait wait = wait_of_n2(2);
    EXPECT_FALSE(wait.is_first_of_all({NodeId(row.voter)}, own));
    wait.note_pre_vote(NodeId(row.voter), {Term(row.term), LogIndex(row.index), Term(1), true});
    EXPECT_EQ(wait.is_first_of_all({NodeId(row.voter)}, own), row.is_first) << &row - rows;
  }
}

}  // namespace
}  // namespace keelson::raft

#include "core/raft/quorum_rounds.h"

#include <gtest/gtest.h>

namespace keelson::raft {
namespace {

// One read is in round 1, which is unsent.
class QuorumRoundsTest : public ::testing::Test {
 protected:
  using Results = std::vector<ReadResult>;

  QuorumRoundsTest() { rounds_.begin(LogIndex(5), Instant{10}); }

  Results confirm(std::uint64_t round) {
    Results results;
    rounds_.confirm(Round(round), results);
    rounds_.check_invariants();
    return results;
  }

  QuorumRounds rounds_;
  const ReadToken first_ = rounds_.gather();
};

TEST_F(QuorumRoundsTest, AReadJoinsAnUnsentRoundAndRaisesItsIndex) {
  EXPECT_EQ(rounds_.newest_sent(), Round(0));
  EXPECT_EQ(rounds_.join(LogIndex(6)), first_);
  EXPECT_EQ(confirm(1), (Results{{first_, LogIndex(6)}}));
}

TEST_F(QuorumRoundsTest, ASentRoundConfirmsNoLaterRead) {
  rounds_.note_sent();
  rounds_.begin(LogIndex(5), Instant{20});  // A heartbeat's round is unsent, but has no reads.
  EXPECT_FALSE(rounds_.join(LogIndex(5)));
  const ReadToken second = rounds_.gather();
  EXPECT_EQ(rounds_.join(LogIndex(5)), second);
  EXPECT_FALSE(rounds_.is_round_wanted());
  EXPECT_EQ(confirm(2), (Results{{first_, LogIndex(5)}}));
  EXPECT_TRUE(rounds_.is_round_wanted());
  rounds_.begin(std::nullopt, Instant{30});
  EXPECT_EQ(confirm(3), Results());
}

TEST_F(QuorumRoundsTest, ALeaseRunsFromTheBeginningOfTheNewestConfirmedRound) {
  rounds_.begin(LogIndex(5), Instant{20});
  rounds_.begin(LogIndex(5), Instant{30});
  EXPECT_FALSE(rounds_.confirmed_at());
  confirm(2);
  confirm(1);
  EXPECT_EQ(rounds_.confirmed_at(), Instant{20});
  EXPECT_EQ(rounds_.unconfirmed_since(), Instant{30});
}

TEST_F(QuorumRoundsTest, OnlyTheTokensOutlastATerm) {
  confirm(1);
  const ReadToken second = rounds_.gather();
  Results failed;
  rounds_.fail_reads(failed);
  EXPECT_EQ(failed, (Results{{second, std::nullopt}}));
  rounds_.end_term();
  EXPECT_FALSE(rounds_.confirmed_at());
  EXPECT_EQ(rounds_.newest(), Round(0));
  EXPECT_GT(rounds_.gather(), second);
}

}  // namespace
}  // namespace keelson::raft

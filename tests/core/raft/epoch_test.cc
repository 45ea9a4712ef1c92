#include "core/raft/epoch.h"

#include "core/raft/lag.h"
#include "tests/core/raft/raft_fixture.h"

namespace keelson::raft {
namespace {

using EpochTest = RaftTest;

constexpr Epoch kLaterEpoch(1025);

TEST_F(EpochTest, MachinesChooseDifferentEpochsFarBeyondTheOldLog) {
  for (const std::uint64_t index : {0UL, 7UL, (1025UL << 32) + 9, 1UL << 45}) {
    std::set<Epoch> chosen;
    for (std::uint64_t machine = 1; machine <= 1024; ++machine) {
      const Epoch epoch = epoch_after(Term(3), LogIndex(index), NodeId(machine));
      EXPECT_GE(first_index_of(epoch).value, index + (1UL << 41));
      chosen.insert(epoch);
    }
    EXPECT_EQ(chosen.size(), 1024U);
  }
}

TEST_F(EpochTest, ALeaderThatHearsOfALaterEpochNeverStandsAgain) {
  start(3);
  make_established_leader();
  raft().enter_epoch(kLaterEpoch, now_);
  pump();
  EXPECT_EQ(raft().role(), Role::follower);
  EXPECT_FALSE(raft().read_index(now_));
  restart(3);
  EXPECT_TRUE(raft().is_replaced());
  EXPECT_EQ(raft().next_deadline(), Deadline::never().at);
}

// An earlier release adopts the new term, and would stand in it.
TEST_F(EpochTest, AnOldLogGetsNoVoteAndNoFollowerInALaterEpoch) {
  start(3, {1, 1});
  const Term term = first_term_of(kLaterEpoch).next();
  step(kN2, RequestVote{.term = term, .last_log_index = LogIndex(9), .last_log_term = Term(1)});
  step(kN2, AppendEntries{term, LogIndex(2), Term(1), {}, LogIndex(2), Round(1)});
  EXPECT_TRUE(sent_.empty());
  EXPECT_FALSE(raft().leader());
}

TEST_F(EpochTest, OnlyASealedLogTakesTheEntriesThatFollowItsEnd) {
  start(3, {1, 1});
  const auto takes = [this](std::uint64_t after, Term of, Term term) {
    const Entry next{term, LogIndex(after + 1), EntryKind::no_op, {}};
    return raft().extend_sealed_log({Term(), LogIndex(after), of, {next}, {}, {}}, now_);
  };
  EXPECT_FALSE(takes(2, Term(1), Term(1)));
  raft().enter_epoch(kLaterEpoch, now_);
  pump();
  EXPECT_FALSE(takes(1, Term(1), Term(2)));
  EXPECT_FALSE(takes(2, Term(2), Term(2)));
  EXPECT_FALSE(takes(2, Term(1), first_term_of(kLaterEpoch)));
  EXPECT_TRUE(takes(2, Term(1), Term(2)));
  pump();
  restart(3);
  EXPECT_EQ(raft().last_log_index(), LogIndex(3));
  EXPECT_TRUE(raft().is_sealed());
}

TEST_F(EpochTest, ARemovalInTheOldEpochDeletesNothing) {
  start(3, {1, 1});
  raft().enter_epoch(kLaterEpoch, now_);
  raft().note_removal(LogIndex(5), now_);
  EXPECT_FALSE(raft().is_removed());
  raft().note_removal(first_index_of(kLaterEpoch), now_);
  EXPECT_TRUE(raft().is_removed());
}

TEST(LagTest, TheJumpToAnEpochCountsAsNoEntries) {
  const Epoch first = epoch_after(Term(3), LogIndex(900), NodeId(1));
  const std::uint64_t one = first_index_of(first).value;
  const std::uint64_t two =
      first_index_of(epoch_after(first_term_of(first), LogIndex(one + 50), NodeId(2))).value;
  const struct {
    std::uint64_t reached, last, behind;
  } cases[] = {
      {0, 900, 900},     {900, 900, 0},      {901, 900, 0},     {1, 1UL << 33, (1UL << 33) - 1},
      {0, one + 9, 10},  {900, one + 9, 10}, {one, one + 9, 9}, {one + 50, two, 1},
      {two, one + 50, 0}};
  for (const auto& [reached, last, behind] : cases) {
    EXPECT_EQ(entries_behind(reached, last), behind) << reached << " " << last;
  }
}

}  // namespace
}  // namespace keelson::raft

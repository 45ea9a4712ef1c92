// The rules of core/raft/damaged_entries.cc. Entry 2 of three is damaged.
#include "core/raft/entry_repair.h"
#include "tests/core/raft/raft_fixture.h"

namespace keelson::raft {
namespace {

class DamagedEntriesTest : public RaftTest {
 protected:
  void SetUp() override { start_damaged(3); }

  // Returns true if the entry is dropped when these peers lack it.
  bool drops(std::initializer_list<NodeId> peers, Term term, Incarnation changed = {}) {
    EntryRepair repair(*EntryRepair::wanted_by(*core_));
    for (const NodeId peer : peers) {
      const Incarnation known = core_->configuration().find(peer)->incarnation;
      repair.add(peer, {EntryAnswer::Kind::never_had_it, term, std::max(known, changed)});
    }
    (void)repair.conclude(*core_, now_);
    const Ready ready = core_->take_ready();
    if (ready.write) core_->persisted(*ready.write, now_);
    return !ready.entries.empty() && ready.entries.back().index == LogIndex(1);
  }

  void start_damaged(std::size_t voters) {
    start(voters, {1, 1, 1});
    Recovered recovered = recovered_from(node_->disk, options_);
    good_ = recovered.log[1];
    recovered.log[1].data = "wrong";
    recovered.damaged = {LogIndex(2)};
    core_.emplace(options_, recovered, random_, marks_, now_);
    pass(options_.election_timeout);
  }

  template <typename Answer>
  Answer answer_to(const Message& message) {
    core_->step(kN2, message, now_);
    const Ready ready = core_->take_ready();
    applied_.insert(applied_.end(), ready.committed.begin(), ready.committed.end());
    return std::get<Answer>(
        (ready.messages.empty() ? ready.after_sync : ready.messages).at(0).message);
  }

  std::optional<Raft> core_;
  Entry good_;
  std::vector<Entry> applied_;
};

TEST_F(DamagedEntriesTest, ItVotesByItsWholeLogAndDoesNotStand) {
  EXPECT_FALSE(core_->may_stand());
  for (const std::uint64_t last : {1, 2, 3}) {
    const RequestVote request{
        .term = Term(2), .last_log_index = LogIndex(last), .last_log_term = Term(1)};
    EXPECT_EQ(answer_to<RequestVoteReply>(request).vote_granted, last == 3);
  }
}

TEST_F(DamagedEntriesTest, ItAsksTheLeaderAndAppliesOnlyTheGoodCopy) {
  const auto refusal = answer_to<AppendEntriesReply>(append_of(1, 3, 1, {}, 3));
  EXPECT_FALSE(refusal.success);
  EXPECT_EQ(refusal.match_index, LogIndex(1));
  const AppendEntries again = append_of(1, 1, 1, {1}, 3);
  EXPECT_TRUE(answer_to<AppendEntriesReply>(again).success);
  EXPECT_EQ(applied_.at(1), again.entries[0]);
  EXPECT_EQ(core_->last_log_index(), LogIndex(3));
  EXPECT_TRUE(core_->may_stand());
}

TEST_F(DamagedEntriesTest, ALeaderReplacesOneThatWasNotCommitted) {
  EXPECT_TRUE(answer_to<AppendEntriesReply>(append_of(2, 1, 1, {2})).success);
  EXPECT_EQ(core_->last_log_index(), LogIndex(2));
  EXPECT_TRUE(core_->may_stand());
}

TEST_F(DamagedEntriesTest, OnlyACopyOfTheSameTermRepairsIt) {
  core_->repair_entry({Term(2), LogIndex(2), EntryKind::command, "another"});
  EXPECT_FALSE(core_->may_stand());
  core_->repair_entry(good_);
  EXPECT_EQ(core_->log_entry(LogIndex(2)), good_);
}

TEST_F(DamagedEntriesTest, ItIsDroppedOnlyOnceAllHaveLeftItsTerm) {
  start_damaged(2);
  EXPECT_FALSE(drops({kN2}, Term(1)));
  EXPECT_EQ(core_->current_term(), Term(2));
  EXPECT_FALSE(drops({kN2}, Term(1)));
  EXPECT_TRUE(drops({kN2}, Term(2)));
  EXPECT_TRUE(core_->may_stand());
}

// A later entry demotes n3, whose answer still counts while that change is not committed.
TEST_F(DamagedEntriesTest, AFormerVoterHearsOfTheTermThatTheRepairWaitsFor) {
  Recovered recovered = recovered_from(node_->disk, options_);
  Configuration demoted = recovered.state.configuration;
  demoted.index = LogIndex(3);
  demoted.members.at(kN3).is_voter = false;
  recovered.log[2] = {Term(1), LogIndex(3), EntryKind::configuration, encode(demoted)};
  recovered.damaged = {LogIndex(2)};
  core_.emplace(options_, recovered, random_, marks_, now_);
  pass(options_.election_timeout);
  core_->end_term(now_);
  const Ready ready = core_->take_ready();
  std::set<NodeId> told;
  for (const auto* const sent : {&ready.messages, &ready.after_sync}) {
    for (const Outgoing& one : *sent) {
      const auto* const request = std::get_if<RequestVote>(&one.message);
      if (request != nullptr && request->term == Term(2)) told.insert(one.to);
    }
  }
  EXPECT_EQ(told, (std::set{kN2, kN3}));
  EXPECT_TRUE(marked("raft: a former voter was told of a term that a repair has ended"));
}

TEST_F(DamagedEntriesTest, ItStaysWhileAQuorumMayHaveHadIt) {
  for (int round = 0; round < 2; ++round) {
    EXPECT_FALSE(drops({kN2}, Term(9)));
    EXPECT_FALSE(drops({kN2, kN3}, Term(9), Incarnation(UINT64_MAX)));
  }
  EXPECT_EQ(core_->current_term(), Term(1));
}

TEST_F(DamagedEntriesTest, ASealedLogIsLeftToTheRecovery) {
  core_->enter_epoch(Epoch(1), now_);
  core_->repair_entry(good_);
  EXPECT_EQ(core_->last_applicable(), LogIndex(1));
}

}  // namespace
}  // namespace keelson::raft

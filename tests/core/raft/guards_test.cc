// Conditions of the core that storms meet seldom or never. tests/guards finds such conditions.
#include <tuple>

#include "tests/core/raft/raft_fixture.h"

namespace keelson::raft {
namespace {

class GuardsTest : public RaftTest {
 protected:
  void add_learner(NodeId id) {
    auto members = raft().configuration().members;
    members[id].is_voter = false;
    ASSERT_TRUE(raft().propose_configuration(members, now_));
    pump();
  }

  // n2 leads `term`, and appends a configuration to n1's log.
  void receive_voters(std::uint64_t term, const std::vector<NodeId>& voters, bool is_committed) {
    receive_members(term, configuration_of(voters), is_committed);
  }
  void receive_members(std::uint64_t term, Configuration next, bool is_committed) {
    next.index = raft().last_log_index().next();
    AppendEntries append = append_of(term, next.index.value - 1, raft().last_log_term().value, {},
                                     is_committed ? next.index.value : 0);
    append.entries.push_back({Term(term), next.index, EntryKind::configuration, encode(next)});
    step(kN2, append);
  }

  RequestVote pre_vote() {
    return {raft().current_term().next(), raft().last_log_index(), raft().last_log_term(), true};
  }
  bool asks_when_connected(NodeId peer) {
    sent_.clear();
    raft().peer_connected(peer, now_);
    pump();
    return !sent_.empty();
  }
  bool stands_when_all_ask() {
    const RequestVote request = pre_vote();
    step(kN2, request);
    step(kN3, request);
    return raft().role() == Role::candidate;
  }
};

TEST_F(GuardsTest, TheOnlyVoterSendsNothingBeforeItsVoteIsDurable) {
  start(1);
  make_leader();
  add_learner(kN2);
  restart(1);
  disk_is_slow_ = true;
  timeout();
  ASSERT_EQ(raft().role(), Role::leader);
  EXPECT_TRUE(sent_.empty());
  disk_catches_up();
  EXPECT_FALSE(sent_to<AppendEntries>(kN2).empty());
}

TEST_F(GuardsTest, AChunkCarriesNoRoundThatAReadCanStillJoin) {
  start(3);
  make_established_leader();
  const auto round_of_chunk = [this] {
    return std::get<InstallSnapshot>(raft().install_snapshot({}, 1, {}).value_or(Message())).round;
  };
  ASSERT_TRUE(raft().read_index(now_));
  EXPECT_EQ(round_of_chunk(), last_round_);
  pump();
  EXPECT_EQ(round_of_chunk(), last_round_);
}

// --- Elections and their shortcuts

TEST_F(GuardsTest, VotesOfAnEarlierTermDoNotMakeTheLastLeader) {
  start(3, {1}, HardState{Term(2), kN1});
  ASSERT_TRUE(asks_when_connected(kN2));
  step(kN2, RequestVoteReply{.term = Term(1), .pre_vote = true, .voted_in = Term(1)});
  EXPECT_EQ(raft().role(), Role::pre_candidate);
}

TEST_F(GuardsTest, AFounderTakesARefusalForNoVote) {
  start(3);
  ASSERT_TRUE(asks_when_connected(kN2));
  step(kN2, RequestVoteReply{.term = Term(0), .pre_vote = true});
  EXPECT_EQ(raft().role(), Role::pre_candidate);
}

TEST_F(GuardsTest, VotesCountedBeforeAnotherTermDoNotMakeTheLastLeader) {
  start(5, {1}, HardState{Term(1), kN1});
  ASSERT_TRUE(asks_when_connected(kN2));
  step(kN2, RequestVoteReply{.term = Term(1), .pre_vote = true, .voted_in = Term(1)});
  make_candidate();
  timeout();
  step(kN3, RequestVoteReply{.term = Term(2), .pre_vote = true, .voted_in = Term(2)});
  EXPECT_EQ(raft().role(), Role::pre_candidate);
}

TEST_F(GuardsTest, TheLastCandidateWaitsOnlyIfTheMembersChangedInItsTerm) {
  for (const std::uint64_t term : {2, 3}) {
    start(4, {1});
    receive_voters(2, {kN1, kN2, kN3}, false);
    node_.value().disk.hard_state = {Term(term), kN1};
    restart(4);
    raft().peer_connected(kN3, now_);
    EXPECT_EQ(raft().role(), term == 2 ? Role::follower : Role::pre_candidate);
  }
}

TEST_F(GuardsTest, NoVoterStandsAtOnceWhileALeavingVoterMayLead) {
  start(4, {1});
  receive_voters(2, {kN1, kN2, kN3}, false);
  node_.value().disk.hard_state = {Term(3), {}};
  restart(4);
  EXPECT_FALSE(stands_when_all_ask());
}

TEST_F(GuardsTest, OnlyAWritableVoterOfATermWithoutAWinnerStandsAtOnce) {
  for (const std::uint64_t term : {1, 2}) {
    for (const bool is_reluctant : {false, true}) {
      start(3, {1}, HardState{Term(term), {}});
      restart(3);
      raft().set_reluctant(is_reluctant, now_);
      EXPECT_EQ(stands_when_all_ask(), term == 2 && !is_reluctant);
    }
  }
}

TEST_F(GuardsTest, AConnectionBringsAPreVoteOnlyForAVoterAndOnlyAfterARestart) {
  start(3, {1});
  EXPECT_FALSE(asks_when_connected(kN2));
  restart(3);
  EXPECT_FALSE(asks_when_connected(kN4));
  EXPECT_TRUE(asks_when_connected(kN2));
  step(kN2, append_of(1, 1, 1, {}));
  EXPECT_FALSE(asks_when_connected(kN3));

  start(3, {1}, HardState{Term(1), kN1});
  raft().set_reluctant(true, now_);
  EXPECT_FALSE(asks_when_connected(kN2));
}

TEST_F(GuardsTest, ALateRequestFromTheLeadersOwnElectionEndsNoLease) {
  start(3, {1});
  step(kN2, append_of(2, 1, 1, {}));
  step(kN2, RequestVote{Term(2), LogIndex(1), Term(1), false});
  step(kN3, pre_vote());
  EXPECT_FALSE(last_to<RequestVoteReply>(kN3).vote_granted);
}

TEST_F(GuardsTest, APreVoteOfAnEarlierAttemptDoesNotCount) {
  start(3, {1});
  timeout();
  step(kN2, RequestVoteReply{.term = Term(1), .vote_granted = true, .pre_vote = true});
  EXPECT_EQ(raft().role(), Role::pre_candidate);
}

TEST_F(GuardsTest, TheOnlyVoterWaitsAfterARestartOnlyIfThereAreOtherMachines) {
  for (const bool has_others : {false, true}) {
    for (const std::uint64_t term : {0, 1}) {
      options_.has_other_machines = has_others;
      start(1, {}, HardState{Term(term), {}});
      restart(1);
      EXPECT_EQ(raft().next_deadline() > now_, has_others && term > 0);
    }
  }
}

TEST_F(GuardsTest, OnlyTheFirstFounderAsksAtOnce) {
  start(3);
  options_.id = kN2;
  restart(3);
  EXPECT_FALSE(asks_when_connected(kN3));
}

TEST_F(GuardsTest, APreCandidateThatVotesForAnotherStopsAsking) {
  start(3, {1}, HardState{Term(2), {}});
  timeout();
  step(kN2, RequestVote{Term(2), LogIndex(1), Term(1), false});
  EXPECT_EQ(raft().role(), Role::follower);
}

TEST_F(GuardsTest, ANodeThatCannotWriteLetsOthersStandFirst) {
  start(3, {1});
  raft().set_reluctant(true, now_);
  step(kN2, append_of(2, 1, 1, {}));
  step(kN2, pre_vote());
  EXPECT_GE(raft().next_deadline(), now_ + 4 * options_.election_timeout);
  make_leader();
  while (raft().role() == Role::leader) timeout();
  EXPECT_EQ(raft().role(), Role::follower);
}

// --- Replies that a leader must not count

TEST_F(GuardsTest, AnEchoOfAnotherTermOrOfAnUnsentRoundConfirmsNothing) {
  start(3, {1});
  make_established_leader();
  ASSERT_TRUE(read());
  const std::tuple<NodeId, Term, Round> kEchoes[] = {
      {kN2, Term(1), last_round_}, {kN2, Term(2), last_round_.next()}, {kN4, Term(2), last_round_}};
  for (const auto& [from, term, round] : kEchoes) {
    step(from, AppendEntriesReply{term, true, LogIndex(0), Term(0), round});
    step(from, InstallSnapshotReply{.term = term, .id = {}, .round = round});
  }
  step(kN2, AppendEntriesReply{Term(2), true, LogIndex(99), Term(0), last_round_});
  EXPECT_TRUE(node_.value().reads.empty());
  step(kN2, InstallSnapshotReply{.term = Term(3), .id = {}, .round = {}});
  EXPECT_EQ(raft().role(), Role::follower);
  EXPECT_FALSE(raft().install_snapshot({}, 1, {}));
}

TEST_F(GuardsTest, OnlyAnInstalledSnapshotOfCommittedEntriesCountsAsAMatch) {
  start(3, {1});
  make_established_leader();
  ASSERT_EQ(propose("a"), LogIndex(3));
  for (const bool installed : {false, true}) {
    const SnapshotId id{.number = 1, .index = LogIndex(installed ? 3 : 2), .term = Term(2)};
    step(kN3, InstallSnapshotReply{.term = Term(2), .id = id, .installed = installed, .round = {}});
    EXPECT_EQ(raft().match_indexes().at(kN3), LogIndex(0));
  }
}

TEST_F(GuardsTest, AnUnsentHeartbeatLetsNoReadJoinAnEarlierRound) {
  start(3);
  make_established_leader();
  const auto first = read();
  pass(options_.heartbeat_interval);
  raft().tick(now_);
  EXPECT_NE(read(), first);
}

// --- Snapshots and the applier

TEST_F(GuardsTest, CommittedEntriesWaitForABusyApplier) {
  start(3, {1});
  raft().step(kN2, append_of(1, 1, 1, {}, 1), now_);
  EXPECT_TRUE(raft().take_ready(false).committed.empty());
  EXPECT_FALSE(raft().has_ready(false));
}

TEST_F(GuardsTest, CompactionKeepsALaterConfigurationUncommitted) {
  start(4, {1});
  step(kN2, append_of(1, 1, 1, {}, 1));
  receive_voters(1, {kN1, kN2, kN3}, false);
  raft().compact(LogIndex(1));
  EXPECT_EQ(raft().committed_configuration().voters_count(), 4U);
}

TEST_F(GuardsTest, ANodeWithoutStateTakesOnlyASnapshotThatItsLogContinues) {
  start(3, {}, HardState{Term(1), {}});
  node_.value().disk.start = {LogIndex(5), Term(1)};
  restart(3);
  for (const std::uint64_t index : {4, 5}) {
    const SnapshotId id{.number = 1, .index = LogIndex(index), .term = Term(1)};
    step(kN2, InstallSnapshot{Term(1), id, {}, {}, Round(1)});
    EXPECT_EQ(node_.value().chunks.size(), index - 4);
    EXPECT_EQ(raft().may_install(id), index == 5);
  }
  step(kN2, TimeoutNow{Term(1)});
  EXPECT_EQ(raft().role(), Role::follower);
}

TEST_F(GuardsTest, ASnapshotIsAnsweredOnlyOnceTheLogsNewStartIsDurable) {
  start(3, {1});
  step(kN2, InstallSnapshot{Term(1), {1, LogIndex(5), Term(1)}, {}, {}, Round(1)});
  raft().snapshot_installed(node_.value().chunks.at(0),
                            {LogIndex(5), Term(1), raft().configuration()});
  EXPECT_TRUE(raft().take_ready().messages.empty());
}

// --- Transfers and removals

TEST_F(GuardsTest, TheOnlyVoterHandsOverToNoLearner) {
  start(1);
  make_leader();
  add_learner(kN2);
  raft().set_reluctant(true, now_);
  EXPECT_FALSE(raft().transfer_leadership({}, now_));
  EXPECT_FALSE(raft().is_transferring());
  EXPECT_TRUE(raft().quorum_is_reluctant());
}

TEST_F(GuardsTest, OnlyAFullDiskBeginsAHandoverAndOnlyOnce) {
  start(3);
  make_established_leader();
  for (const bool is_full : {false, true, true}) {
    raft().set_reluctant(is_full, now_);
    EXPECT_EQ(raft().is_transferring(), is_full);
  }
}

TEST_F(GuardsTest, AnOutgoingVoterLeadsAndCommitsBeforeItEndsAJointConfiguration) {
  start(3, {1});
  Configuration joint = configuration_of({kN2, kN3, kN4});
  joint.members[kN1].is_voter = false;
  joint.outgoing = raft().configuration().members;
  receive_members(2, joint, true);
  make_leader();
  EXPECT_TRUE(raft().configuration().is_joint());
}

TEST_F(GuardsTest, ACandidateBelievesARemovalButALeaderDoesNot) {
  for (const bool leads : {false, true}) {
    start(3, {1});
    leads ? make_leader() : make_candidate();
    step(kN3, RequestVoteReply{.term = Term(2), .removed_by = LogIndex(5)});
    EXPECT_EQ(raft().is_removed(), !leads);
  }
}

TEST_F(GuardsTest, ARemovedNodeKeepsItsStateUntilAllIsAppliedAndForARecovery) {
  start(3, {1});
  step(kN2, append_of(1, 1, 1, {}, 1));
  disk_is_slow_ = true;
  receive_voters(1, {kN2, kN3}, true);
  EXPECT_FALSE(raft().forget_if_removed());
  disk_catches_up();
  pass(options_.election_timeout);
  raft().note_removal(LogIndex(2), now_);
  raft().enter_epoch(Epoch(7), now_);
  raft().enter_epoch(Epoch(6), now_);
  EXPECT_FALSE(raft().forget_if_removed());
  raft().note_removal(first_index_of(Epoch(7)), now_);
  EXPECT_TRUE(raft().forget_if_removed());
}

// The leader that has left it alone may still hold a lease.
TEST_F(GuardsTest, AVoterThatAChangeHasLeftAloneWaitsAfterARestart) {
  start(2, {1});
  receive_voters(1, {kN1}, false);
  restart(2);
  EXPECT_GE(raft().next_deadline(), now_ + options_.election_timeout);
}

TEST_F(GuardsTest, ATimeoutNowOfTheSameLeadersEarlierTermIsIgnored) {
  start(3, {1});
  step(kN2, append_of(3, 1, 1, {}));
  step(kN2, TimeoutNow{Term(1)});
  EXPECT_EQ(raft().role(), Role::follower);
  receive_voters(3, {kN2, kN3}, false);
  step(kN2, TimeoutNow{Term(3)});
  EXPECT_EQ(raft().role(), Role::follower) << "a voter that is leaving does not take over";
}

TEST_F(GuardsTest, OldNewsOfARemovalChangesNothing) {
  start(4, {1});
  raft().note_removal(LogIndex(0), now_);
  EXPECT_FALSE(raft().is_removed());
  receive_voters(2, {kN1, kN2, kN3}, true);
  raft().note_removal(LogIndex(5), now_);
  EXPECT_FALSE(raft().is_removed()) << "it still hears a leader";
  pass(options_.election_timeout);
  raft().note_removal(LogIndex(1), now_);
  EXPECT_FALSE(raft().is_removed()) << "its own configuration is newer";
  raft().note_removal(LogIndex(5), now_);
  EXPECT_TRUE(raft().is_removed());
}

TEST_F(GuardsTest, ARemovalCountsOnlyOnceItIsCommitted) {
  start(3, {1});
  receive_voters(2, {kN2, kN3}, false);
  EXPECT_FALSE(raft().is_removed());
}

TEST_F(GuardsTest, ALeaderRefusesCommandsOnlyIfNoQuorumCanWrite) {
  start(3, {1});
  raft().set_reluctant(true, now_);
  EXPECT_FALSE(raft().quorum_is_reluctant());
  raft().set_reluctant(false, now_);
  make_established_leader();
  AppendEntriesReply full{Term(2), true, LogIndex(2), Term(0), last_round_};
  full.is_reluctant = true;
  step(kN2, full);
  EXPECT_TRUE(raft().is_reluctant(kN2));
  EXPECT_FALSE(raft().is_reluctant(kN3));
  EXPECT_FALSE(raft().quorum_is_reluctant());
  raft().set_reluctant(true, now_);
  EXPECT_TRUE(raft().quorum_is_reluctant());
  raft().set_reluctant(false, now_);
  step(kN3, full);
  EXPECT_TRUE(raft().quorum_is_reluctant());
}

}  // namespace
}  // namespace keelson::raft

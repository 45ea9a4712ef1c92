// Conditions of the core that storms meet seldom or never. tests/guards finds such conditions.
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

}  // namespace
}  // namespace keelson::raft

#include "scenarios/node/oracles/probe_claim.h"

#include <gtest/gtest.h>

#include "sim/world.h"
#include "tests/scenarios/node/oracles/node_ids.h"

namespace keelson::scenarios {
namespace {

using sim::TrueTime;

constexpr TrueTime ms(std::int64_t count) { return TrueTime{count * 1'000'000}; }

class ProbeClaimTest : public testing::Test {
 protected:
  std::optional<std::string> probe(NodeId node, TrueTime start, TrueTime end, int status = 200) {
    return claim_.judge({node, "s3", "/healthz/leader", start, end, status});
  }
  ProbeClaim claim_;
};

TEST_F(ProbeClaimTest, TheLeaderMayAnswer200) {
  claim_.leads(kN1, raft::Term(5), ms(100));
  EXPECT_FALSE(probe(kN1, ms(150), ms(160)));
}

TEST_F(ProbeClaimTest, AStaleLeaderThatAnswers200IsNamedWithTermsAndTimes) {
  claim_.leads(kN1, raft::Term(5), ms(1000));
  claim_.leads(kN3, raft::Term(7), ms(3950));
  const auto violation = probe(kN1, ms(4210), ms(4213));
  ASSERT_TRUE(violation);
  EXPECT_EQ(*violation,
            "n1 answered 200 on its s3 leader probe /healthz/leader from 4.210s to 4.213s, but n3 "
            "had led term 7 since 3.950s; n1's last term was 5");
}

TEST_F(ProbeClaimTest, OnlyA200IsAClaim) {
  claim_.leads(kN3, raft::Term(7), ms(1));
  EXPECT_FALSE(probe(kN1, ms(10), ms(20), 503));
  EXPECT_FALSE(probe(kN1, ms(10), ms(20), 0));
  EXPECT_EQ(claim_.judged(), 2u);
  EXPECT_EQ(claim_.answered_200(), 0u);
}

TEST_F(ProbeClaimTest, A200FromANodeThatNeverLedIsAViolation) {
  claim_.leads(kN3, raft::Term(7), ms(1));
  ASSERT_TRUE(probe(kN2, ms(10), ms(20)));
}

TEST_F(ProbeClaimTest, A200FromANodeThatLedOnlyLaterIsAViolation) {
  claim_.leads(kN3, raft::Term(7), ms(1));
  claim_.leads(kN2, raft::Term(8), ms(30));
  EXPECT_TRUE(probe(kN2, ms(10), ms(20)));
  EXPECT_FALSE(probe(kN2, ms(10), ms(40)));
}

TEST_F(ProbeClaimTest, ANewLeaderThatAppearsDuringTheCallContestsButDoesNotRefuteIt) {
  claim_.leads(kN1, raft::Term(5), ms(1));
  claim_.leads(kN3, raft::Term(7), ms(15));
  EXPECT_FALSE(probe(kN1, ms(10), ms(20)));
  EXPECT_EQ(claim_.contested_200(), 1u);
  EXPECT_TRUE(probe(kN1, ms(16), ms(20)));
}

TEST_F(ProbeClaimTest, ALeaderOfAnOlderTermThanOursDoesNotContest) {
  claim_.leads(kN1, raft::Term(5), ms(1));
  claim_.leads(kN3, raft::Term(7), ms(2));
  claim_.leads(kN1, raft::Term(9), ms(3));
  claim_.leads(kN3, raft::Term(7), ms(4));  // A stale heartbeat of term 7.
  EXPECT_FALSE(probe(kN1, ms(10), ms(20)));
  EXPECT_TRUE(probe(kN3, ms(10), ms(20)));
  ASSERT_TRUE(claim_.latest());
  EXPECT_EQ(claim_.latest()->node, kN1);
  EXPECT_EQ(claim_.reigns().size(), 3u);
}

TEST_F(ProbeClaimTest, ANodeThatWasToldToStopIsRedUntilItHasStartedAgain) {
  claim_.leads(kN1, raft::Term(5), ms(1));
  claim_.told_to_stop(kN1, ms(15));
  EXPECT_FALSE(probe(kN1, ms(10), ms(20)));  // It began before.
  const auto violation = probe(kN1, ms(16), ms(20));
  ASSERT_TRUE(violation);
  EXPECT_TRUE(violation->ends_with("but it had been told to stop at 0.015s")) << *violation;
  claim_.started_again(kN1);
  EXPECT_FALSE(probe(kN1, ms(30), ms(40)));
}

TEST_F(ProbeClaimTest, ALeaderWithoutAnEntryOfItsTermOnAMajorityIsRed) {
  raft::Term established(5);
  claim_.demand_own_entry([&](raft::Term term) { return term == established; });
  claim_.leads(kN1, raft::Term(5), ms(1));
  claim_.leads(kN1, raft::Term(7), ms(50));
  EXPECT_FALSE(probe(kN1, ms(10), ms(20)));
  EXPECT_FALSE(probe(kN1, ms(10), ms(60)));  // It may have answered as leader of term 5.
  EXPECT_TRUE(probe(kN1, ms(55), ms(60)));
  established = raft::Term(7);
  EXPECT_FALSE(probe(kN1, ms(55), ms(60)));
}

TEST(ProbeOraclesTest, OnlyAStale200BreaksTheClaim) {
  const auto nothing = [](ProbeClaim&) {};
  const struct {
    NodeId asked;
    void (*event)(ProbeClaim&);
    const char* fingerprint;
  } cases[] = {
      {kN1, nothing, ""},
      {kN2, nothing, "probe claim/stale 200"},
      {kN1, [](ProbeClaim& claim) { claim.leads(kN2, raft::Term(6), ms(2)); },
       "probe claim/stale 200"},
      {kN1, [](ProbeClaim& claim) { claim.told_to_stop(kN1, ms(2)); }, "probe refusal/stopping"},
      {kN1, [](ProbeClaim& claim) { claim.handing_over(kN1, ms(2)); },
       "probe refusal/handing over"},
      {kN1, [](ProbeClaim& claim) { claim.demand_own_entry([](raft::Term) { return false; }); },
       "probe refusal/new leader"},
      {kN1,
       [](ProbeClaim& claim) {
         claim.told_to_stop(kN1, ms(2));
         claim.leads(kN2, raft::Term(6), ms(3));
       },
       "probe claim/stale 200"},
  };
  for (const auto& [asked, event, fingerprint] : cases) {
    ProbeClaim claim;
    claim.leads(kN1, raft::Term(5), ms(1));
    event(claim);
    const auto wrong = claim.examine({asked, "s3", "/healthz/leader", ms(10), ms(20), 200});
    EXPECT_EQ(wrong ? std::string(wrong->oracle) + "/" + wrong->kind : "", fingerprint);
  }
}

TEST(ProbeOraclesTest, AStopCountsFromTheNextTurnOfTheProcessThatWasAsked) {
  using std::chrono::milliseconds;
  const struct {
    void (*delay)(sim::Machine&);
    std::int64_t turn_ms;
  } cases[] = {
      {[](sim::Machine&) {}, 10},
      {[](sim::Machine& process) { process.pause(); }, 100},
      {[](sim::Machine& process) { process.set_slowness(milliseconds(30)); }, 40},
      {[](sim::Machine& process) { process.occupy(milliseconds(50)); }, 60},
  };
  for (const auto& [delay, turn_ms] : cases) {
    ProbeClaim claim;
    claim.leads(kN1, raft::Term(5), ms(1));
    sim::Choices choices(1);
    sim::World world(choices);
    sim::Machine& sibling = world.add_machine("n2");
    sibling.start([](Env& env) { (void)env.stop_requested.wait(Deadline::never()); });
    world.run_for(milliseconds(10));
    delay(sibling);
    claim.told_to_stop(kN1, world.now());
    claim.signalled_to_stop(kN2, sibling);
    world.run_for(milliseconds(90));
    sibling.resume();
    world.run_for(milliseconds(100));
    EXPECT_FALSE(claim.examine({kN1, "s3", "/", ms(turn_ms), ms(200), 200, kN2})) << turn_ms;
    EXPECT_TRUE(claim.examine({kN1, "s3", "/", ms(turn_ms + 1), ms(200), 200, kN2})) << turn_ms;
  }
}

}  // namespace
}  // namespace keelson::scenarios

#include "core/coordinator/leader_patience.h"

#include <gtest/gtest.h>

#include <vector>

namespace keelson::kv {
namespace {

Instant at_second(double second) {
  return Instant() + std::chrono::milliseconds(static_cast<int>(1000 * (100 + second)));
}

TEST(LeaderPatienceTest, RequestsWaitOutAnElectionAndNoMore) {
  const LeaderPatience::View alone{raft::Term(1), 1, false};
  const LeaderPatience::View quorum{raft::Term(1), 2, true};
  const LeaderPatience::View next_term{raft::Term(2), 2, true};
  struct FailedAttempt {
    LeaderPatience::View view;
    int begun;
    int now;
  };
  struct Case {
    const char* what;
    std::vector<FailedAttempt> attempts;
    double gives_up;
  };
  const std::vector<Case> cases = {
      {"a node has just started", {{alone, 0, 0}}, 7.5},
      {"a leader is cut off", {{quorum, 0, 2}, {alone, 4, 4}}, 7.5},
      {"a follower is cut off", {{quorum, 3, 3}, {alone, 0, 4}}, 7.5},
      {"only the leader is out of reach", {{quorum, 0, 4}}, 8},
      {"a later request comes", {{alone, 0, 4}, {alone, 7, 7}}, 7.5},
      {"a vote is split", {{quorum, 2, 2}, {next_term, 3, 3}, {next_term, 0, 4}}, 11},
      {"a member returns", {{alone, 0, 4}, {quorum, 7, 7}}, 15},
      {"a slow leader dies", {{quorum, 0, 9}}, 13},
      {"no request has looked for long", {{alone, 0, 0}, {alone, 60, 60}}, 67.5}};
  for (const Case& each : cases) {
    LeaderPatience patience(std::chrono::seconds(2));
    Deadline end = Deadline::never();
    for (const auto& [view, begun, now] : each.attempts) {
      end = patience.on_no_leader(GroupId(0), view, at_second(begun), at_second(now));
    }
    EXPECT_EQ(end.at, at_second(each.gives_up)) << each.what;
  }
}

TEST(LeaderPatienceTest, EachOutageOfEachGroupHasItsOwnClock) {
  LeaderPatience patience(std::chrono::seconds(2));
  const auto gives_up = [&](GroupId group, int now) {
    return patience.on_no_leader(group, {}, at_second(now), at_second(now)).at;
  };
  EXPECT_EQ(gives_up(GroupId(0), 0), at_second(7.5));
  EXPECT_EQ(gives_up(GroupId(1), 1), at_second(8.5));
  patience.on_leader(GroupId(0));
  EXPECT_EQ(gives_up(GroupId(0), 2), at_second(9.5));
  EXPECT_EQ(gives_up(GroupId(1), 2), at_second(8.5));
}

}  // namespace
}  // namespace keelson::kv

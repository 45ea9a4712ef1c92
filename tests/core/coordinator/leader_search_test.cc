#include "core/coordinator/group_client.h"

#include <gtest/gtest.h>

namespace keelson::kv {
namespace {

constexpr GroupId kGroup(3);
const std::vector<NodeId> kNodes{NodeId(1), NodeId(2), NodeId(4)};

std::optional<NodeId> next(const LeaderSearch& search) {
  return search.node_to_ask(kGroup, kNodes);
}

LeaderHint hint(std::uint64_t node, std::uint64_t term) {
  return {NodeId(node), raft::Term(term)};
}

TEST(LeaderSearch, NodesAreAskedInTurnUntilOneNamesTheLeader) {
  LeaderSearch search;
  EXPECT_EQ(next(search), NodeId(1));
  search.on_failure(kGroup, kNodes, NodeId(1));
  EXPECT_EQ(next(search), NodeId(2));
  EXPECT_FALSE(search.hint(kGroup));
  search.on_failure(kGroup, kNodes, NodeId(2), hint(4, 5));
  EXPECT_EQ(next(search), NodeId(4));
  EXPECT_TRUE(search.take_news(kGroup));
  EXPECT_FALSE(search.take_news(kGroup));
  search.on_leader(kGroup, hint(4, 5));
  EXPECT_EQ(next(search), NodeId(4));
  EXPECT_TRUE(search.hint(kGroup));
}

TEST(LeaderSearch, AHintOfAnEarlierTermIsNotFollowed) {
  LeaderSearch search;
  search.on_leader(kGroup, hint(2, 7));
  search.on_failure(kGroup, kNodes, NodeId(2), hint(4, 6));
  EXPECT_FALSE(search.hint(kGroup));
}

TEST(LeaderSearch, ALateFailureAtAnotherNodeLeavesTheLeaderKnown) {
  LeaderSearch search;
  search.on_leader(kGroup, hint(4, 7));
  search.on_failure(kGroup, kNodes, NodeId(1), hint(2, 7));
  EXPECT_EQ(next(search), NodeId(4));
}

// n4 leads. Returns how many rounds it takes to ask it, if `at_once` requests fail in each.
int rounds_to_leader(const std::map<NodeId, LeaderHint>& hints, int at_once) {
  LeaderSearch search;
  int rounds = 0;
  for (NodeId asked = NodeId(1); asked != NodeId(4) && rounds < 100; ++rounds) {
    for (int i = 0; i < at_once; ++i) search.on_failure(kGroup, kNodes, asked, hints.at(asked));
    asked = next(search).value_or(NodeId());
  }
  return rounds;
}

TEST(LeaderSearch, NoStaleHintsKeepItFromTheLeader) {
  for (const std::uint64_t first : {6, 7, 8}) {
    for (const int at_once : {1, 2, 3, 6}) {
      EXPECT_LE(rounds_to_leader({{NodeId(1), hint(2, first)}, {NodeId(2), hint(1, 7)}}, at_once),
                5)
          << "term " << first << ", " << at_once << " at once";
    }
  }
}

TEST(LeaderSearch, WithoutNodesThereIsNobodyToAsk) {
  EXPECT_EQ(LeaderSearch().node_to_ask(kGroup, {}), std::nullopt);
}

}  // namespace
}  // namespace keelson::kv

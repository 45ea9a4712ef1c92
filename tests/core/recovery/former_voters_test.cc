// A node that has lost its vote without knowing it still stands. Its whole state must not hide that
// all voters are damaged.
#include <gtest/gtest.h>

#include "core/recovery/survey.h"

namespace keelson::recovery {
namespace {

// The voters n1 and n2 are damaged. n3 is whole, and its log says that it votes with them.
std::vector<NodeReport> two_damaged_voters_and_a_former_one(std::uint64_t last_index_of_n3) {
  std::vector<NodeReport> reports;
  for (const std::uint64_t id : {1, 2, 3}) {
    const bool is_former = id == 3;
    Replica replica{.group = GroupId(0),
                    .term = raft::Term(1),
                    .last_term = raft::Term(1),
                    .last_index = raft::LogIndex(is_former ? last_index_of_n3 : 9),
                    .has_data = true,
                    .may_stand = true};
    replica.is_damaged = !is_former;
    for (std::uint64_t member = 1; member <= (is_former ? 3 : 2); ++member)
      replica.configuration.members[NodeId(member)] = {.incarnation = Incarnation(member)};
    reports.push_back({.id = NodeId(id), .incarnation = Incarnation(id), .replicas = {replica}});
  }
  return reports;
}

bool is_default_group_lost(const std::vector<NodeReport>& reports) {
  Survey survey;
  for (const NodeReport& report : reports) survey.add(report);
  return survey.is_lost(GroupId(0));
}

TEST(FormerVotersTest, ARemovedNodeThatNoVoterWouldElectSavesNoGroup) {
  std::vector reports = two_damaged_voters_and_a_former_one(8);
  EXPECT_TRUE(is_default_group_lost(reports));
  reports[1].replicas[0].is_damaged = false;
  EXPECT_FALSE(is_default_group_lost(reports));
}

// The voters would elect it, but their leader stays, and hands over only to a voter.
TEST(FormerVotersTest, ADemotedNodeSavesNoGroupWhileADamagedVoterLeads) {
  std::vector reports = two_damaged_voters_and_a_former_one(9);
  for (NodeReport& report : reports)
    report.replicas[0].configuration.members[NodeId(3)] = {.incarnation = Incarnation(3),
                                                           .is_voter = false};
  EXPECT_FALSE(is_default_group_lost(reports));
  reports[0].replicas[0].is_leader = true;
  EXPECT_TRUE(is_default_group_lost(reports));
}

}  // namespace
}  // namespace keelson::recovery

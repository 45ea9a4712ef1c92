#include "scenarios/node/oracles/member_checks.h"

#include <gtest/gtest.h>

#include <string_view>

namespace keelson::scenarios {
namespace {

// Each letter describes one node, from n1 on: a voter, a learner, a learner that regains its vote,
// or no member. A capital letter means that the node has a new disk.
raft::Configuration members_of(std::string_view letters) {
  raft::Configuration members;
  for (std::size_t i = 0; i < letters.size(); ++i) {
    const char role = static_cast<char>(std::tolower(letters[i]));
    if (role == '-') continue;
    members.members[NodeId(i + 1)] = {.incarnation = Incarnation(role == letters[i] ? 1 : 2),
                                      .is_voter = role == 'v',
                                      .regains_vote = role == 'r'};
  }
  return members;
}

TEST(MemberChecksTest, OnlyAnOrderTakesASeat) {
  const struct {
    const char* before;
    const char* after;
    bool is_right_unordered;
    bool is_right_ordered;
  } rows[] = {{"vvv", "vvR", true, true},   {"vvR", "vvV", true, true},
              {"vvv", "vvvl", true, true},  {"vvvl", "vvv-", true, true},
              {"vvv", "vvl", false, true},  {"vvv", "vv-", false, true},
              {"vvR", "vv-", false, true},  {"vvv", "vvL", false, false},
              {"vvR", "vvL", false, false}, {"vvRl", "vvLv", false, false}};
  for (const auto& row : rows) {
    const raft::Configuration before = members_of(row.before);
    const raft::Configuration after = members_of(row.after);
    EXPECT_EQ(find_lost_seat(before, after, {}).empty(), row.is_right_unordered) << row.after;
    EXPECT_EQ(find_lost_seat(before, after, {NodeId(3)}).empty(), row.is_right_ordered)
        << row.after;
    EXPECT_EQ(find_lost_seat(before, after, {NodeId(2)}).empty(), row.is_right_unordered)
        << row.after;
  }
}

TEST(MemberChecksTest, NoChangeMayBeginToNeedAnAbsentNode) {
  const struct {
    const char* before;
    const char* after;
    bool is_right;
  } rows[] = {{"vvv", "-vv", true},   {"vvv", "vv-", false},  {"vvv", "vvl", false},
              {"vvvl", "vvvv", true}, {"lvvv", "vvvv", true}, {"lv", "vv", false},
              {"vvvv", "vvv-", true}, {"vv", "vvl", true},    {"vvv", "vvR", true},
              {"lvv", "vvv", true},   {"vvvl", "vv-v", true}, {"lvv", "vv-", false}};
  for (const auto& row : rows) {
    const std::string wrong =
        find_needed_absentee(members_of(row.before), members_of(row.after), {NodeId(1)});
    EXPECT_EQ(wrong.empty(), row.is_right) << row.before << " to " << row.after;
    EXPECT_TRUE(wrong.empty() || wrong.ends_with("needs n1")) << wrong;
  }
}

TEST(MemberChecksTest, EachOrderChangesOnlyItsNodes) {
  const std::pair<raft::ConfigurationChange, const char*> rows[] = {
      {raft::AddLearner{NodeId(5), "", {}}, "vvrll"},
      {raft::AddLearner{NodeId(1), "n1:7000", {}}, "vvrl"},
      {raft::Promote{NodeId(3)}, "vvvl"},
      {raft::Demote{NodeId(1)}, "lvrl"},
      {raft::Remove{NodeId(2)}, "v-rl"},
      {raft::Replace{NodeId(1), NodeId(4)}, "-vrv"}};
  for (const auto& [order, after] : rows) {
    const raft::Configuration changed = members_after(members_of("vvrl"), order);
    EXPECT_TRUE(have_same_roles(changed, members_of(after))) << after;
    EXPECT_FALSE(have_same_roles(changed, members_of("vvll"))) << after;
  }
}

}  // namespace
}  // namespace keelson::scenarios

#include "core/recovery/map_repair.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <vector>

namespace keelson::recovery {
namespace {

constexpr std::size_t kStepsOfAMove = 8;

// The map, the groups, and the one group that has rows from "k" to "m", after some step.
struct Moment {
  kv::ShardMap map;
  std::map<GroupId, GroupEvidence> groups;
  GroupId holder;
};

// Returns every moment of these moves of the shard at "k", which starts in g1.
std::vector<Moment> history(const std::vector<std::uint64_t>& targets) {
  const GroupId g1(1);
  Moment now{kv::ShardMap::of(3, {{"", GroupId(0)}, {"k", g1}, {"m", g1}}, {}), {}, g1};
  for (std::uint64_t id = 0; id < 4; ++id) now.groups[GroupId(id)] = {};
  std::vector<Moment> moments{now};
  const auto step = [&](bool is_done) {
    EXPECT_TRUE(is_done);
    moments.push_back(now);
  };
  for (const std::uint64_t id : targets) {
    step(now.map.apply(kv::MoveShard{"k", GroupId(id)}).has_value());
    const kv::ShardMove move = now.map.move().value_or(kv::ShardMove());
    kv::Ownership& source = now.groups[move.source].ownership;
    kv::Ownership& target = now.groups[move.target].ownership;
    step(target.begin_to_receive(move.number, move.range));
    step(source.fence(move.number, move.range));
    now.holder = move.target;
    step(target.own(move.number));
    step(now.map.apply(kv::SwitchShard{move.number}).has_value());
    step(source.begin_to_drop(move.number));
    step(source.end_dropping(move.number));
    step(now.map.apply(kv::EndMove{move.number}).has_value());
  }
  return moments;
}

TEST(MapRepairTest, TheMapIsSwitchedOnceTheSourceDropsItsRows) {
  const std::vector<Moment> moments = history({2});
  const auto has_no_rows = [](GroupId, const kv::KeyRange&) -> Result<bool> { return false; };
  for (const std::size_t known : {0, 1}) {
    for (const std::size_t step : {2, 3, 6}) {
      const kv::ShardMap map = *repair_map(moments[known].map, moments[step].groups, has_no_rows);
      EXPECT_EQ(map.group_of("k"), GroupId(step == 6 ? 2 : 1)) << known << " " << step;
    }
  }
}

TEST(MapRepairTest, TheLastShardMovesToo) {
  const auto known =
      kv::ShardMap::of(3, {{"", GroupId(0)}, {"k", GroupId(1)}, {"m", GroupId(3)}}, {});
  std::map<GroupId, GroupEvidence> groups;
  ASSERT_TRUE(groups[GroupId(2)].ownership.begin_to_receive(9, {"k", ""}));
  const kv::ShardMap map = *repair_map(known, groups, {});
  EXPECT_EQ(map.group_of("a"), GroupId(0));
  EXPECT_EQ(map.group_of("z"), GroupId(1));
}

TEST(MapRepairTest, AnyEarlierMapLeadsToTheGroupThatHasTheRows) {
  const std::vector<Moment> moments = history({2, 3, 1, 0});
  std::map<std::uint64_t, kv::ShardMove> moves;
  for (const Moment& moment : moments) {
    if (const auto& move = moment.map.move()) moves[move->number] = *move;
  }
  for (std::size_t end = 0; end < moments.size(); ++end) {
    const Moment& truth = moments[end];
    const auto has_rows = [&](GroupId group, const kv::KeyRange&) -> Result<bool> {
      return group == truth.holder;
    };
    for (std::size_t known = 0; known <= end; ++known) {
      SCOPED_TRACE(testing::Message() << "the map of step " << known << " at step " << end);
      const kv::ShardMap map = *repair_map(moments[known].map, truth.groups, has_rows);
      const std::optional<kv::ShardMove>& move = map.move();
      EXPECT_EQ(map.group_of("j"), GroupId(0));
      EXPECT_EQ(map.group_of("m"), GroupId(1));
      // From the first copy to the last drop, only the same move can finish the groups' work.
      const std::size_t step = end % kStepsOfAMove;
      if (step >= 2 && step <= 6) {
        ASSERT_TRUE(move);
      }
      if (!move) {
        EXPECT_EQ(map.group_of("k"), truth.holder);
        continue;
      }
      const kv::ShardMove meant = moves.at(move->number);
      EXPECT_EQ(std::pair(move->source, move->target), std::pair(meant.source, meant.target));
      EXPECT_EQ(map.group_of("k"), move->is_switched ? move->target : move->source);
    }
  }
}

HasRows rows_at_k_in(const std::set<std::uint64_t>& ids) {
  return [ids](GroupId id, const kv::KeyRange& range) -> Result<bool> {
    return ids.contains(id.value) && range.contains("kk");
  };
}

TEST(MapRepairTest, ASwitchedMoveStaysSwitched) {
  const Moment switched = history({2})[5];
  EXPECT_EQ(repair_map(switched.map, switched.groups, {})->group_of("k"), GroupId(2));
}

TEST(MapRepairTest, TheRowsTellWhichOfTwoLostGroupsGotAShard) {
  const std::vector<Moment> moments = history({2});
  auto groups = moments.back().groups;
  groups[GroupId(2)].is_lost = groups[GroupId(3)].is_lost = true;
  ASSERT_TRUE(groups[GroupId(3)].ownership.begin_to_receive(9, {"m", ""}));
  EXPECT_EQ(repair_map(moments[0].map, groups, rows_at_k_in({2}))->group_of("kk"), GroupId(2));
}

// g1 has lost its record of the move to g2, and the shard is on its way to g3.
TEST(MapRepairTest, AMoveGoesOnFromTheHealthyRowsAndNotFromALostGroupsOldOnes) {
  const std::vector<Moment> moments = history({2, 3});
  auto groups = moments[kStepsOfAMove + 2].groups;
  groups[GroupId(1)] = {.is_lost = true};
  EXPECT_EQ(repair_map(moments[0].map, groups, rows_at_k_in({1, 2}))->group_of("kk"), GroupId(2));
}

// Only a lost group is made to agree with the map. A healthy one could not fence the range again.
TEST(MapRepairTest, AMoveNeverGoesOnFromAHealthyGroupThatHasGivenTheRangeAway) {
  const std::vector<Moment> moments = history({0, 2, 3, 1, 0, 1});
  auto groups = moments[5 * kStepsOfAMove + 2].groups;
  groups[GroupId(0)] = {moments[2 * kStepsOfAMove].groups.at(GroupId(0)).ownership, true};
  const kv::ShardMap& known = moments[4 * kStepsOfAMove].map;
  EXPECT_EQ(repair_map(known, groups, rows_at_k_in({}))->group_of("k"), GroupId(0));
}

TEST(MapRepairTest, AShardThatLeftALostGroupInPartsIsCutWhereTheRowsAre) {
  std::map<GroupId, GroupEvidence> groups{{GroupId(0), {.is_lost = true}}};
  for (const std::uint64_t id : {1, 2}) {
    kv::Ownership& ownership = groups[GroupId(id)].ownership;
    ASSERT_TRUE(ownership.begin_to_receive(id, {"b", "c"}) && ownership.own(id));
  }
  const std::map<Bytes, GroupId> rows{{"a", GroupId(0)}, {"b", GroupId(1)}, {"bb", GroupId(1)},
                                      {"c", GroupId(2)}, {"d", GroupId(1)}, {"e", GroupId(0)}};
  const auto map = repair_map({}, groups, [&](GroupId id, const kv::KeyRange& range) {
    return Result<bool>(std::ranges::any_of(
        rows, [&](const auto& row) { return row.second == id && range.contains(row.first); }));
  });
  for (const auto& [key, id] : rows) EXPECT_EQ(map->group_of(key), id) << key;
}

TEST(MapRepairTest, AResetGroupServesExactlyItsShardsWhateverItMissed) {
  const std::vector<Moment> moments = history({2, 3, 1});
  for (std::size_t end = 0; end < moments.size(); end += kStepsOfAMove) {
    const kv::ShardMap& map = moments[end].map;
    for (std::size_t kept = 0; kept <= end; ++kept) {
      for (auto [id, group] : moments[kept].groups) {
        group.ownership.reset(map, id);
        for (const char* const key : {"a", "k", "m"}) {
          EXPECT_EQ(group.ownership.serves(key), map.group_of(key) == id) << kept << " " << end;
        }
        EXPECT_TRUE(group.ownership.begin_to_receive(map.version() + 1, {"x", "y"}));
      }
    }
  }
}

TEST(MapRepairTest, AShardIsPartialOnlyInTheGroupThatGetsIt) {
  // The shard goes from g1 to g2, and comes back. A group's record is of the step `kept`.
  const std::vector<Moment> moments = history({2, 1});
  struct Row {
    std::uint64_t group;
    std::size_t kept;
    std::size_t step_of_map;
    bool is_partial;
  };
  for (const Row& row : {Row{2, 2, 2, false},   // It arrives, and the move can go on.
                         Row{2, 2, 8, true},    // The move has ended without this replica.
                         Row{2, 4, 8, false},   // All rows have arrived.
                         Row{2, 2, 16, false},  // The shard has left again.
                         Row{1, 3, 16, false},  // It is fenced, and whole.
                         Row{1, 6, 8, false},   // The reset drops the rest.
                         Row{1, 6, 16, true}}) {
    const GroupId group(row.group);
    EXPECT_EQ(gets_partial_shard(moments[row.step_of_map].map, group,
                                 moments[row.kept].groups.at(group).ownership),
              row.is_partial)
        << row.group << " " << row.kept << " " << row.step_of_map;
  }
}

}  // namespace
}  // namespace keelson::recovery

// Random splits and moves of shards, and then repair_map() from an old map and old lost groups.
#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <set>

#include "core/recovery/map_repair.h"

namespace keelson::recovery {
namespace {

constexpr std::uint64_t kGroupCount = 4;
const Bytes kRowKeys[] = {"a", "b", Bytes("b\0", 2), "c\xff", "d"};

struct Cluster {
  kv::ShardMap map;
  std::map<GroupId, kv::Ownership> groups = {};
  std::map<GroupId, std::set<Bytes>> rows = {};
};

class Disaster {
 public:
  Disaster(unsigned seed, unsigned lost_percent) : dice_(seed) {
    Cluster& first = past_.emplace_back(
        Cluster{kv::ShardMap::of(1, {{"", GroupId(seed % 2)}, {"c", GroupId(2)}}, {})});
    for (const Bytes& key : kRowKeys) {
      if (dice_() % 4 != 0) first.rows[first.map.group_of(key)].insert(key);
    }
    const std::size_t steps = 1 + dice_() % 40;
    while (past_.size() < steps) move_a_shard();
    past_.resize(steps);
    known_ = past_[dice_() % steps].map;
    for (GroupId id; id.value < kGroupCount; id = id.next()) {
      const bool is_behind = dice_() % 100 < lost_percent;
      Cluster& seen = past_[is_behind ? dice_() % steps : steps - 1];
      evidence_[id] = {seen.groups[id], is_behind || id.value == 0};
      rows_[id] = seen.rows[id];
    }
    repaired_ = *repair_map(known_, evidence_, [this](GroupId id, const kv::KeyRange& range) {
      EXPECT_TRUE(range.contains(range.from));
      return Result<bool>(
          std::ranges::any_of(rows_[id], [&](const Bytes& key) { return range.contains(key); }));
    });
    are_all_current_ = lost_percent == 0;
  }

  // Returns what is wrong with the repaired map at this key, or an empty text.
  std::string flaw_at(const Bytes& key) {
    const GroupId owner = repaired_.group_of(key);
    const auto& move = repaired_.move();
    const bool moves = move && move->range.contains(key);
    if (moves && move->source == move->target) return "a shard moves to its own group";
    if (moves && repaired_.range_of(key) != move->range) return "the moving range is no shard";
    for (const auto& [id, group] : evidence_) {
      if (group.is_lost && !are_all_current_) continue;
      const bool serves = group.ownership.serves(key);
      const bool has_say = id == owner || (moves && id == move->target);
      if (serves && rows_[id].contains(key) && !has_say) return "a served row is cut off";
      if (std::string flaw = flaw_in_move(id, key); !flaw.empty()) return flaw;
      const bool is_fenced = moves && group.ownership.find(move->number, kFenced) != nullptr;
      if (id == owner && !serves && !is_fenced) return "the owner does not serve the key";
    }
    const bool has_never_moved = std::ranges::all_of(past_, [&](const Cluster& each) {
      return !each.map.move() || !each.map.move()->range.contains(key);
    });
    const bool is_outermost = key == kRowKeys[0] || key == std::end(kRowKeys)[-1];
    if (has_never_moved && is_outermost && owner != known_.group_of(key)) return "a key strays";
    return "";
  }

 private:
  static constexpr auto kFenced = kv::Ownership::State::fenced;

  // Only the same move can finish what a group has begun.
  std::string flaw_in_move(GroupId id, const Bytes& key) {
    using State = kv::Ownership::State;
    const auto& move = repaired_.move();
    for (const kv::Ownership::Part& part : evidence_[id].ownership.parts()) {
      if (part.state == State::gone || !part.range.contains(key)) continue;
      if (!move || move->number != part.move) return "a move is left half done";
      if (id != (part.state == State::arriving ? move->target : move->source)) return "wrong role";
      if (part.state == State::dropping && !move->is_switched) return "dropped rows are copied";
      if (part.state == State::arriving && move->is_switched) return "switched too early";
    }
    return "";
  }

  void move_a_shard() {
    Cluster now = past_.back();
    const auto step = [&](const auto& /*result*/) { past_.push_back(now); };
    const auto any_key = [this] { return kRowKeys[dice_() % std::size(kRowKeys)]; };
    if (dice_() % 2 == 0) step(now.map.apply(kv::SplitShard{any_key()}));
    const Bytes from = now.map.range_of(any_key()).from;
    step(now.map.apply(kv::MoveShard{from, GroupId(dice_() % kGroupCount)}));
    if (!now.map.move()) return;
    const kv::ShardMove move = now.map.move().value_or(kv::ShardMove());
    const auto is_moving = [&](const Bytes& key) { return move.range.contains(key); };
    // With a member of an earlier release, the fence comes before the first row.
    if (dice_() % 4 == 0) step(now.groups[move.source].fence(move.number, move.range));
    for (const Bytes& key : now.rows[move.source]) {
      if (is_moving(key)) now.rows[move.target].insert(key);
    }
    step(now.groups[move.target].begin_to_receive(move.number, move.range));
    step(now.groups[move.source].fence(move.number, move.range));
    step(now.groups[move.target].own(move.number));
    step(now.map.apply(kv::SwitchShard{move.number}));
    step(now.groups[move.source].begin_to_drop(move.number));
    std::erase_if(now.rows[move.source], is_moving);
    step(now.groups[move.source].end_dropping(move.number));
    step(now.map.apply(kv::EndMove{move.number}));
  }

  std::mt19937 dice_;
  std::vector<Cluster> past_;
  kv::ShardMap known_, repaired_;
  std::map<GroupId, GroupEvidence> evidence_;
  std::map<GroupId, std::set<Bytes>> rows_;
  bool are_all_current_ = false;
};

TEST(MapRepairPropertiesTest, ServedRowsStayReachableAndEveryMoveCanEnd) {
  for (const unsigned lost_percent : {0, 30, 60}) {
    for (unsigned seed = 1; seed <= 2000; ++seed) {
      Disaster disaster(seed, lost_percent);
      for (const Bytes& key : kRowKeys) {
        ASSERT_EQ(disaster.flaw_at(key), "") << lost_percent << "%, seed " << seed << ", " << key;
      }
    }
  }
}

}  // namespace
}  // namespace keelson::recovery

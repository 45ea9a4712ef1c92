// The rule: whatever the records suggest, a row that a healthy group serves stays with that group.
// Tested by tests/core/recovery/map_repair_test.cc.
#include "core/recovery/map_repair.h"

#include <algorithm>
#include <optional>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

#include "core/kv/rows.h"

namespace keelson::recovery {

namespace {

using State = kv::Ownership::State;

// One group's record of a move.
struct Trace {
  GroupId group;
  kv::Ownership::Part part;
};

// Returns the greatest key for which `holds` is true. REQUIRES: it is true for all smaller keys.
Result<Bytes> greatest_key(const std::function<Result<bool>(const Bytes&)>& holds) {
  // Rows may vanish during the search, and then there is no greatest key.
  constexpr std::size_t kBytesMax = 4096;
  Bytes key;
  while (key.size() < kBytesMax) {
    TRY(const bool goes_on, holds(key + '\0'));
    if (!goes_on) break;
    int byte = 0;
    for (int bit = 128; bit > 0; bit /= 2) {
      TRY(const bool is_set, holds(key + static_cast<char>(byte | bit)));
      if (is_set) byte |= bit;
    }
    key += static_cast<char>(byte);
  }
  return key;
}

class MapRepair {
 public:
  MapRepair(const kv::ShardMap& known, const std::map<GroupId, GroupEvidence>& groups,
            const HasRows& has_rows)
      : known_(known), groups_(groups), has_rows_(has_rows), version_(known.version()) {
    for (const kv::Shard& shard : known.shards()) owners_[shard.from] = shard.group;
    for (const auto& [id, group] : groups) {
      version_ = std::max(version_, group.ownership.newest_move());
      for (const kv::Ownership::Part& part : group.ownership.parts()) {
        if (part.move > known.version()) traces_.push_back({id, part});
      }
    }
    // Within a move the target comes last, because its record names the new owner.
    std::ranges::stable_sort(traces_, {}, [](const Trace& trace) {
      return std::pair(trace.part.move, trace.part.state == State::arriving);
    });
  }

  Result<kv::ShardMap> run() {
    std::optional<kv::ShardMove> move = known_.move();
    if (version_ > known_.version()) {
      // One shard moves at a time, so a move has ended if a later one has begun.
      if (move) assign(move->range, move->target);
      for (const kv::KeyRange& piece : pieces()) TRY(follow_ended_moves(piece));
      TRY(move, newest_move());
    }
    if (move) {
      const bool has_ended = source_has(*move, State::gone);
      move->is_switched = move->is_switched || has_ended || source_has(*move, State::dropping);
      assign(move->range, move->is_switched ? move->target : move->source);
      if (has_ended) move.reset();
    }
    std::vector<kv::Shard> shards;
    for (const auto& [from, group] : owners_) shards.push_back({from, group});
    return kv::ShardMap::of(version_, std::move(shards), move);
  }

 private:
  // The parts of a shard may have gone different ways, so the keys are cut at every known border.
  std::vector<kv::KeyRange> pieces() const {
    std::set<Bytes> borders;
    for (const auto& [from, group] : owners_) borders.insert(from);
    for (const auto& [id, group] : groups_) {
      for (const auto& part : group.ownership.parts()) {
        borders.insert(part.range.from);
        borders.insert(part.range.to);
      }
    }
    std::vector<kv::KeyRange> ranges;
    for (const Bytes& border : borders) {
      if (!ranges.empty()) ranges.back().to = border;
      ranges.push_back({border, {}});
    }
    return ranges;
  }

  Result<void> follow_ended_moves(const kv::KeyRange& piece) {
    const Trace* last = nullptr;
    for (const Trace& trace : traces_) {
      if (trace.part.move < version_ && trace.part.range.contains(piece.from)) last = &trace;
    }
    if (last != nullptr) {
      TRY(const GroupId target, find_target(*last, piece));
      assign(piece, target);
    } else if (!evidence_of(owner_of(piece.from)).is_lost) {
      return {};
    }
    return keep_healthy_rows(piece);
  }

  Result<std::optional<kv::ShardMove>> newest_move() const {
    const auto first = std::ranges::find_if(
        traces_, [this](const Trace& trace) { return trace.part.move == version_; });
    if (first == traces_.end()) return std::optional<kv::ShardMove>();
    const kv::KeyRange& range = first->part.range;
    TRY(const GroupId source, find_source(*first));
    TRY(const GroupId target, find_target(traces_.back(), range));
    return std::optional(kv::ShardMove{version_, range, source, target});
  }

  // A group keeps no record of a range that it owns. The best sign is that it has rows there.
  Result<GroupId> find_target(const Trace& trace, const kv::KeyRange& range) const {
    if (trace.part.state == State::arriving) return trace.group;
    std::tuple best(false, false, false, false, trace.group);
    for (const auto& [id, group] : groups_) {
      if (id == trace.group) continue;
      const std::uint64_t newest = group.ownership.newest_move();
      TRY(const bool has_rows, serves_rows(id, range));
      const bool may_own = newest >= trace.part.move && serves(id, range);
      best = std::max(best, std::tuple(may_own && has_rows, may_own, group.is_lost, true, id));
    }
    return std::get<GroupId>(best);
  }

  // The target's record does not name the source, and has replaced the records of earlier moves.
  Result<GroupId> find_source(const Trace& trace) const {
    if (trace.part.state != State::arriving) return trace.group;
    const kv::KeyRange& range = trace.part.range;
    const GroupId presumed = owner_of(range.from);
    std::tuple best(false, false, false, false, presumed);
    for (const auto& [id, group] : groups_) {
      if (id == trace.group || !(group.is_lost || serves(id, range))) continue;
      TRY(const bool has_rows, serves_rows(id, range));
      best = std::max(best,
                      std::tuple(has_rows && !group.is_lost, has_rows, id == presumed, true, id));
    }
    return std::get<GroupId>(best);
  }

  // A move from a lost group may have left no record, not even of its range. Each healthy group
  // then gets the keys from its first row to its last, and the others stay where they are.
  Result<void> keep_healthy_rows(kv::KeyRange rest) {
    const GroupId presumed = owner_of(rest.from);
    while (true) {
      std::map<Bytes, GroupId> firsts;
      TRY(const std::vector<GroupId> holders, healthy_holders(rest));
      if (holders.empty() || holders == std::vector{presumed}) return {};
      for (const GroupId id : holders) {
        TRY(const Bytes first, first_row(id, rest));
        firsts[first] = id;
      }
      const auto& [first, holder] = *firsts.begin();
      const Bytes& limit = firsts.size() > 1 ? std::next(firsts.begin())->first : rest.to;
      TRY(const Bytes last, last_row(holder, {first, limit}));
      if (last < first) return Error{ErrorCode::unavailable, "rows changed during the search"};
      rest.from = last + '\0';
      assign({first, rest.from}, holder);
    }
  }

  Result<std::vector<GroupId>> healthy_holders(const kv::KeyRange& range) const {
    std::vector<GroupId> holders;
    for (const auto& [id, group] : groups_) {
      if (group.is_lost) continue;
      TRY(const bool has_rows, serves_rows(id, range));
      if (has_rows) holders.push_back(id);
    }
    return holders;
  }

  Result<Bytes> first_row(GroupId id, const kv::KeyRange& range) const {
    return greatest_key([&](const Bytes& key) -> Result<bool> {
      if (key > range.from && !range.contains(key)) return false;
      TRY(const bool has_earlier, serves_rows(id, {range.from, key}));
      return !has_earlier;
    });
  }

  Result<Bytes> last_row(GroupId id, const kv::KeyRange& range) const {
    return greatest_key([&](const Bytes& key) {
      return serves_rows(id, {std::max(key, range.from), range.to});
    });
  }

  bool serves(GroupId id, const kv::KeyRange& range) const {
    return evidence_of(id).ownership.serves(kv::KeyRange{kv::first_user_key(range.from), range.to});
  }

  Result<bool> serves_rows(GroupId id, const kv::KeyRange& range) const {
    const kv::KeyRange of_users{kv::first_user_key(range.from), range.to};
    if (!of_users.contains(of_users.from) || !serves(id, range)) return false;
    return has_rows_(id, of_users);
  }

  bool source_has(const kv::ShardMove& move, State state) const {
    return evidence_of(move.source).ownership.find(move.number, state) != nullptr;
  }

  const GroupEvidence& evidence_of(GroupId id) const {
    const auto found = groups_.find(id);
    return found == groups_.end() ? no_evidence_ : found->second;
  }

  GroupId owner_of(const Bytes& key) const { return std::prev(owners_.upper_bound(key))->second; }

  // Makes the range one shard of this group.
  void assign(const kv::KeyRange& range, GroupId group) {
    owners_.emplace(range.to, owner_of(range.to));
    std::erase_if(owners_, [&](const auto& shard) { return range.contains(shard.first); });
    owners_[range.from] = group;
  }

  const kv::ShardMap& known_;
  const std::map<GroupId, GroupEvidence>& groups_;
  const HasRows& has_rows_;
  const GroupEvidence no_evidence_;
  std::uint64_t version_;
  std::vector<Trace> traces_;        // The records that `known_` lacks, oldest first.
  std::map<Bytes, GroupId> owners_;  // Each shard is listed under its first key.
};

}  // namespace

Result<kv::ShardMap> repair_map(const kv::ShardMap& known,
                                const std::map<GroupId, GroupEvidence>& groups,
                                const HasRows& has_rows) {
  return MapRepair(known, groups, has_rows).run();
}

bool gets_partial_shard(const kv::ShardMap& map, GroupId group, const kv::Ownership& ownership) {
  return std::ranges::any_of(ownership.parts(), [&](const kv::Ownership::Part& part) {
    if (part.state != State::arriving && part.state != State::dropping) return false;
    return std::ranges::any_of(map.parts_of(part.range),
                               [&](const auto& shard) { return shard.first == group; });
  });
}

}  // namespace keelson::recovery

// Tested by tests/core/recovery/map_repair_test.cc.
#include "core/recovery/map_repair.h"

#include <algorithm>
#include <optional>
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

class MapRepair {
 public:
  MapRepair(const kv::ShardMap& known, const std::map<GroupId, GroupEvidence>& groups,
            const HasRows& has_rows)
      : known_(known), groups_(groups), has_rows_(has_rows), move_(known.move()) {
    for (const kv::Shard& shard : known.shards()) owners_[shard.from] = shard.group;
  }

  Result<kv::ShardMap> run() {
    std::uint64_t version = known_.version();
    for (const auto& [id, group] : groups_) {
      version = std::max(version, group.ownership.newest_move());
    }
    for (const Trace& trace : unknown_traces()) TRY(follow(trace));
    // One shard moves at a time, so a move has ended if a later one has begun.
    if (move_ && move_->number < version && version > known_.version()) {
      assign(move_->range, move_->target);
      move_.reset();
    }
    std::vector<kv::Shard> shards;
    for (const auto& [from, group] : owners_) shards.push_back({from, group});
    return kv::ShardMap::of(version, std::move(shards), move_);
  }

 private:
  // Sorts them by move. Within a move the source comes last, because it knows more.
  std::vector<Trace> unknown_traces() const {
    std::vector<Trace> traces;
    for (const auto& [id, group] : groups_) {
      for (const kv::Ownership::Part& part : group.ownership.parts()) {
        const bool is_current = known_.move() && known_.move()->number == part.move;
        if (part.move > known_.version() || is_current) traces.push_back({id, part});
      }
    }
    std::stable_sort(traces.begin(), traces.end(), [](const Trace& a, const Trace& b) {
      return std::pair(a.part.move, a.part.state != State::arriving) <
             std::pair(b.part.move, b.part.state != State::arriving);
    });
    return traces;
  }

  Result<void> follow(const Trace& trace) {
    const kv::Ownership::Part& part = trace.part;
    if (move_ && move_->number < part.move) {
      assign(move_->range, move_->target);
      move_.reset();
    }
    if (!move_) {
      const bool is_target = part.state == State::arriving;
      const GroupId source = is_target ? owner_of(part.range.from) : trace.group;
      if (is_target && source == trace.group) return {};
      TRY(const GroupId target, is_target ? Result<GroupId>(trace.group) : find_target(trace));
      move_ = kv::ShardMove{part.move, part.range, source, target};
      assign(part.range, source);
    }
    // The target's record does not name the source, so that was only a guess.
    if (part.state != State::arriving) move_->source = trace.group;
    if (part.state == State::fenced && !move_->is_switched) assign(part.range, trace.group);
    if (part.state == State::dropping || part.state == State::gone) {
      move_->is_switched = true;
      assign(part.range, move_->target);
    }
    if (part.state == State::gone) move_.reset();
    return {};
  }

  // A group keeps no record of a range that it owns. The best sign is that it has rows there.
  Result<GroupId> find_target(const Trace& trace) const {
    const kv::KeyRange range{kv::first_user_key(trace.part.range.from), trace.part.range.to};
    std::optional<std::tuple<bool, bool, bool, bool, GroupId>> best;
    for (const auto& [id, group] : groups_) {
      if (id == trace.group) continue;
      if (group.ownership.find(trace.part.move, State::arriving) != nullptr) return id;
      const std::uint64_t newest = group.ownership.newest_move();
      const bool may_own = newest >= trace.part.move && group.ownership.serves(range);
      TRY(const bool has_rows, may_own ? has_rows_(id, range) : Result<bool>(false));
      const std::tuple rank(has_rows, may_own && newest == trace.part.move, may_own, group.is_lost,
                            id);
      if (!best || rank > *best) best = rank;
    }
    return best ? std::get<GroupId>(*best) : trace.group;
  }

  GroupId owner_of(const Bytes& key) const { return std::prev(owners_.upper_bound(key))->second; }

  // Makes the range one shard of this group.
  void assign(const kv::KeyRange& range, GroupId group) {
    if (!range.to.empty()) owners_.emplace(range.to, owner_of(range.to));
    owners_.erase(owners_.lower_bound(range.from),
                  range.to.empty() ? owners_.end() : owners_.find(range.to));
    owners_[range.from] = group;
  }

  const kv::ShardMap& known_;
  const std::map<GroupId, GroupEvidence>& groups_;
  const HasRows& has_rows_;
  std::map<Bytes, GroupId> owners_;  // Each shard is listed under its first key.
  std::optional<kv::ShardMove> move_;
};

}  // namespace

Result<kv::ShardMap> repair_map(const kv::ShardMap& known,
                                const std::map<GroupId, GroupEvidence>& groups,
                                const HasRows& has_rows) {
  return MapRepair(known, groups, has_rows).run();
}

}  // namespace keelson::recovery

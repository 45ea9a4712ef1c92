// Tested by tests/core/recovery/images_test.cc, tests/core/node/rollback_test.cc and the storm's
// part cluster_images.
#include "core/recovery/images.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/kv/rows.h"
#include "core/recovery/messages.h"
#include "core/runtime/knob.h"

namespace keelson::recovery {

namespace {

kv::Timestamp last_stamp_of(const NodeReport& report) {
  kv::Timestamp last;
  for (const Replica& replica : report.replicas) last = std::max(last, replica.last_command.stamp);
  return last;
}

bool has_lost_its_place(const Survey& survey, const Replica& replica) {
  const raft::Member* const member = replica.configuration.find(replica.node);
  return member != nullptr && member->incarnation != survey.reports().at(replica.node).incarnation;
}

const Replica* current_replica(const Survey& survey, GroupId group) {
  const Replica* const leader = survey.leader(group);
  return leader != nullptr ? leader : survey.best_replica(group);
}

// Returns false if the owner has not got the shard, or is older than the move that brought it.
bool has_received(const Survey& sealed, GroupId owner, const kv::KeyRange& shard) {
  using State = kv::Ownership::State;
  const Replica* const own = current_replica(sealed, owner);
  if (own == nullptr) return false;
  for (const GroupId group : sealed.groups()) {
    const Replica* const replica = current_replica(sealed, group);
    if (replica == nullptr) continue;
    for (const kv::Ownership::Part& part : replica->ownership.parts()) {
      if (part.state == State::fenced || !part.range.intersects(shard)) continue;
      if (group == owner) return false;
      if (part.state != State::arriving && part.move > own->ownership.newest_move()) return false;
    }
  }
  return true;
}

// Returns true if the replica still serves a row that the map gives to another group.
Result<bool> has_missed_a_move(const Replica& replica, const kv::ShardMap& map,
                               const AskNode& ask) {
  std::vector<kv::KeyRange> foreign;
  for (const auto& [owner, range] : map.parts_of({})) {
    if (owner == replica.group) continue;
    if (foreign.empty() || foreign.back().to != range.from) foreign.push_back(range);
    foreign.back().to = range.to;
  }
  for (const kv::KeyRange& range : foreign) {
    const kv::KeyRange of_users{kv::first_user_key(range.from), range.to};
    if (!of_users.contains(of_users.from)) continue;
    TRY(const Reply reply, ask(replica.node, {RowsRequest{replica.group, of_users, 1}}));
    TRY(check_has_state(replica, reply));
    if (reply.rows.empty()) continue;
    const Bytes& key = reply.rows.front().key;
    // The target of a move owns the rows before the map says so.
    const auto& move = map.move();
    if (move && move->target == replica.group && move->range.contains(key)) continue;
    if (replica.ownership.serves(key)) return true;
  }
  return false;
}

}  // namespace

// An idle cluster only raises its ceilings, and those commands have no stamp. Its log may have very
// many of them, so the state answers for all but the last.
LastCommand last_command_of(const raft::Raft& core, const kv::GroupMemory& memory) {
  static constexpr Knob<std::uint64_t> kCommittedEntriesMax{"recovery.images.entries_max", 1000, 1};
  for (raft::LogIndex index = core.last_log_index();
       index > core.log_start().index &&
       index.value + kCommittedEntriesMax() > core.commit_index().value;
       index = index.previous()) {
    if (!core.log().has_intact(index)) continue;
    const raft::Entry& entry = core.log_entry(index);
    if (entry.kind != raft::EntryKind::command) continue;
    const auto command = kv::decode_command(entry.data);
    if (!command || command->stamp.at == kv::Timestamp()) continue;
    return {{index, entry.term}, command->stamp.at};
  }
  return {{}, memory.clock.last};
}

// Two timelines may have entries of the same index and term, so only their stamps tell them apart.
Result<bool> continues(const Survey& survey, const Replica& best, const Replica& other,
                       const AskNode& ask) {
  const LastCommand& last = other.last_command;
  if (last.stamp == best.last_command.stamp) return true;
  if (last.at.index > best.log_start.index) {
    TRY(const Reply reply, ask(best.node, {EntryRequest{best.group, last.at, other.node}}));
    if (reply.answer.kind == raft::EntryAnswer::Kind::has_entry) {
      const auto command = kv::decode_command(reply.entry);
      return command && command->stamp.at == last.stamp;
    }
  }
  // The command has left the best log, or a later leader has replaced it. Both happen only if the
  // other image is the older one.
  const auto vouches_for_best = [&](const Replica* each) {
    // A recovery that was cut off may have copied the best image to a node that has lost its place.
    return each->last_command.stamp == best.last_command.stamp &&
           !has_lost_its_place(survey, *each);
  };
  if (std::ranges::none_of(survey.replicas_of(best.group), vouches_for_best) &&
      !has_lost_its_place(survey, other))
    return false;
  return last.stamp <= last_stamp_of(survey.reports().at(best.node));
}

Result<void> check_logs_agree(const Survey& survey, const std::set<GroupId>& lost,
                              const AskNode& ask) {
  for (const GroupId group : lost) {
    const Replica* const best = survey.best_replica(group);
    for (const Replica* const other : survey.replicas_of(group)) {
      if (other == best || !other->has_data) continue;
      TRY(const bool is_continued, continues(survey, *best, *other, ask));
      if (is_continued) continue;
      return Error{ErrorCode::corrupt,
                   fmt::format("{0} and {1} are of two timelines, and a recovery would discard "
                               "what only {1} has in {2}. First stop the machines whose data you "
                               "do not want",
                               to_string(best->node), to_string(other->node), to_string(group))};
    }
  }
  return {};
}

Result<void> check_shards_agree(const Survey& sealed, const kv::ShardMap& map, const AskNode& ask) {
  const auto has_moved = [](GroupId group) {
    return Error{ErrorCode::corrupt,
                 fmt::format("a shard of {} has moved between the images", to_string(group))};
  };
  for (const auto& [owner, range] : map.parts_of({})) {
    if (!has_received(sealed, owner, range)) return has_moved(owner);
  }
  for (const GroupId group : sealed.groups()) {
    const Replica* const best = sealed.best_replica(group);
    if (best == nullptr || !sealed.is_lost(group)) continue;
    TRY(const bool has_missed, has_missed_a_move(*best, map, ask));
    if (has_missed) return has_moved(group);
  }
  return {};
}

ResumePoint resume_point(const Survey& sealed, const std::set<GroupId>& lost, raft::Epoch epoch) {
  ResumePoint point{.epoch = epoch};
  for (const auto& [node, report] : sealed.reports()) {
    point.last_stamp = std::max(point.last_stamp, last_stamp_of(report));
  }
  for (const GroupId group : lost) {
    const Replica* const best = sealed.best_replica(group);
    if (best != nullptr) point.last_write = std::max(point.last_write, best->last_command.stamp);
  }
  return point;
}

std::set<raft::Epoch> begun_epochs(const raft::RaftNode& raft) {
  std::set<raft::Epoch> begun;
  for (const GroupId group : raft.groups())
    begun.insert(raft::epoch_of(raft.core(group).last_log_term()));
  return begun;
}

ResumePoint point_after(const ResumePoint& stored, bool has_begun_a_group, ResumePoint next) {
  std::set<EarlierPoint> earlier(stored.earlier.begin(), stored.earlier.end());
  earlier.insert(next.earlier.begin(), next.earlier.end());
  // A log that no recovery has touched ends in epoch 0, which has no point.
  if (has_begun_a_group && stored.epoch != raft::Epoch() && stored.epoch < next.epoch)
    earlier.insert({stored.epoch, stored.last_stamp});
  next.earlier.assign(earlier.begin(), earlier.end());
  // Only empty groups were left.
  if (next.last_write == kv::Timestamp()) next.last_write = stored.last_write;
  return next;
}

kv::Timestamp last_stamp_for(const ResumePoint& point, raft::Epoch its_epoch) {
  kv::Timestamp last = point.last_stamp;
  for (const EarlierPoint& each : point.earlier) {
    if (its_epoch < each.epoch) last = std::min(last, each.last_stamp);
  }
  return last;
}

}  // namespace keelson::recovery

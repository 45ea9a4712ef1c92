// Tested by the scenario lost_majority and tests/real/operations/test_recovery.py.
#include "admin/backup/partial_backup.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "admin/backup/backup_source.h"
#include "core/date/dates.h"

namespace keelson::admin {

namespace {

using Source = std::unique_ptr<api::BodySource>;

// A call without a session fails at once, also when this node or its peer has only just started.
// A peer therefore counts as silent only after this time.
constexpr Duration kReconnectTime = std::chrono::seconds(2);

// Returns a time at or after everything that these groups have acknowledged, and up to which none
// of them will stamp anything.
Result<kv::Timestamp> close_time(kv::GroupClient& client, const std::vector<GroupId>& groups,
                                 Deadline deadline) {
  kv::Timestamp at;
  for (const GroupId group : groups) {
    TRY(const kv::ReadReply reply, client.read(group, {.at = kv::Timestamp()}, deadline));
    at = std::max(at, reply.at);
  }
  for (const GroupId group : groups) TRY(client.read(group, {.at = at}, deadline));
  return at;
}

// A move that needs a lost group stands still. The map then says which side has the keys.
bool is_moving(const kv::ShardMap& map, const recovery::Survey& survey) {
  const auto& move = map.move();
  return move && !survey.is_lost(GroupId(0)) && !survey.is_lost(move->source) &&
         !survey.is_lost(move->target);
}

// Errors: conflict (try again), and those of the header.
Result<Source> try_to_open(const BackupGround& ground, const recovery::Survey& survey,
                           bool may_be_partial, Deadline deadline) {
  TRY(const kv::ShardMap map, ground.recovery.shard_map(survey, deadline));
  backup::Gaps gaps{.shards = kv::ShardMap::of(map.version(), map.shards(), std::nullopt)};
  std::vector<GroupId> present;
  for (const GroupId group : survey.groups()) {
    (survey.is_lost(group) ? gaps.absent : present).push_back(group);
  }
  if (present.empty()) return Error{ErrorCode::not_found, "no group has a majority"};
  if (!gaps.missing().empty() && !may_be_partial) {
    return Error{ErrorCode::not_found, fmt::format("these groups have keys and no majority: {}",
                                                   backup::names_of(gaps.missing()))};
  }
  if (is_moving(map, survey)) return Error{ErrorCode::conflict, "a shard is moving"};
  TRY(gaps.at, close_time(ground.client, present, deadline));
  std::map<GroupId, NodeId> leaders;
  for (const GroupId group : present) {
    const auto leader = ground.client.leader_of(group);
    if (!leader) return Error{ErrorCode::conflict, to_string(group) + " has lost its leader"};
    leaders[group] = *leader;
  }
  TRY(auto moment, ground.parts.gather(leaders, gaps.at, deadline, gaps.absent));
  const recovery::Survey later = ground.recovery.survey(deadline);
  for (const GroupId group : gaps.absent) {
    if (!later.is_lost(group)) return Error{ErrorCode::conflict, to_string(group) + " is back"};
  }
  TRY(const kv::ShardMap after, ground.recovery.shard_map(later, deadline));
  if (after != map) return Error{ErrorCode::conflict, "a shard has moved"};
  ground.env.log.event("admin", "a backup is being taken without " + backup::names_of(gaps.absent));
  const kv::Timestamp at = gaps.at;
  const backup::Header header{.wall_ms = date::to_show(ground.env.clock),
                              .groups = static_cast<std::uint32_t>(survey.groups().size()),
                              .cluster_id = ground.cluster_id,
                              .gaps = std::move(gaps),
                              .cluster = ground.cluster,
                              .requires_keys = ground.requires_keys};
  return Source(
      std::make_unique<BackupSource>(ground.raft, std::move(moment), at, present, header));
}

}  // namespace

Result<Source> open_backup_without_lost_groups(const BackupGround& ground, bool may_be_partial,
                                               Deadline deadline) {
  constexpr Duration kPause = std::chrono::milliseconds(50);
  const Instant begun = ground.env.clock.now();
  const Instant patient_until = begun + std::min(kReconnectTime, (deadline.at - begun) / 3);
  while (true) {
    const bool may_be_connecting = ground.env.clock.now() < patient_until;
    const recovery::Survey survey = ground.recovery.survey(deadline);
    const auto is_lost = [&survey](GroupId group) { return survey.is_lost(group); };
    // A node that runs but does not report may be the vote that seems to be missing.
    if (!survey.unable().empty() || std::ranges::none_of(survey.groups(), is_lost)) return Source();
    if (may_be_connecting && !survey.silent_for(survey.groups()).empty()) {
      ground.env.scheduler.sleep_for(kPause);
      continue;
    }
    auto source = try_to_open(ground, survey, may_be_partial, deadline);
    if (source || source.error().code != ErrorCode::conflict) return source;
    if (ground.env.clock.now() + kPause >= deadline.at) return source;
    ground.env.scheduler.sleep_for(kPause);
  }
}

}  // namespace keelson::admin

// Tested by tests/core/node/backup_test.cc and tests/real/operations/operator_test.py.
#include "admin/backup/go_on_alone.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <set>

#include "core/kv/command_summary.h"
#include "core/placement/group_file.h"
#include "core/raft/epoch.h"
#include "core/raft/messages.h"
#include "core/recovery/repairs.h"
#include "core/state/state_store.h"
#include "core/storage/data_directory.h"
#include "core/storage/wal_outline.h"
#include "core/transport/peer_marks.h"

namespace keelson::admin {

namespace {

struct Survivor {
  storage::Identity identity;
  std::unique_ptr<storage::Wal> wal;
  std::unique_ptr<kv::StateStore> state;
};

// One group: its log, and up to where its state has come.
struct GroupRemains {
  storage::RecoveredGroup log;
  raft::LogStart state;

  raft::LogStart last() const {
    if (log.entries.empty()) return log.start;
    return {.index = log.entries.back().index, .term = log.entries.back().term};
  }
  // As core/raft does at a start: a log that does not contain the state is of no use beside it.
  bool log_has_state() const {
    if (state.index <= log.start.index) return true;
    const std::uint64_t place = state.index.value - log.start.index.value - 1;
    return place < log.entries.size() && log.entries[place].term == state.term;
  }
};

// A node that joined late has never had some groups. Alone it would found them again, empty.
Result<void> check_has_all_groups(const Survivor& survivor) {
  const auto& logs = survivor.wal->recovered();
  std::set<GroupId> needed;
  for (const auto& [group, log] : logs) {
    for (const kv::Shard& shard : survivor.state->memory(group).shards.shards()) {
      needed.insert(shard.group);
    }
    for (const raft::Entry& entry : log.entries) {
      if (group != GroupId(0) || entry.kind != raft::EntryKind::command) continue;
      const auto stamped = kv::decode_command(entry.data);
      if (!stamped) continue;
      const auto* const change = std::get_if<kv::ChangeShards>(&stamped->command);
      const auto* const found = change ? std::get_if<kv::FoundShards>(&change->change) : nullptr;
      if (found != nullptr) needed.insert(found->groups.begin(), found->groups.end());
      const auto* const move = change ? std::get_if<kv::MoveShard>(&change->change) : nullptr;
      if (move != nullptr) needed.insert(move->to);
    }
  }
  for (const GroupId group : needed) {
    if (logs.contains(group)) continue;
    return Error{ErrorCode::invalid_argument,
                 fmt::format("this node has no replica of {}: start the surviving nodes and run "
                             "`keelsonctl recover` without --node, or restore a backup",
                             to_string(group))};
  }
  return {};
}

Result<Survivor> open(Env& env) {
  Survivor survivor;
  TRY(const auto identity, storage::read_identity(env.disk, Deadline::never()));
  if (!identity || identity->founders.empty()) {
    return Error{ErrorCode::invalid_argument, "the data directory has never belonged to a cluster"};
  }
  survivor.identity = *identity;
  storage::WalOptions options{
      .keeps_outlines = true, .summarize = kv::append_summary, .accepts_lost_end = true};
  auto marks = raft::PeerMarks::read(env.disk, Deadline::never());
  if (!marks && marks.error().code == ErrorCode::io_error) return marks.error();
  if (marks) options.batches_least = (*marks)[identity->incarnation].synced;
  options.on_lost_end = [&env](const Error& loss) {
    env.log.event("node", loss.message + ". Acknowledged writes may be missing here, and on no " +
                              "other node: prefer `keelsonctl recover` without --node");
    return Result<void>();
  };
  TRY(survivor.wal,
      storage::open_data_directory(env, survivor.identity, options, Deadline::never()));
  TRY(survivor.state, kv::StateStore::open(env, {}, Deadline::never()));
  TRY(check_has_all_groups(survivor));
  return survivor;
}

Result<GroupRemains> take_group(Survivor& survivor, GroupId group) {
  const raft::StateLabel label = survivor.state->label(group);
  GroupRemains remains{.log = survivor.wal->take_recovered(group),
                       .state = {.index = label.index, .term = label.term}};
  if (remains.state.index < remains.log.start.index) {
    return Error{ErrorCode::corrupt, fmt::format("cannot recover {}: it has no state, and its log "
                                                 "is compacted up to index {}; restore a backup",
                                                 to_string(group), remains.log.start.index.value)};
  }
  const std::set<raft::LogIndex>& damaged = remains.log.damaged;
  const bool has_peers =
      survivor.identity.founders.size() > 1 || label.configuration.members.size() > 1 ||
      std::ranges::any_of(remains.log.entries, raft::is_configuration, &raft::Entry::kind);
  if (has_peers && !damaged.empty() && *damaged.rbegin() > remains.state.index) {
    return Error{
        ErrorCode::corrupt,
        fmt::format("the log of {} is damaged, and another node may have what it lacks: start "
                    "all surviving nodes, and run `keelsonctl recover` without --node",
                    to_string(group))};
  }
  const raft::Term last_term = std::max(remains.last().term, remains.state.term);
  if (raft::epoch_of(last_term) < raft::epoch_of(remains.log.hard_state.current_term)) {
    return Error{ErrorCode::invalid_argument,
                 fmt::format("a recovery of {} has begun: start the surviving nodes, and run "
                             "`keelsonctl recover` without --node",
                             to_string(group))};
  }
  if (!remains.log_has_state()) {
    survivor.wal->restart(group, remains.state);
    remains.log.start = remains.state;
    remains.log.entries.clear();
  }
  return remains;
}

std::vector<GroupId> groups_of(const Survivor& survivor) {
  std::vector<GroupId> groups;
  for (const auto& [group, recovered] : survivor.wal->recovered()) groups.push_back(group);
  return groups;
}

kv::Timestamp last_stamp(const Survivor& survivor, GroupId group, const GroupRemains& remains) {
  kv::Timestamp last = survivor.state->memory(group).clock.last;
  for (const raft::Entry& entry : remains.log.entries) {
    if (entry.kind != raft::EntryKind::command) continue;
    if (const auto stamped = kv::decode_command(entry.data))
      last = std::max(last, stamped->stamp.at);
  }
  return last;
}

// The latest configuration of a log is in force, committed or not: behind one that names this node
// alone, it is a majority by itself.
void append_configuration(Survivor& survivor, GroupId group, const GroupRemains& remains) {
  const raft::LogStart last = remains.last();
  const raft::Term term = std::max(remains.log.hard_state.current_term, last.term).next();
  raft::Configuration alone{.index = last.index.next(), .members = {}, .outgoing = {}};
  alone.members[survivor.identity.node_id] = {.incarnation = survivor.identity.incarnation,
                                              .is_voter = true};
  std::vector<raft::Entry> entries{
      {term, alone.index, raft::EntryKind::configuration, raft::encode(alone)}};
  // The logs of several groups may end at different moments.
  if (group == GroupId(0) && groups_of(survivor).size() > 1) {
    entries.push_back(
        {term, alone.index.next(), raft::EntryKind::command,
         recovery::repair_request_entry(last_stamp(survivor, group, remains).next())});
  }
  survivor.wal->append(
      group, raft::HardState{.current_term = term, .voted_for = survivor.identity.node_id},
      entries);
}

}  // namespace

Result<std::vector<Remains>> look_at_remains(Env& env) {
  TRY(Survivor survivor, open(env));
  std::vector<Remains> all;
  for (const GroupId group : groups_of(survivor)) {
    TRY(const GroupRemains remains, take_group(survivor, group));
    all.push_back({group, remains.last().term, remains.last().index});
  }
  return all;
}

Result<std::vector<Remains>> go_on_alone(Env& env, const std::string& new_cluster_id) {
  if (!storage::is_valid_cluster_id(new_cluster_id)) {
    return Error{ErrorCode::invalid_argument,
                 fmt::format("\"{}\" is not a valid cluster name: use 1 to 128 printable ASCII "
                             "characters, without spaces",
                             new_cluster_id)};
  }
  TRY(Survivor survivor, open(env));
  if (survivor.identity.cluster_id == new_cluster_id) {
    return Error{ErrorCode::invalid_argument,
                 fmt::format("the cluster was called \"{}\": it needs another name, or its other "
                             "nodes, should they come back, would be taken for members",
                             new_cluster_id)};
  }
  // The founder of a cluster that there has not been, and hence its identity.
  survivor.identity.incarnation = storage::draw_incarnation(env);
  std::vector<Remains> all;
  for (const GroupId group : groups_of(survivor)) {
    TRY(const GroupRemains remains, take_group(survivor, group));
    all.push_back({group, remains.last().term, remains.last().index});
    append_configuration(survivor, group, remains);
  }
  TRY(survivor.wal->write_and_sync(Deadline::never()));
  // A start would put these copies of the old cluster's files back.
  for (const char* const name : {"GROUPS", "IDENTITY"}) {
    if (!env.disk.remove(fmt::format("{}/{}", storage::kCopiesFolder, name), Deadline::never()))
      continue;
    TRY(env.disk.sync_directory(storage::kCopiesFolder, Deadline::never()));
  }
  TRY(placement::GroupFile(env.disk).remove(Deadline::never()));
  // The new cluster must serve even if the old one was superseded (core/node/timeline.h).
  if (env.disk.remove("TIMELINE", Deadline::never()))
    TRY(env.disk.sync_directory("", Deadline::never()));
  // Its clock has lost its witnesses (core/date/majority_clock.h). The next write syncs the name.
  TRY(env.disk.open(storage::kSurvivorFile, OpenMode::create, Deadline::never()));
  survivor.identity.cluster_id = new_cluster_id;
  survivor.identity.founders = {{survivor.identity.node_id, survivor.identity.incarnation}};
  TRY(storage::write_identity(env.disk, survivor.identity, Deadline::never()));
  return all;
}

}  // namespace keelson::admin

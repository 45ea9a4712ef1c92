// Tested by tests/core/node/backup_test.cc, tests/real/operations/operator_test.py,
// tests/real/operations/test_recovery.py and tests/real/access/test_required_keys.py.
#include "admin/backup/restore.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/access/users.h"
#include "core/base/check.h"
#include "core/date/dates.h"
#include "core/node/key_requirement.h"
#include "core/placement/directory.h"
#include "core/placement/messages.h"
#include "core/raft/messages.h"
#include "core/recovery/repairs.h"
#include "core/state/snapshot_content.h"
#include "core/state/snapshot_format.h"
#include "core/storage/wal.h"

namespace keelson::admin {

namespace {

raft::SnapshotId id_of(const backup::Group& group) {
  return {.number = 1, .index = group.index, .term = group.term};
}

}  // namespace

Restore::Restore(Env& env, storage::Identity identity, std::optional<std::size_t> replicas)
    : env_(env), identity_(std::move(identity)), replicas_(replicas), reader_(this) {
  CHECK(identity_.founders.contains(identity_.node_id));
}

Restore::~Restore() = default;

Result<void> Restore::put(BytesView bytes) {
  return reader_.put(bytes);
}

Result<void> Restore::on_header(const backup::Header& header) {
  if (header.cluster_id == identity_.cluster_id) {
    return Error{ErrorCode::invalid_argument,
                 fmt::format("the backup is of cluster \"{}\": the new one needs another name, or "
                             "nodes of the old one would take it for theirs",
                             header.cluster_id)};
  }
  if (replicas_) identity_ = derive_identity(identity_, header, *replicas_);
  TRY(state_, kv::StateStore::open(env_, {}, Deadline::never()));
  return {};
}

Result<void> Restore::on_group(const backup::Group& group) {
  group_ = group;
  piece_.reset();
  next_chunk_ = 0;
  return {};
}

Result<void> Restore::on_data(BytesView bytes) {
  TRY(access_.add(bytes, date::of_machine(env_.clock)));
  if (group_.index.value == 0 || !holds(group_.group)) return {};
  if (piece_) TRY(stage(false));
  piece_ = Bytes(bytes);
  return {};
}

Result<void> Restore::on_group_end(const backup::Summary::Content&) {
  if (group_.index.value == 0 || !holds(group_.group)) return {};
  CHECK(piece_.has_value());
  TRY(stage(true));
  return state_->install(group_.group, id_of(group_),
                         {.index = group_.index, .term = group_.term, .configuration = {}});
}

Result<void> Restore::stage(bool is_last) {
  const raft::SnapshotChunk chunk{
      .number = next_chunk_++, .is_last = is_last, .data = *std::exchange(piece_, std::nullopt)};
  return state_->stage(group_.group, id_of(group_), chunk);
}

Result<backup::Summary> Restore::finish() {
  TRY(const backup::Summary summary, reader_.finish());
  for (const auto& content : summary.groups) {
    if (holds(content.group.group)) TRY(compare(content));
  }
  if (summary.header.requires_keys) {
    TRY(key_requirement_file().write(env_.disk, {}, Deadline::never()));
  }
  TRY(begin_log(summary));
  return summary;
}

Result<void> Restore::compare(const backup::Summary::Content& content) {
  const GroupId group = content.group.group;
  TRY(const auto snapshot, state_->open_snapshot(group));
  kv::SnapshotContent read_back;
  for (std::uint64_t number = 0; !read_back.is_complete(); ++number) {
    TRY(const raft::SnapshotChunk chunk, snapshot->read(number));
    TRY(read_back.put(chunk.data, nullptr));
    CHECK(read_back.is_complete() == chunk.is_last);
  }
  if (snapshot->label().index != content.group.index ||
      read_back.digest() != content.content_digest) {
    return Error{ErrorCode::corrupt, to_string(group) + ": what was restored is not the backup"};
  }
  return {};
}

bool Restore::holds(GroupId group) const {
  return !replicas_ ||
         members_of(group, identity_.founders, *replicas_).contains(identity_.node_id);
}

// Applies what the new cluster needs besides the backup, and returns where the group's log begins.
// Every member of the group applies the same entries.
Result<raft::LogStart> Restore::adjust(const backup::Header& header, backup::Group group) {
  raft::LogStart end{group.index, group.term};
  const auto apply = [&](raft::EntryKind kind, Bytes data) {
    end = {end.index.next(), std::max(end.term, raft::Term(1))};
    return state_->apply({{group.group, {end.term, end.index, kind, std::move(data)}}});
  };
  // A log that begins after a missing state keeps the node from standing for election.
  if (!holds(group.group)) return std::max(end, {raft::LogIndex(1), raft::Term(1)});
  if (replicas_) {
    const raft::Configuration members{
        end.index.next(), members_of(group.group, identity_.founders, *replicas_), {}};
    TRY(apply(raft::EntryKind::configuration, raft::encode(members)));
  }
  if (header.gaps) {
    const kv::ResetGroup reset{group.group, encode(header.gaps->shards), header.gaps->at};
    TRY(apply(raft::EntryKind::command, kv::encode_command(kv::Command(reset))));
  }
  // Even a group without keys may have held the decision of a transaction.
  if (!header.absent().empty() && group.group == placement::kDefaultGroup) {
    TRY(apply(raft::EntryKind::command,
              recovery::repair_request_entry(state_->memory(group.group).clock.last.next())));
  }
  if (replicas_ && group.group == placement::kDefaultGroup) {
    const placement::Directory on{.is_on = true,
                                  .replicas = static_cast<std::uint32_t>(*replicas_)};
    const Bytes row =
        Bytes(kv::kDirectoryRows) + to_string(storage::identity_of_cluster(identity_.founders));
    Bytes entry = kv::encode_command(kv::Batch{.mutations = {{row, encode(on)}}});
    kv::set_stamp(entry, {.at = state_->memory(group.group).clock.last.next(), .safe_point = {}});
    TRY(apply(raft::EntryKind::command, std::move(entry)));
  }
  return end;
}

// What is in the state is in no log any more; a term that has been is not begun again.
Result<void> Restore::begin_log(const backup::Summary& summary) {
  std::vector<backup::Group> groups;
  for (const auto& content : summary.groups) groups.push_back(content.group);
  for (const GroupId absent : summary.header.absent()) groups.push_back({absent, {}, {}});
  TRY(const auto wal, storage::Wal::open(env_, {}, Deadline::never()));
  for (const backup::Group& group : groups) {
    TRY(const raft::LogStart start, adjust(summary.header, group));
    if (start.index.value == 0) continue;
    wal->append(group.group, raft::HardState{.current_term = start.term, .voted_for = {}}, {});
    wal->restart(group.group, start);
  }
  TRY(state_->make_durable());
  TRY(wal->write_and_sync(Deadline::never()));
  return storage::write_identity(env_.disk, identity_, Deadline::never());
}

storage::Identity derive_identity(storage::Identity identity, const backup::Header& header,
                                  std::size_t replicas) {
  std::string seed =
      fmt::format("{} {} {} {}", header.cluster_id, header.wall_ms, identity.cluster_id, replicas);
  for (const auto& [node, incarnation] : identity.founders) seed += " " + to_string(node);
  for (auto& [node, incarnation] : identity.founders) {
    incarnation = Incarnation(std::max<std::uint64_t>(1, hash64(seed, node.value)));
  }
  identity.incarnation = identity.founders.at(identity.node_id);
  return identity;
}

std::map<NodeId, raft::Member> members_of(GroupId group,
                                          const std::map<NodeId, Incarnation>& founders,
                                          std::size_t replicas) {
  const placement::Directory settings{.replicas = static_cast<std::uint32_t>(replicas)};
  const std::size_t count = founders.size();
  const std::size_t first = group.value * replicas % count;
  std::map<NodeId, raft::Member> members;
  std::size_t position = 0;
  for (const auto& [node, incarnation] : founders) {
    const bool votes = (position++ + count - first) % count < settings.voters_wanted(group);
    if (votes || group == placement::kDefaultGroup) {
      members[node] = {.incarnation = incarnation, .is_voter = votes};
    }
  }
  return members;
}

// A record that cannot be read does not stop the restore.
Result<void> RestoredAccess::add(BytesView records, std::int64_t now_ms) {
  const Bytes user_rows = access::user_row({}), session_rows = access::session_row({});
  std::uint64_t checksum = 0;
  while (!records.empty()) {
    TRY(const auto record, kv::snapshot::take(records, checksum));
    CHECK(record.has_value());
    const auto* const row = std::get_if<kv::snapshot::Key>(&*record);
    if (row == nullptr || row->is_lost) continue;
    if (row->key.starts_with(session_rows)) {
      const auto session = access::SessionRecord::decode(row->value);
      if (session && session->ends_ms > now_ms) ++sessions;
    } else if (row->key.starts_with(user_rows)) {
      const auto stored = access::UserRecord::decode(row->value);
      if (!stored) continue;
      User user{stored->name, stored->is_disabled};
      for (const access::AccessKey& key : stored->keys) user.access_keys.push_back(key.id);
      users.push_back(std::move(user));
    }
  }
  return {};
}

}  // namespace keelson::admin

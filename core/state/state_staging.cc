// A snapshot that arrives, chunk by chunk, and takes the place of a group's state. Tested by
// tests/core/state/state_snapshot_test.cc.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/base/packed.h"
#include "core/kv/lost_value.h"
#include "core/raft/epoch.h"
#include "core/raft/messages.h"
#include "core/runtime/knob.h"
#include "core/state/snapshot_format.h"
#include "core/state/state_parts.h"
#include "core/state/state_schema.h"

namespace keelson::kv {

// How far a snapshot that arrives has come: a row of `staging`.
struct Staging {
  raft::SnapshotId id;
  std::uint64_t store = 0;
  std::uint64_t next_chunk = 0;
  Bytes rest;  // Of a record whose end is in the next chunk.
  // Together the column `progress`.
  std::uint64_t checksum = 0;  // Running.
  bool has_header = false;
  bool has_end = false;
  std::uint64_t expected_checksum = 0;  // What the end says.
  std::uint64_t digest = 0;             // From here on: what the header says.
  std::uint64_t tokens = 0;
  std::uint64_t next_token = 0;
  Bytes configuration;
};

namespace {

constexpr Knob<std::uint64_t> kHeldBytesMax{"state.state_staging.held_bytes_max", 64 << 20, 1024};

// The column `progress`.
auto progress_of(auto& staging) {
  return members(staging.checksum, staging.expected_checksum, staging.digest, staging.tokens,
                 staging.next_token, staging.has_header, staging.has_end,
                 sized(staging.configuration));
}

using snapshot::malformed;

}  // namespace

// One group's row of `staging`. Holds the writer's lock as long as it lives.
class StateStore::Stager {
 public:
  Stager(Parts& parts, GroupId group, bool holds_checkpoints = false)
      : parts_(parts),
        writer_(parts.writer),
        group_(group),
        held_(parts.held_chunks[group]),
        writing_(parts.env.disk, writer_, holds_checkpoints ? nullptr : &parts.durability.lock) {}

  // The number of the chunk that is wanted next.
  Result<std::uint64_t> staged(const raft::SnapshotId& id) {
    TRY(const std::optional<Staging> staging, load());
    return staging && staging->id == id ? staging->next_chunk + held_.count : std::uint64_t{0};
  }

  // Takes a chunk: one transaction.
  Result<void> stage(const raft::SnapshotId& id, const raft::SnapshotChunk& chunk) {
    TRY(const std::optional<Staging> before, load());
    const bool is_another = !before || before->id != id;
    const std::uint64_t wanted = is_another ? 0 : before->next_chunk + held_.count;
    if (chunk.number != wanted || (!is_another && before->has_end)) return {};
    if (is_another) held_ = {};
    if (!is_another && !chunk.is_last && is_inside_body(*before, chunk.data)) {
      held_.data += chunk.data;
      ++held_.count;
      return {};
    }

    parts_.may_have_staged = true;
    if (writer_.has_garbage()) parts_.applied.has_removed = true;
    Staging staging;
    if (is_another) {
      staging.id = id;
      staging.store = writer_.new_store();
    } else {
      staging = *before;
      staging.rest += held_.data;
    }
    const bool replaces = is_another && before.has_value();
    if (replaces) SOMETIMES(parts_.env.marks, "kv: another snapshot replaces a staged one");
    auto staged = writing_.in_transaction([&]() -> Result<void> {
      TRY(writer_.sweep());
      if (replaces) TRY(drop(*before));
      TRY(take(staging, chunk.data, chunk.is_last));
      staging.next_chunk = wanted + 1;
      TRY(parts_.bodies.sync_written());
      return save(staging);
    });
    if (staged) held_ = {};
    if (!staged || chunk.is_last) parts_.bodies.end_writing();
    return staged;
  }

  // Drops what is staged if the group's state is newer.
  Result<void> drop_if_overtaken() {
    TRY(const std::optional<Staging> staging, load());
    if (!staging || staging->id.index >= parts_.group(group_).label.index) return {};
    SOMETIMES(parts_.env.marks, "kv: a staged snapshot was overtaken");
    return writer_.in_transaction([&] { return drop(*staging); });
  }

  // Puts the whole snapshot in the place of the group's state: one transaction.
  Result<void> install(const raft::SnapshotId& id, const raft::StateLabel& label) {
    const FiberLock::Hold applying(parts_.applied.lock);
    TRY(std::optional<Staging> staging, load());
    CHECK(staging && staging->id == id && staging->has_end);
    TRY(parts_.saver.save_everything(writing_));  // For the other groups: this one is replaced.
    const GroupState& before = parts_.group(group_);
    CHECK(before.label.index <= label.index);
    TRY(raft::Configuration configuration, raft::decode_configuration(staging->configuration));
    // No entry has changed the founders' configuration, which the sender knows and its state does
    // not.
    if (configuration.members.empty()) {
      configuration = label.configuration;
      staging->configuration = raft::encode(configuration);
    }
    const raft::StateLabel its_label{.index = staging->id.index,
                                     .term = staging->id.term,
                                     .configuration = std::move(configuration)};
    if (staging->checksum != staging->expected_checksum ||
        staging->next_token != staging->tokens || its_label != label) {
      SOMETIMES(parts_.env.marks, "kv: a snapshot that fails its checksum");
      TRY(writer_.in_transaction([&] { return drop(*staging); }));
      return malformed("the whole fails its checksum, or is not what was announced");
    }
    const GroupRow row{.store = staging->store,
                       .label = {.index = label.index, .term = label.term},
                       .configuration = staging->configuration,
                       .digest = staging->digest,
                       .tokens = staging->tokens};
    const auto installed = writing_.in_transaction([&]() -> Result<void> {
      // A group that was never saved has a store without a row: that one is no garbage.
      if (before.label.index > raft::LogIndex()) TRY(writer_.discard(before.store));
      TRY(forget());
      return writer_.put_group(group_, row);
    });
    if (!installed) return installed;
    const std::uint64_t replaced = before.store;
    TRY(parts_.load_group(group_, row));
    parts_.damage.note_replaced(replaced);
    if (parts_.applied.listener != nullptr) parts_.applied.listener->on_replaced();
    return {};
  }

  // Puts an empty state in the place of the group's: one transaction.
  Result<void> empty(bool keeps_staged) {
    const FiberLock::Hold applying(parts_.applied.lock);
    TRY(const std::optional<Staging> staging, load());
    TRY(parts_.saver.save_everything(writing_));
    const GroupState& before = parts_.group(group_);
    GroupRow row;
    row.store = writer_.new_store();
    row.configuration = raft::encode(raft::Configuration());
    const auto emptied = writer_.in_transaction([&]() -> Result<void> {
      if (before.label.index > raft::LogIndex()) TRY(writer_.discard(before.store));
      if (staging && !keeps_staged) TRY(drop(*staging));
      return writer_.put_group(group_, row);
    });
    if (!emptied) return emptied;
    TRY(parts_.load_group(group_, row));
    if (parts_.applied.listener != nullptr) parts_.applied.listener->on_replaced();
    return {};
  }

 private:
  // True if these bytes continue or begin a large record, and do not end it.
  bool is_inside_body(const Staging& staging, BytesView data) const {
    constexpr std::size_t kSizeBytes = 4;
    Bytes head = staging.rest.substr(0, kSizeBytes) + held_.data.substr(0, kSizeBytes);
    head += data.substr(0, kSizeBytes);
    if (head.size() < kSizeBytes) return false;
    const std::uint64_t size = read_u32(head);
    return size >= parts_.options.body_bytes_least && size <= kHeldBytesMax() &&
           staging.rest.size() + held_.data.size() + data.size() < kSizeBytes + size;
  }

  // A database of an earlier release cannot give back its free pages, which may be all the room.
  bool belongs_in_file(BytesView value) const {
    if (value.size() < parts_.options.body_bytes_least) return false;
    const auto free = parts_.env.disk.free_bytes();
    return !free || *free >= parts_.free_pages * SqliteFiles::kPageSize;
  }

  Result<std::optional<Staging>> load() {
    TRY(SqliteStatement rows, writer_.database().prepare(sql::kLoadStaging));
    rows.bind(1, group_.value);
    TRY(const bool is_row, rows.step());
    std::optional<Staging> staging;
    if (is_row) {
      staging.emplace();
      staging->id = {.number = rows.integer(0),
                     .index = raft::LogIndex(rows.integer(1)),
                     .term = raft::Term(rows.integer(2))};
      staging->store = rows.integer(3);
      staging->next_chunk = rows.integer(4);
      CHECK(unpack(rows.bytes(5), progress_of(*staging)));  // Pages have checksums.
      staging->rest = rows.bytes(6);
    }
    return staging;
  }

  // --- inside a transaction ---

  Result<void> save(const Staging& staging) {
    CHECK(staging.store > 0 && staging.next_chunk > 0);
    TRY(SqliteStatement row, writer_.database().prepare(sql::kSaveStaging));
    const Bytes progress = packed(progress_of(staging));
    row.bind(1, group_.value).bind(2, staging.id.number).bind(3, staging.id.index.value);
    row.bind(4, staging.id.term.value).bind(5, staging.store).bind(6, staging.next_chunk);
    return row.bind(7, BytesView(progress)).bind(8, BytesView(staging.rest)).run();
  }

  Result<void> forget() {
    TRY(SqliteStatement row, writer_.database().prepare(sql::kDropStaging));
    return row.bind(1, group_.value).run();
  }

  Result<void> drop(const Staging& staging) {
    held_ = {};
    parts_.bodies.end_writing();
    TRY(forget());
    parts_.saver.sweep_garbage();
    return writer_.discard(staging.store);
  }

  // Puts the records that end in this chunk into the store.
  Result<void> take(Staging& staging, BytesView data, bool is_last) {
    CHECK(!staging.has_end);
    Bytes joined;
    BytesView bytes = data;
    if (!staging.rest.empty()) {
      joined = std::move(staging.rest);
      joined.append(data);
      bytes = joined;
    }
    while (!bytes.empty()) {
      if (staging.has_end) return malformed("something after its end");
      TRY(const auto record, snapshot::take(bytes, staging.checksum));
      if (!record) break;
      TRY(std::visit([&](const auto& one) { return put(staging, one); }, *record));
    }
    if (staging.has_end != is_last) return malformed("its end is not in the last chunk");
    if (is_last && !bytes.empty()) return malformed("something after its end");
    staging.rest = Bytes(bytes);
    return {};
  }

  Result<void> put(Staging& staging, const snapshot::Header& header) {
    if (staging.has_header) return malformed("two headers");
    if (header.index != staging.id.index.value || header.term != staging.id.term.value) {
      return malformed("its label is not the one announced");
    }
    if (header.limit != parts_.options.tokens_remembered) {
      return malformed("its node remembers another number of tokens");
    }
    if (!raft::decode_configuration(header.configuration)) {
      return malformed("its configuration is none");
    }
    staging.has_header = true;
    staging.digest = header.digest;
    staging.tokens = header.tokens;
    staging.next_token = header.tokens - std::min(header.tokens, header.limit);
    staging.configuration = header.configuration;
    return {};
  }

  Result<void> put(Staging& staging, const snapshot::Key& key) {
    if (!staging.has_header) return malformed("no header");
    if (key.is_lost) return put_lost(staging, key);
    if (!belongs_in_file(key.value) || !may_be_lost(key.key)) {
      return writer_.put(staging.store, key.key, key.version, key.value);
    }
    TRY(const BodyReference body, parts_.bodies.write(key.value));
    return writer_.put(staging.store, key.key, key.version, encode(body), true);
  }

  // The state that is being replaced may have the last good copy. Otherwise the value gets a place
  // that fails its checksum, so that it is repaired like any other if a copy turns up.
  Result<void> put_lost(Staging& staging, const snapshot::Key& key) {
    LostValue lost;
    CHECK(unpack(key.value, lost));
    DamagedValue value{staging.store, Bytes(key.key), key.version, {{}, lost.size, lost.checksum}};
    const ValueCopy own = parts_.damage.look_for(group_, value);
    if (own.state == ValueCopy::State::good) {
      return put(staging, snapshot::Key{key.version, key.key, own.value});
    }
    if (own.state == ValueCopy::State::unreadable) {
      // The whole group waits for the first snapshot of an epoch, so the row keeps that copy.
      if (own.body && staging.id.term == raft::first_term_of(raft::epoch_of(staging.id.term))) {
        CHECK(own.body->checksum == lost.checksum);
        value.body = *own.body;
        parts_.damage.note(value);
        return writer_.put(staging.store, key.key, key.version, encode(value.body), true);
      }
      return Error{ErrorCode::invalid_argument,
                   "it lacks a value, and this node's own copy cannot be read now"};
    }
    SOMETIMES(parts_.env.marks, "kv: a snapshot had a lost value");
    Bytes filler(lost.size, '\0');
    if (hash64(filler) == lost.checksum) filler.assign(lost.size, '\1');
    TRY(const BodyReference written, parts_.bodies.write(filler));
    value.body.place = written.place;
    CHECK(written.checksum != lost.checksum);
    parts_.damage.note(value);
    return writer_.put(staging.store, key.key, key.version, encode(value.body), true);
  }

  Result<void> put(Staging& staging, const snapshot::Token& token) {
    if (!staging.has_header) return malformed("no header");
    if (token.number != staging.next_token) return malformed("a token out of order");
    ++staging.next_token;
    return writer_.put_token(staging.store, token.number, token.token, token.outcome);
  }

  Result<void> put(Staging& staging, const snapshot::End& end) {
    if (!staging.has_header) return malformed("no header");
    staging.has_end = true;
    staging.expected_checksum = end.checksum;
    return {};
  }

  Parts& parts_;
  StateWriter& writer_;
  const GroupId group_;
  Parts::HeldChunks& held_;
  const GrowingWriter writing_;
};

Result<std::uint64_t> StateStore::staged(GroupId group, const raft::SnapshotId& id) {
  return Stager(*parts_, group).staged(id);
}

// A snapshot may be as large as the disk has room for once: what the -wal file has of it is copied
// to the database on the way, and what an earlier one has left behind makes room.
Result<void> StateStore::stage(GroupId group, const raft::SnapshotId& id,
                               const raft::SnapshotChunk& chunk) {
  TRY(Stager(*parts_, group).stage(id, chunk));
  if (!parts_->has_long_wal()) return {};
  SOMETIMES(parts_->env.marks, "kv: a checkpoint while a snapshot arrives");
  TRY(make_durable());
  return {};
}

// The database file gets the staged rows before they become the group's. Otherwise a checkpoint
// that is cut short could leave the new label on pages without the rows, and a recovery that has no
// -wal file would take those rows for absent.
Result<void> StateStore::install(GroupId group, const raft::SnapshotId& id,
                                 const raft::StateLabel& label) {
  {
    const FiberLock::Hold one_at_a_time(parts_->durability.lock);
    TRY(parts_->shorten_files());
  }
  TRY(Stager(*parts_, group).install(id, label));
  parts_->saver.sweep_garbage();
  TRY(make_durable());
  return {};
}

Result<void> StateStore::remove_group(GroupId group) {
  TRY(parts_->empty_group(group, /*keeps_staged=*/false));
  TRY(make_durable());
  return {};
}

Result<void> StateStore::drop_state(GroupId group) {
  TRY(parts_->empty_group(group, /*keeps_staged=*/true));
  TRY(make_durable());
  return {};
}

// First the mark, or a loss of power in between would leave less than it asks for.
Result<void> StateStore::Parts::empty_group(GroupId id, bool keeps_staged) {
  const FiberLock::Hold one_at_a_time(durability.lock);
  TRY(durability.forget(id));
  TRY(Stager(*this, id, /*holds_checkpoints=*/true).empty(keeps_staged));
  saver.sweep_garbage();
  return {};
}

// A new leader may have the log that the sender of a snapshot lacked.
Result<void> StateStore::Parts::drop_overtaken_snapshots() {
  std::vector<GroupId> groups;
  {
    const FiberLock::Hold writing(writer.lock);
    TRY(SqliteStatement rows, writer.database().prepare(sql::kListStaging));
    TRY(for_each_row(rows, [&] { groups.emplace_back(rows.integer(0)); }));
    may_have_staged = !groups.empty();
  }
  for (const GroupId id : groups) {
    auto dropped = Stager(*this, id).drop_if_overtaken();
    if (!dropped && dropped.error().code != ErrorCode::no_space) return dropped;
  }
  return {};
}

}  // namespace keelson::kv

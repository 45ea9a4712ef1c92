// Snapshots that we send, and moments of all groups: one read transaction of a connection of its
// own. Tested by tests/core/state/state_snapshot_test.cc.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/kv/lost_value.h"
#include "core/raft/epoch.h"
#include "core/raft/messages.h"
#include "core/state/snapshot_format.h"
#include "core/state/state_parts.h"
#include "core/state/state_schema.h"

namespace keelson::kv {

// A connection inside a read transaction: it sees the database as it was at its first read.
class StateStore::OpenMoment final : public StateMoment {
 public:
  explicit OpenMoment(Parts& parts) : parts_(parts) { ++parts_.open_snapshots; }
  // What it has read of the -wal file may be overwritten from here on. Does no I/O.
  ~OpenMoment() override { --parts_.open_snapshots; }

  Result<void> begin() {
    const std::size_t cache = std::max<std::size_t>(64 * 1024, parts_.options.cache_bytes / 8);
    TRY(database_, SqliteDatabase::open(*parts_.files, {.cache_bytes = cache}));
    TRY(database_->execute("BEGIN"));
    TRY(SqliteStatement first, database_->prepare(sql::kLoadGroups));
    TRY([[maybe_unused]] const bool is_row, first.step());
    return bodies_.limit_to(*database_);
  }
  Result<std::unique_ptr<raft::Snapshot>> open(GroupId group) override;

 private:
  friend class OpenSnapshot;

  Parts& parts_;
  StateBodies::Reader bodies_{parts_.bodies};
  std::unique_ptr<SqliteDatabase> database_;
};

class StateStore::OpenSnapshot final : public raft::Snapshot {
 public:
  // Reads within `moment`, which outlives it, or is its own.
  explicit OpenSnapshot(OpenMoment& moment, std::unique_ptr<OpenMoment> owned = nullptr)
      : parts_(moment.parts_), owned_(std::move(owned)), database_(*moment.database_) {}

  Result<void> open(GroupId group) {
    group_ = group;
    return noted(begin());
  }

  const raft::StateLabel& label() const override { return label_; }
  Result<raft::SnapshotChunk> read(std::uint64_t number) override {
    return noted(read_chunk(number));
  }
  Result<std::uint64_t> check_rest(std::uint64_t bytes_max) override {
    return noted(read_rest(bytes_max));
  }

 private:
  enum class Part { keys, tokens, end };

  template <typename T>
  Result<T> noted(Result<T> result) {
    if (!result) parts_.damage.note(group_, result.error());
    return result;
  }

  Result<void> begin() {
    TRY(SqliteStatement load, database_.prepare(sql::kLoadGroup));
    load.bind(1, group_.value);
    TRY(const bool is_row, load.step());
    snapshot::Header header{.limit = parts_.options.tokens_remembered, .configuration = {}};
    Bytes configuration = raft::encode(raft::Configuration{});
    if (is_row) {
      store_ = load.integer(1);
      header.index = load.integer(2);
      header.term = load.integer(3);
      configuration = load.bytes(4);
      header.digest = load.integer(5);
      header.tokens = load.integer(6);
    }
    load.reset();
    header.configuration = configuration;
    label_.index = raft::LogIndex(header.index);
    label_.term = raft::Term(header.term);
    TRY(label_.configuration, raft::decode_configuration(configuration));
    snapshot::append(ready_, header, checksum_);
    TRY(keys_, database_.prepare(sql::kWalkContent));
    keys_.bind(1, store_);
    TRY(tokens_, database_.prepare(sql::kWalkTokens));
    tokens_.bind(1, store_).bind(2, header.tokens % header.limit);
    return {};
  }

  Result<raft::SnapshotChunk> read_chunk(std::uint64_t number) {
    if (last_ && last_->number == number) return *last_;
    CHECK(number == (last_ ? last_->number + 1 : 0));
    CHECK(!last_ || !last_->is_last);
    // One byte more than fits shows that this chunk is not the last.
    std::size_t last_record = 0;
    while (part_ != Part::end && ready_.size() <= parts_.options.chunk_bytes) {
      last_record = ready_.size();
      TRY(fill());
    }
    std::size_t size = std::min(ready_.size(), parts_.options.chunk_bytes);
    // A large value that does not fit begins the next chunk. The receiver would write its first
    // part twice otherwise.
    const bool is_large = ready_.size() - last_record >= parts_.options.body_bytes_least;
    if (is_large && last_record > 0 && size < ready_.size()) size = last_record;
    last_ = raft::SnapshotChunk{.number = number,
                                .is_last = part_ == Part::end && size == ready_.size(),
                                .data = ready_.substr(0, size)};
    ready_.erase(0, size);
    CHECK(last_->is_last == (part_ == Part::end && ready_.empty()));
    return *last_;
  }

  // The sizes come first: they cost little, and may show that reading is of no use.
  Result<std::uint64_t> read_rest(std::uint64_t bytes_max) {
    TRY(SqliteStatement rows, database_.prepare(sql::kScanToEnd));
    const Bytes from = last_key_ + '\0';
    TRY(std::uint64_t bytes, disk_bytes_of_rows(rows.bind(1, store_).bind(2, from)));
    bytes += ready_.size() + (last_ ? last_->data.size() : 0);
    if (bytes > bytes_max) return bytes;
    TRY(for_each_row(rows, [&]() -> Result<void> {
      const auto value = value_of(rows);
      return value || value.error().code == kValueIsLost ? Result<void>() : value.error();
    }));
    TRY(SqliteStatement tokens, database_.prepare(sql::kWalkTokens));
    TRY(for_each_row(tokens.bind(1, store_).bind(2, std::uint64_t{0}), [] {}));
    // The receiver may delete its copy now. Values that it already has staged count too, because
    // this snapshot may never be finished.
    if (depends_on_peers_) {
      return Error{ErrorCode::unavailable,
                   "a value is not repaired yet, and a peer may have its last good copy"};
    }
    return bytes;
  }

  Result<Bytes> value_of(const SqliteStatement& row) {
    auto value = parts_.bodies.value_of(row, 2);
    if (value) parts_.pacer.add_bytes(value->size());
    if (value || !may_be_lost(row.bytes(0))) return value;
    TRY(const BodyReference body, decode_body_reference(row.bytes(2)));
    const DamagedValue damaged{store_, Bytes(row.bytes(0)), row.integer(1), body};
    auto copy = parts_.damage.repair(group_, damaged);
    const bool is_repaired = copy && !parts_.damage.file_error(damaged);
    const bool is_lost = !copy && copy.error().code == kValueIsLost;
    if (!is_repaired && !is_lost) depends_on_peers_ = true;
    return copy;
  }

  // A follower can still get the value from a peer that is down now, but a backup cannot. If only
  // this node's disk fails to read it, the snapshot waits. Otherwise the receiver would count as
  // caught up, and this replica could be removed with the last good copy. But the first
  // snapshot of an epoch cannot wait, because no client can delete the value before it has arrived.
  bool is_sent_as_lost(const Error& error) {
    if (error.code == kValueIsLost) return true;
    if (error.code != ErrorCode::unavailable || !owned_) return false;
    if (label_.term == raft::first_term_of(raft::epoch_of(label_.term))) {
      SOMETIMES(parts_.env.marks,
                "state: the first snapshot of an epoch left an unreadable value out");
      return true;
    }
    const auto body = decode_body_reference(keys_.bytes(2));
    return body && !parts_.damage.file_error({store_, last_key_, keys_.integer(1), *body});
  }

  Result<void> append_key() {
    CHECK(part_ == Part::keys);
    last_key_ = keys_.bytes(0);
    auto value = value_of(keys_);
    const bool is_lost = !value && is_sent_as_lost(value.error());
    if (!value && !is_lost) SOMETIMES(parts_.env.marks, "state: a snapshot waited for a value");
    if (is_lost) {
      TRY(const BodyReference body, decode_body_reference(keys_.bytes(2)));
      const std::string name = owned_ ? "" : parts_.damage.name_of(last_key_);
      value = packed(LostValue{body.size, body.checksum, name});
    }
    if (!value) return value.error();
    snapshot::append(ready_, snapshot::Key{keys_.integer(1), last_key_, *value, is_lost},
                     checksum_);
    return {};
  }

  // One more record.
  Result<void> fill() {
    CHECK(part_ != Part::end);
    SqliteStatement& rows = part_ == Part::keys ? keys_ : tokens_;
    TRY(const bool is_row, rows.step());
    if (is_row && part_ == Part::keys) {
      TRY(append_key());
    } else if (is_row) {
      snapshot::append(ready_,
                       snapshot::Token{.number = rows.integer(0),
                                       .outcome = rows.bytes(2),
                                       .token = rows.bytes(1)},
                       checksum_);
    } else if (part_ == Part::keys) {
      part_ = Part::tokens;
    } else {
      snapshot::append(ready_, snapshot::End{checksum_}, checksum_);
      part_ = Part::end;
    }
    return {};
  }

  Parts& parts_;
  const std::unique_ptr<OpenMoment> owned_;  // Null in a backup.
  SqliteDatabase& database_;                 // Its statements end before it.
  SqliteStatement keys_, tokens_;
  GroupId group_;
  std::uint64_t store_ = 0;  // No group has the store 0.
  Bytes last_key_;
  bool depends_on_peers_ = false;  // It has met a value that only a peer may have.
  raft::StateLabel label_;
  Part part_ = Part::keys;
  Bytes ready_;  // Of the stream, not yet in a chunk.
  std::uint64_t checksum_ = 0;
  std::optional<raft::SnapshotChunk> last_;
};

Result<std::unique_ptr<raft::Snapshot>> StateStore::OpenMoment::open(GroupId group) {
  auto snapshot = std::make_unique<OpenSnapshot>(*this);
  TRY(snapshot->open(group));
  return std::unique_ptr<raft::Snapshot>(std::move(snapshot));
}

Result<std::unique_ptr<StateStore::OpenMoment>> StateStore::begin_moment() {
  const auto check_limit = [this]() -> Result<void> {
    if (parts_->open_snapshots < parts_->options.snapshots_limit) return {};
    return Error{ErrorCode::unavailable,
                 fmt::format("{} snapshots are open", parts_->open_snapshots)};
  };
  TRY(check_limit());
  // It sees what is in the database.
  const auto saved = parts_->saver.save();
  if (!saved && saved.error().code == ErrorCode::no_space) {
    return Error{ErrorCode::unavailable, saved.error().message};
  }
  TRY(saved);
  TRY(check_limit());  // Others may have waited for the same save.
  auto moment = std::make_unique<OpenMoment>(*parts_);
  TRY(moment->begin());
  return moment;
}

// The caller's fiber ends with its client, and must not end inside the transaction of a save.
Result<std::unique_ptr<StateMoment>> StateStore::open_moment() {
  const auto begun = std::make_shared<Result<std::unique_ptr<OpenMoment>>>(
      Error{ErrorCode::unavailable, "the node is stopping"});
  (void)parts_->opener.join(Deadline::never());
  parts_->opener.spawn("moment", [this, begun] { *begun = begin_moment(); });
  (void)parts_->opener.join(Deadline::never());
  TRY(auto moment, std::move(*begun));
  return std::unique_ptr<StateMoment>(std::move(moment));
}

Result<std::unique_ptr<raft::Snapshot>> StateStore::open_snapshot(GroupId group) {
  auto begun = begin_moment();
  if (!begun) parts_->damage.note(group, begun.error());
  TRY(auto moment, std::move(begun));
  auto snapshot = std::make_unique<OpenSnapshot>(*moment, std::move(moment));
  TRY(snapshot->open(group));
  return std::unique_ptr<raft::Snapshot>(std::move(snapshot));
}

}  // namespace keelson::kv

// The rows of a group as entries read and write them: those in memory, and below them those in the
// database. For the state store alone.
#pragma once

#include <functional>
#include <map>
#include <memory>

#include "core/kv/group_machine.h"
#include "core/state/row_cache.h"
#include "core/state/state_bodies.h"
#include "core/state/state_store.h"
#include "core/state/state_unsaved.h"
#include "core/storage/sqlite_database.h"

namespace keelson::kv {

// The connection that applying and reading use, so that they do not wait for a transaction that
// saves. Whoever uses it holds the lock of what was applied.
class StateReader {
 public:
  StateReader(const StateStoreOptions& options, AppliedState& applied, StateBodies& bodies)
      : options_(options), applied_(applied), bodies_(bodies) {}

  // Suspends. Errors: io_error, corrupt.
  Result<void> open(SqliteFiles& files);

 private:
  friend class StoreRows;

  const StateStoreOptions& options_;
  AppliedState& applied_;
  StateBodies& bodies_;
  SqliteFiles* files_ = nullptr;              // Their pacer counts the rows in memory, too.
  std::unique_ptr<SqliteDatabase> database_;  // The statements end before it.
  SqliteStatement find_version_, find_value_, find_token_, scan_, scan_to_end_;
  SqliteStatement scan_backwards_, scan_from_end_;
  RowCache cache_{options_.cache_bytes / 8};
};

// The content of one store. What is written is in memory at once. REQUIRES: the lock of what was
// applied is held while it is used.
class StoreRows final : public Rows {
 public:
  // `entry` is what writes the rows, if an entry does; it outlives this.
  StoreRows(StateReader& reader, std::uint64_t store, EntryValues* entry = nullptr)
      : reader_(reader), applied_(reader.applied_), store_(store), entry_(entry) {}

  Result<std::optional<VersionedValue>> get(BytesView key) override;
  Result<std::optional<std::uint64_t>> version(BytesView key) override;
  Result<std::vector<Row>> scan(BytesView from, BytesView to, std::size_t limit) override;
  Result<std::vector<Row>> scan_heads(BytesView from, BytesView to, std::size_t limit,
                                      std::size_t value_bytes) override;
  Result<std::vector<Row>> scan_backwards(BytesView from, BytesView to, std::size_t limit,
                                          std::size_t value_bytes) override;
  Result<std::vector<RowSize>> scan_sizes(BytesView from, BytesView to, std::size_t limit) override;
  void put(BytesView key, VersionedValue value) override { write(key, std::move(value)); }
  void remove(BytesView key) override { write(key, std::nullopt); }
  Result<void> copy(BytesView from, BytesView to) override;
  void put_row(Row row) override;

  // These values, by their checksums, stand in for bodies that cannot be read. They outlive this.
  void use_copies(const std::map<std::uint64_t, Bytes>& copies) { copies_ = &copies; }
  // A damaged body fails a call with kValueIsLost, and one that cannot be read now with
  // unavailable. damaged() then says which it is.
  const std::optional<DamagedValue>& damaged() const { return damaged_; }
  // Scans mark such a row as lost instead, if this function returns true.
  void mark_as_lost_if(std::function<bool(const DamagedValue&)> is_lost) {
    is_lost_ = std::move(is_lost);
  }

  // The outcome of the token of this number, if it is this one. REQUIRES: it is remembered.
  Result<std::optional<BatchOutcome>> find_outcome(std::uint64_t number, BytesView token);
  // REQUIRES: the token of this number is remembered.
  Result<UnsavedRows::Token> token(std::uint64_t number);

 private:
  struct SavedRow {
    VersionedValue value;
    std::optional<BodyReference> body = {};  // If it is set, the value was not read yet.
  };

  class Cursor;

  Result<std::optional<VersionedValue>> find(BytesView key);
  template <typename Found, typename OfValue, typename OfBody>
  Result<std::vector<Found>> scan_as(Cursor& cursor, std::size_t limit, OfValue of_value,
                                     OfBody of_body);
  Result<std::vector<Row>> heads_at(Cursor& cursor, std::size_t limit, std::size_t value_bytes);
  const std::optional<VersionedValue>* find_unsaved(BytesView key) const;
  Result<std::optional<SavedRow>> find_saved(BytesView key);
  std::optional<BodySource> unsaved_source(BytesView key) const;
  std::optional<BodyReference> unread_body(BytesView key, const VersionedValue& unsaved) const;
  Result<VersionedValue> read_body(BytesView key, std::uint64_t version, const BodyReference& body);
  Result<Row> read_head(const Bytes& key, std::uint64_t version, const BodyReference& body,
                        std::size_t value_bytes);
  Result<std::optional<std::uint64_t>> saved_version(BytesView key);
  void remember(BytesView key, const RowCache::Row& row);
  bool is_only_unsaved(BytesView key);
  void write(BytesView key, std::optional<VersionedValue> value);

  StateReader& reader_;
  AppliedState& applied_;
  const std::uint64_t store_;
  EntryValues* const entry_;
  std::optional<DamagedValue> damaged_;
  const std::map<std::uint64_t, Bytes>* copies_ = nullptr;
  std::function<bool(const DamagedValue&)> is_lost_;
};

}  // namespace keelson::kv

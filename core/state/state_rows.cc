// Tested by tests/core/state/state_rows_test.cc, state_store_test.cc and state_properties_test.cc.
#include "core/state/state_rows.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/kv/command.h"
#include "core/kv/lost_value.h"
#include "core/state/state_schema.h"

namespace keelson::kv {

Result<void> StateReader::open(SqliteFiles& files) {
  files_ = &files;
  // The writer has half of the memory, and the cache of rows an eighth.
  TRY(database_, SqliteDatabase::open(files, {.cache_bytes = options_.cache_bytes / 8 * 3}));
  TRY(find_version_, database_->prepare(sql::kFindVersion));
  TRY(find_value_, database_->prepare(sql::kFindValue));
  TRY(find_token_, database_->prepare(sql::kFindToken));
  TRY(scan_, database_->prepare(sql::kScan));
  TRY(scan_to_end_, database_->prepare(sql::kScanToEnd));
  TRY(scan_backwards_, database_->prepare(sql::kScanBackwards));
  TRY(scan_from_end_, database_->prepare(sql::kScanFromEnd));
  return {};
}

// --- reading ---

const std::optional<VersionedValue>* StoreRows::find_unsaved(BytesView key) const {
  const auto* const newest = applied_.unsaved.find(store_, key);
  return newest != nullptr ? newest : applied_.saving.find(store_, key);
}

std::optional<BodySource> StoreRows::unsaved_source(BytesView key) const {
  const bool is_newest = applied_.unsaved.find(store_, key) != nullptr;
  return (is_newest ? applied_.unsaved : applied_.saving).source_of(store_, key);
}

// An unsaved row whose source is a reference has an empty value in memory.
std::optional<BodyReference> StoreRows::unread_body(BytesView key,
                                                    const VersionedValue& unsaved) const {
  const auto source = unsaved.value.empty() ? unsaved_source(key) : std::nullopt;
  if (!source || !std::holds_alternative<BodyReference>(*source)) return std::nullopt;
  return std::get<BodyReference>(*source);
}

Result<VersionedValue> StoreRows::read_body(BytesView key, std::uint64_t version,
                                            const BodyReference& body) {
  auto value = reader_.bodies_.read(body);
  if (value) return VersionedValue{*std::move(value), version};
  if (!may_be_lost(key)) return value.error();
  if (copies_ != nullptr && copies_->contains(body.checksum)) {
    return VersionedValue{copies_->at(body.checksum), version};
  }
  damaged_ = DamagedValue{store_, Bytes(key), version, body};
  const bool is_damaged = value.error().code == ErrorCode::corrupt;
  return Error{is_damaged ? kValueIsLost : ErrorCode::unavailable, value.error().message};
}

Result<std::optional<VersionedValue>> StoreRows::get(BytesView key) {
  reader_.files_->yield_if_due();
  auto found = find(key);
  if (found && *found) reader_.files_->count_bytes((*found)->value.size());
  return found;
}

Result<std::optional<VersionedValue>> StoreRows::find(BytesView key) {
  if (const auto* const unsaved = find_unsaved(key)) {
    const auto body = *unsaved ? unread_body(key, **unsaved) : std::nullopt;
    if (!body) return *unsaved;
    TRY(VersionedValue value, read_body(key, (*unsaved)->version, *body));
    return std::optional(std::move(value));
  }
  if (const auto known = reader_.cache_.find(store_, key)) {
    if (!known->version) return std::optional<VersionedValue>();
    if (known->value) {
      return std::optional<VersionedValue>({Bytes(*known->value), *known->version});
    }
  }
  TRY(auto&& row, find_saved(key));
  if (row && row->body) {
    TRY(row->value, read_body(key, row->value.version, *row->body));
  }
  remember(key, row ? RowCache::Row{row->value.version, row->value.value} : RowCache::Row{});
  return row ? std::optional(std::move(row->value)) : std::nullopt;
}

void StoreRows::remember(BytesView key, const RowCache::Row& row) {
  // The saver writes the clock's row without write(), so nothing would remove it from the cache.
  if (key != kClockRow) reader_.cache_.remember(store_, key, row);
}

Result<std::optional<StoreRows::SavedRow>> StoreRows::find_saved(BytesView key) {
  CHECK(applied_.lock.is_held());
  SqliteStatement& row = reader_.find_value_;
  const StatementUse use(row);
  row.bind(1, store_).bind(2, key);
  TRY(const bool is_row, row.step());
  if (!is_row) return std::optional<SavedRow>();
  SavedRow found{.value = {.value = {}, .version = row.integer(0)}};
  if (row.is_text(1)) {
    TRY(found.body, decode_body_reference(row.bytes(1)));
  } else {
    found.value.value = row.bytes(1);
  }
  return std::optional(std::move(found));
}

Result<std::optional<std::uint64_t>> StoreRows::version(BytesView key) {
  if (const auto* const unsaved = find_unsaved(key)) {
    return *unsaved ? std::optional((*unsaved)->version) : std::nullopt;
  }
  if (const auto known = reader_.cache_.find(store_, key)) return known->version;
  TRY(const std::optional<std::uint64_t> version, saved_version(key));
  remember(key, {.version = version});
  return version;
}

Result<std::optional<std::uint64_t>> StoreRows::saved_version(BytesView key) {
  CHECK(applied_.lock.is_held());
  SqliteStatement& row = reader_.find_version_;
  const StatementUse use(row);
  row.bind(1, store_).bind(2, key);
  TRY(const bool is_row, row.step());
  return is_row ? std::optional(row.integer(0)) : std::nullopt;
}

Result<std::optional<BatchOutcome>> StoreRows::find_outcome(std::uint64_t number, BytesView token) {
  TRY(const UnsavedRows::Token found, this->token(number));
  return found.token == token ? decode_batch_result(found.outcome).outcome : std::nullopt;
}

Result<UnsavedRows::Token> StoreRows::token(std::uint64_t number) {
  CHECK(applied_.lock.is_held());
  for (const Unsaved* const rows : {&applied_.unsaved, &applied_.saving}) {
    const UnsavedRows::Token* const unsaved = rows->find_token(store_, number);
    if (unsaved != nullptr) return *unsaved;
  }
  SqliteStatement& row = reader_.find_token_;
  const StatementUse use(row);
  row.bind(1, store_).bind(2, number % reader_.options_.tokens_remembered);
  TRY(const bool is_row, row.step());
  if (is_row) return UnsavedRows::Token{number, Bytes(row.bytes(0)), Bytes(row.bytes(1))};
  return Error{ErrorCode::corrupt, fmt::format("{}/state.db: token {} of store {} is missing",
                                               reader_.options_.folder, number, store_)};
}

// --- writing ---

bool StoreRows::is_only_unsaved(BytesView key) {
  if (applied_.unsaved.find(store_, key) == nullptr) return false;
  if (applied_.saving.find(store_, key) != nullptr) return false;
  const auto saved = saved_version(key);
  return saved && !*saved;  // If it cannot be said, the removal is noted.
}

// A body stays where it is: to delete an object that a reader still sees must not cost as much room
// as to store it, or a full disk could take no deletes. It is not even read, so that a replica
// whose copy is damaged applies the write like all others.
Result<void> StoreRows::copy(BytesView from, BytesView to) {
  std::optional<VersionedValue> value;
  std::optional<BodySource> source;
  if (const auto* const unsaved = find_unsaved(from)) {
    value = *unsaved;
    source = unsaved_source(from);
  } else {
    TRY(auto row, find_saved(from));
    if (row) value = std::move(row->value);
    if (row && row->body) source = *row->body;
  }
  if (!value) return {};
  CHECK(may_be_lost(to) || !source);
  reader_.cache_.forget(store_, to);
  applied_.unsaved.put(store_, to, std::move(value), source);
  return {};
}

void StoreRows::put_row(Row row) {
  CHECK(applied_.lock.is_held() && store_ > 0);
  LostValue lost;
  if (!row.is_lost || !unpack(row.value.value, lost)) return put(row.key, std::move(row.value));
  reader_.cache_.forget(store_, row.key);
  applied_.unsaved.put(store_, row.key, VersionedValue{{}, row.value.version},
                       BodyReference{{}, lost.size, lost.checksum});
}

void StoreRows::write(BytesView key, std::optional<VersionedValue> value) {
  CHECK(applied_.lock.is_held() && store_ > 0);
  reader_.cache_.forget(store_, key);
  if (!value) applied_.has_removed = true;
  if (entry_ != nullptr && applied_.listener != nullptr && is_user_key(key)) {
    applied_.listener->on_write(key, value ? &*value : nullptr);
  }
  ChangedKeys* const changed = applied_.changed;
  if (changed != nullptr && entry_ != nullptr && entry_->group() == changed->group) {
    if (is_user_key(key) && changed->range.contains(key)) changed->keys.emplace(key);
    if (value && key.starts_with(kTokenRows)) changed->token_rows.emplace(key);
  }
  // A queue's rows come and go: what the database has never seen leaves no trace in memory, which
  // every scan would have to pass over.
  if (!value && is_only_unsaved(key)) return applied_.unsaved.forget(store_, key);
  std::optional<BodySource> source;
  if (entry_ != nullptr && value && value->value.size() >= reader_.options_.body_bytes_least &&
      may_be_lost(key)) {
    source = entry_->find(value->value);
  }
  applied_.unsaved.put(store_, key, std::move(value), source);
}

}  // namespace keelson::kv

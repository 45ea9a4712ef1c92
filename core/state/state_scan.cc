// Scans of StoreRows: they merge the rows in memory with those of the database, one by one.
// Tested by tests/core/state/state_rows_test.cc and state_properties_test.cc.
#include <array>
#include <utility>

#include "core/state/state_rows.h"

namespace keelson::kv {

// Visits each key of a range once, with its newest row or removal.
//
// The lock keeps the unsaved rows as they are. But a save may end whenever the cursor suspends. Its
// rows leave memory then, and a running statement does not see them, so the cursor seeks again.
class StoreRows::Cursor {
 public:
  using Content = UnsavedRows::Content;

  Cursor(StoreRows& rows, BytesView from, BytesView to)
      : rows_(rows),
        key_(from),
        to_(to),
        saved_(to.empty() ? rows.reader_.scan_to_end_ : rows.reader_.scan_) {}

  // Moves to the first key, or to the next. Returns false at the end.
  Result<bool> next() {
    if (!std::exchange(has_begun_, true)) {
      TRY(seek(key_));
    } else if (has_save_ended()) {
      TRY(seek(key_ + '\0'));
    } else {
      TRY(pass_key());
      if (has_save_ended()) TRY(seek(key_ + '\0'));
    }
    return choose_row();
  }

  const Bytes& key() const { return key_; }
  // Returns null if the row is that of saved(). It is valid until the caller suspends.
  const std::optional<VersionedValue>* unsaved() const { return unsaved_; }
  const SqliteStatement& saved() const { return saved_; }

 private:
  struct Layer {
    Content::const_iterator at = {};
    Content::const_iterator end = {};
  };

  bool has_save_ended() const { return was_saving_ && rows_.applied_.saving.is_empty(); }

  Result<void> seek(BytesView from) {
    do {
      saved_.reset();
      from_ = from;
      was_saving_ = !rows_.applied_.saving.is_empty();
      saved_.bind(1, rows_.store_).bind(2, from_);
      if (!to_.empty()) saved_.bind(3, to_);
      TRY(has_saved_, saved_.step());
    } while (has_save_ended());
    layers_ = {layer_of(rows_.applied_.unsaved), layer_of(rows_.applied_.saving)};
    return {};
  }

  Layer layer_of(const Unsaved& rows) const {
    const auto store = rows.stores().find(rows_.store_);
    if (store == rows.stores().end()) return {};
    return {store->second.content.lower_bound(from_), store->second.content.end()};
  }

  Result<void> pass_key() {
    for (Layer& layer : layers_) {
      if (layer.at != layer.end && layer.at->first == key_) ++layer.at;
    }
    if (has_saved_ && (unsaved_ == nullptr || saved_.bytes(0) == key_)) {
      TRY(has_saved_, saved_.step());
    } else {
      rows_.reader_.files_->yield_if_due();
    }
    return {};
  }

  bool choose_row() {
    const Content::value_type* first = nullptr;
    for (const Layer& layer : layers_) {
      if (layer.at == layer.end || (!to_.empty() && layer.at->first >= to_)) continue;
      if (first == nullptr || layer.at->first < first->first) first = &*layer.at;
    }
    if (first != nullptr && (!has_saved_ || first->first <= saved_.bytes(0))) {
      key_ = first->first;
      unsaved_ = &first->second;
      return true;
    }
    unsaved_ = nullptr;
    if (has_saved_) key_ = saved_.bytes(0);
    return has_saved_;
  }

  StoreRows& rows_;
  Bytes key_;
  Bytes from_;  // The statement refers to it.
  const BytesView to_;
  SqliteStatement& saved_;
  const StatementUse use_{saved_};
  std::array<Layer, 2> layers_;  // The newer one is first.
  const std::optional<VersionedValue>* unsaved_ = nullptr;
  bool has_begun_ = false;
  bool has_saved_ = false;  // The statement stands on a row.
  bool was_saving_ = false;
};

// The two functions make the second member of a Found, from memory and from the database.
template <typename Found, typename OfUnsaved, typename OfSaved>
Result<std::vector<Found>> StoreRows::scan_as(BytesView from, BytesView to, std::size_t limit,
                                              OfUnsaved of_unsaved, OfSaved of_saved) {
  CHECK(applied_.lock.is_held());
  std::vector<Found> found;
  Cursor cursor(*this, from, to);
  while (found.size() < limit) {
    TRY(const bool is_key, cursor.next());
    if (!is_key) break;
    if (cursor.unsaved() == nullptr) {
      TRY(auto value, of_saved(cursor.saved()));
      found.push_back({cursor.key(), std::move(value)});
    } else if (const auto& value = *cursor.unsaved()) {
      found.push_back({cursor.key(), of_unsaved(*value)});
    } else {
      ++applied_.removals_passed;
    }
  }
  return found;
}

Result<std::vector<Row>> StoreRows::scan(BytesView from, BytesView to, std::size_t limit) {
  return scan_heads(from, to, limit, SIZE_MAX);
}

Result<std::vector<Row>> StoreRows::scan_heads(BytesView from, BytesView to, std::size_t limit,
                                               std::size_t value_bytes) {
  const auto of_unsaved = [&](const VersionedValue& row) {
    VersionedValue head{row.value.substr(0, value_bytes), row.version};
    reader_.files_->count_bytes(head.value.size());
    return head;
  };
  const auto of_saved = [&](const SqliteStatement& row) -> Result<VersionedValue> {
    const std::uint64_t version = row.integer(1);
    if (value_bytes == 0 || !row.is_text(2)) {
      const BytesView value = row.bytes(2);
      reader_.files_->count_bytes(value.size());
      return VersionedValue{Bytes(value.substr(0, value_bytes)), version};
    }
    TRY(Bytes body, reader_.bodies_.value_of(row, 2));  // Its checksum covers all of it.
    reader_.files_->count_bytes(body.size());
    if (body.size() > value_bytes) return VersionedValue{body.substr(0, value_bytes), version};
    return VersionedValue{std::move(body), version};
  };
  return scan_as<Row>(from, to, limit, of_unsaved, of_saved);
}

Result<std::vector<RowSize>> StoreRows::scan_sizes(BytesView from, BytesView to,
                                                   std::size_t limit) {
  const auto of_unsaved = [](const VersionedValue& value) { return value.value.size(); };
  const auto of_saved = [](const SqliteStatement& row) -> Result<std::size_t> {
    if (!row.is_text(2)) return row.bytes(2).size();
    TRY(const BodyReference body, decode_body_reference(row.bytes(2)));
    return std::size_t{body.size};
  };
  TRY(auto sizes, scan_as<RowSize>(from, to, limit, of_unsaved, of_saved));
  for (RowSize& size : sizes) size.bytes += size.key.size();
  return sizes;
}

}  // namespace keelson::kv

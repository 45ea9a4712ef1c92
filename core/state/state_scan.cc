// Scans of StoreRows: they merge the rows in memory with those of the database, one by one.
// Tested by tests/core/state/state_rows_test.cc and state_properties_test.cc.
#include <array>
#include <iterator>
#include <utility>

#include "core/kv/lost_value.h"
#include "core/state/state_rows.h"

namespace keelson::kv {

// Visits each key of a range once, in either direction, with its newest row or removal.
//
// The lock keeps the unsaved rows as they are. But a save may end whenever the cursor suspends. Its
// rows leave memory then, and a running statement does not see them, so the cursor seeks again.
class StoreRows::Cursor {
 public:
  using Content = UnsavedRows::Content;

  Cursor(StoreRows& rows, BytesView from, BytesView to, bool is_backward = false)
      : rows_(rows),
        is_backward_(is_backward),
        from_(from),
        to_(to),
        saved_(&statement_of(rows.reader_)) {}
  ~Cursor() { saved_->reset(); }
  Cursor(const Cursor&) = delete;
  Cursor& operator=(const Cursor&) = delete;

  // Moves to the first key, or to the next. Returns false at the end.
  Result<bool> next() {
    if (!std::exchange(has_begun_, true)) {
      TRY(seek());
    } else if (has_save_ended()) {
      TRY(seek_past_key());
    } else {
      TRY(pass_key());
      if (has_save_ended()) TRY(seek_past_key());
    }
    return choose_row();
  }

  const Bytes& key() const { return key_; }
  // Returns null if the row is that of saved(). It is valid until the caller suspends.
  const std::optional<VersionedValue>* unsaved() const { return unsaved_; }
  const SqliteStatement& saved() const { return *saved_; }

 private:
  // The unsaved rows of the range that were not visited yet.
  struct Layer {
    Content::const_iterator begin = {};
    Content::const_iterator end = {};
  };

  SqliteStatement& statement_of(StateReader& reader) const {
    if (is_backward_) return to_.empty() ? reader.scan_from_end_ : reader.scan_backwards_;
    return to_.empty() ? reader.scan_to_end_ : reader.scan_;
  }

  bool comes_before(BytesView one, BytesView other) const {
    return is_backward_ ? other < one : one < other;
  }

  // Returns null if the layer has no more rows in the range.
  const Content::value_type* next_of(const Layer& layer) const {
    if (layer.begin == layer.end) return nullptr;
    const Content::value_type& row = is_backward_ ? *std::prev(layer.end) : *layer.begin;
    const bool is_in_range = is_backward_ ? row.first >= from_ : to_.empty() || row.first < to_;
    return is_in_range ? &row : nullptr;
  }

  bool has_save_ended() const { return was_saving_ && rows_.applied_.saving.is_empty(); }

  Result<void> seek_past_key() {
    saved_->reset();
    if (!is_backward_) {
      from_ = key_ + '\0';
      return seek();
    }
    // A range without an end has one now, which takes another statement.
    to_ = key_;
    saved_ = &statement_of(rows_.reader_);
    return seek();
  }

  Result<void> seek() {
    do {
      saved_->reset();
      was_saving_ = !rows_.applied_.saving.is_empty();
      saved_->bind(1, rows_.store_).bind(2, from_);
      if (!to_.empty()) saved_->bind(3, to_);
      TRY(has_saved_, saved_->step());
    } while (has_save_ended());
    layers_ = {layer_of(rows_.applied_.unsaved), layer_of(rows_.applied_.saving)};
    return {};
  }

  Layer layer_of(const Unsaved& rows) const {
    const auto store = rows.stores().find(rows_.store_);
    if (store == rows.stores().end()) return {};
    const Content& content = store->second.content;
    if (!is_backward_) return {content.lower_bound(from_), content.end()};
    return {content.begin(), to_.empty() ? content.end() : content.lower_bound(to_)};
  }

  Result<void> pass_key() {
    for (Layer& layer : layers_) {
      const Content::value_type* const row = next_of(layer);
      if (row == nullptr || row->first != key_) continue;
      if (is_backward_) {
        --layer.end;
      } else {
        ++layer.begin;
      }
    }
    if (has_saved_ && (unsaved_ == nullptr || saved_->bytes(0) == key_)) {
      TRY(has_saved_, saved_->step());
    } else {
      rows_.reader_.files_->yield_if_due();
    }
    return {};
  }

  bool choose_row() {
    const Content::value_type* first = nullptr;
    for (const Layer& layer : layers_) {
      const Content::value_type* const row = next_of(layer);
      if (row == nullptr) continue;
      if (first == nullptr || comes_before(row->first, first->first)) first = row;
    }
    if (first != nullptr && (!has_saved_ || !comes_before(saved_->bytes(0), first->first))) {
      key_ = first->first;
      unsaved_ = &first->second;
      return true;
    }
    unsaved_ = nullptr;
    if (has_saved_) key_ = saved_->bytes(0);
    return has_saved_;
  }

  StoreRows& rows_;
  const bool is_backward_;
  Bytes key_;
  Bytes from_, to_;  // The statement refers to them.
  SqliteStatement* saved_;
  std::array<Layer, 2> layers_;  // The newer one is first.
  const std::optional<VersionedValue>* unsaved_ = nullptr;
  bool has_begun_ = false;
  bool has_saved_ = false;  // The statement stands on a row.
  bool was_saving_ = false;
};

// The two functions make a Found: from a value that is at hand, and from a body that was not read.
template <typename Found, typename OfValue, typename OfBody>
Result<std::vector<Found>> StoreRows::scan_as(Cursor& cursor, std::size_t limit, OfValue of_value,
                                              OfBody of_body) {
  CHECK(applied_.lock.is_held());
  std::vector<Found> found;
  while (found.size() < limit) {
    TRY(const bool is_key, cursor.next());
    if (!is_key) break;
    std::uint64_t version = 0;
    BytesView value;
    std::optional<BodyReference> body;
    if (cursor.unsaved() == nullptr) {
      version = cursor.saved().integer(1);
      const bool is_reference = cursor.saved().is_text(2);
      value = cursor.saved().bytes(2);
      if (is_reference) {
        TRY(body, decode_body_reference(value));
      }
    } else if (const auto& row = *cursor.unsaved()) {
      version = row->version;
      value = row->value;
      body = unread_body(cursor.key(), *row);
    } else {
      ++applied_.removals_passed;
      continue;
    }
    if (body) {
      TRY(found.emplace_back(), of_body(cursor.key(), version, *body));
    } else {
      found.push_back(of_value(cursor.key(), version, value));
    }
  }
  return found;
}

Result<std::vector<Row>> StoreRows::scan(BytesView from, BytesView to, std::size_t limit) {
  return scan_heads(from, to, limit, SIZE_MAX);
}

Result<std::vector<Row>> StoreRows::scan_heads(BytesView from, BytesView to, std::size_t limit,
                                               std::size_t value_bytes) {
  Cursor cursor(*this, from, to);
  return heads_at(cursor, limit, value_bytes);
}

Result<std::vector<Row>> StoreRows::scan_backwards(BytesView from, BytesView to, std::size_t limit,
                                                   std::size_t value_bytes) {
  Cursor cursor(*this, from, to, /*is_backward=*/true);
  return heads_at(cursor, limit, value_bytes);
}

Result<std::vector<Row>> StoreRows::heads_at(Cursor& cursor, std::size_t limit,
                                             std::size_t value_bytes) {
  const auto of_value = [&](const Bytes& key, std::uint64_t version, BytesView value) {
    reader_.files_->count_bytes(value.size());
    return Row{key, {Bytes(value.substr(0, value_bytes)), version}};
  };
  const auto of_body = [&](const Bytes& key, std::uint64_t version, const BodyReference& body) {
    return read_head(key, version, body, value_bytes);
  };
  return scan_as<Row>(cursor, limit, of_value, of_body);
}

Result<Row> StoreRows::read_head(const Bytes& key, std::uint64_t version, const BodyReference& body,
                                 std::size_t value_bytes) {
  if (value_bytes == 0) return Row{key, {{}, version}};
  auto whole = read_body(key, version, body);  // Its checksum covers all of it.
  reader_.files_->count_bytes(body.size);
  if (!whole) {
    if (!damaged_ || !is_lost_ || !is_lost_(*damaged_)) return whole.error();
    damaged_.reset();
    return Row{key, {packed(LostValue{body.size, body.checksum}), version}, true};
  }
  if (body.size > value_bytes) return Row{key, {whole->value.substr(0, value_bytes), version}};
  return Row{key, *std::move(whole)};
}

Result<std::vector<RowSize>> StoreRows::scan_sizes(BytesView from, BytesView to,
                                                   std::size_t limit) {
  const auto of_value = [](const Bytes& key, std::uint64_t /*version*/, BytesView value) {
    return RowSize{key, key.size() + value.size()};
  };
  const auto of_body = [](const Bytes& key, std::uint64_t /*version*/, const BodyReference& body) {
    return Result<RowSize>(RowSize{key, key.size() + body.size});
  };
  Cursor cursor(*this, from, to);
  return scan_as<RowSize>(cursor, limit, of_value, of_body);
}

}  // namespace keelson::kv

// Scans of StoreRows: they merge the rows in memory with those of the database, one by one.
// Tested by tests/core/state/state_rows_test.cc and state_properties_test.cc.
#include <array>
#include <utility>

#include "core/kv/lost_value.h"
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

// The two functions make a Found: from a value that is at hand, and from a body that was not read.
template <typename Found, typename OfValue, typename OfBody>
Result<std::vector<Found>> StoreRows::scan_as(BytesView from, BytesView to, std::size_t limit,
                                              OfValue of_value, OfBody of_body) {
  CHECK(applied_.lock.is_held());
  std::vector<Found> found;
  Cursor cursor(*this, from, to);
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
  const auto of_value = [&](const Bytes& key, std::uint64_t version, BytesView value) {
    reader_.files_->count_bytes(value.size());
    return Row{key, {Bytes(value.substr(0, value_bytes)), version}};
  };
  const auto of_body = [&](const Bytes& key, std::uint64_t version, const BodyReference& body) {
    return read_head(key, version, body, value_bytes);
  };
  return scan_as<Row>(from, to, limit, of_value, of_body);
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
  return scan_as<RowSize>(from, to, limit, of_value, of_body);
}

}  // namespace keelson::kv

// Tested by tests/core/dynamodb/query_test.cc and tests/core/dynamodb/backward_scan_test.cc.
#include "core/dynamodb/store/row_pages.h"

#include <algorithm>
#include <utility>

#include "core/base/check.h"
#include "core/dynamodb/store/index_entries.h"
#include "core/dynamodb/values/attribute_json.h"
#include "core/dynamodb/values/item_record.h"
#include "core/runtime/knob.h"

namespace keelson::api::dynamodb {

namespace {

constexpr Knob<std::size_t> kRowsAtOnce{"dynamodb.row_pages.rows_at_once", 256, 2};
constexpr Knob<std::size_t> kFetchedBytes{"dynamodb.row_pages.fetched_bytes", 1 << 20, 256};
// Looking for fewer would take more steps.
constexpr Knob<std::size_t> kLastRowsMin{"dynamodb.row_pages.last_rows_min", 16, 1};
// Each takes several reads, and the page must end in time.
constexpr Knob<std::size_t> kLostItemsMax{"dynamodb.row_pages.lost_items_max", 256, 1};

class PageReader {
 public:
  PageReader(const Context& context, const RowRequest& request, Deadline deadline)
      : context_(context), request_(request), deadline_(deadline) {}

  Outcome<RowPage> read() {
    for (const kv::KeyRange& range : request_.ranges) {
      const auto done = request_.is_forward ? read_forwards(range) : read_backwards(range);
      // The next page meets the damage again.
      const bool ends_page =
          !done && done.error().type == ErrorType::internal_server_error && !page_.rows.empty();
      if (!ends_page) TRY(done);
      page_.is_cut = page_.is_cut || ends_page;
      if (page_.is_cut) break;
    }
    return std::move(page_);
  }

 private:
  std::size_t rows_wanted() const {
    return std::min(kRowsAtOnce(), request_.rows_max - page_.rows.size());
  }

  Outcome<void> read_forwards(const kv::KeyRange& range) {
    Bytes from = range.from;
    while (from < range.to && !page_.is_cut) {
      TRY(kv::ScanReply reply, context_.store.scan_around_lost({.from = from,
                                                                .to = range.to,
                                                                .rows_limit = rows_wanted(),
                                                                .value_octets = kScannedOctets},
                                                               deadline_));
      TRY(add(std::move(reply.rows)));
      from = std::move(reply.covered_to);
    }
    return {};
  }

  Outcome<void> read_backwards(const kv::KeyRange& range) {
    kv::KeyRange left = range;
    while (left.from < left.to && !page_.is_cut) {
      TRY(kv::ScanReply reply, context_.store.scan_around_lost({.from = left.from,
                                                                .to = left.to,
                                                                .rows_limit = rows_wanted(),
                                                                .value_octets = kScannedOctets,
                                                                .is_backward = true},
                                                               deadline_));
      if (!reply.is_backward) return read_by_bisection(std::move(left));
      TRY(add(std::move(reply.rows)));
      left.to = std::move(reply.covered_to);
    }
    return {};
  }

  // A leader of a release before 0.10.0 scans forwards only.
  Outcome<void> read_by_bisection(kv::KeyRange left) {
    while (left.from < left.to && !page_.is_cut) {
      TRY(LastRows last, scan_last(context_, left, std::max(kLastRowsMin(), rows_wanted()),
                                   kScannedOctets, deadline_));
      std::reverse(last.rows.begin(), last.rows.end());
      TRY(add(std::move(last.rows)));
      left.to = std::move(last.from);
    }
    return {};
  }

  Outcome<void> add(std::vector<kv::ScannedRow> rows) {
    for (std::size_t i = 0; i < rows.size() && !page_.is_cut; ++i) {
      if (rows[i].value.value.size() == kScannedOctets) TRY(fetch_from(i, rows));
      if (rows[i].value.version != 0 && is_lost_row(rows[i].value)) TRY(replace_lost(rows[i]));
      if (rows[i].value.value.empty()) continue;  // It is lost, or was deleted meanwhile.
      auto item = decode_item(rows[i].value.value);
      if (!item) return internal_error(item.error().message);
      page_.bytes += size_of(*item);
      page_.rows.push_back(*std::move(item));
      page_.is_cut = page_.rows.size() == request_.rows_max || page_.bytes >= request_.bytes_max;
    }
    return {};
  }

  // Makes an index entry anew from its item.
  Outcome<void> replace_lost(kv::ScannedRow& row) {
    if (request_.space == nullptr) return internal_error("The stored data is damaged.");
    const auto& [table, index] = *request_.space;
    const auto key = request_.space->attributes_in(row.key);
    if (!key) return internal_error(key.error().message);
    const Bytes item_key = RowSpace{table}.row_key(*key);
    TRY(const auto found, context_.store.get_around_lost({item_key}, deadline_));
    if (!found[0]) return {};
    if (is_lost_row(*found[0])) {
      TRY(meet_lost_item(context_, table, *key, found[0]->version, page_, deadline_));
      if (page_.is_cut || page_.lost.size() < kLostItemsMax()) return {};
      page_.is_cut = true;
      page_.end = *key;
      return {};
    }
    const auto item = decode_item(found[0]->value);
    if (!item) return internal_error(item.error().message);
    const auto rebuilt = index == nullptr ? std::optional(*item) : entry_of(table, *index, *item);
    if (rebuilt && request_.space->row_key(*rebuilt) == row.key)
      row.value.value = encode_item(*rebuilt);
    return {};
  }

  // The whole of the long rows from the i-th on, as many as may be needed.
  Outcome<void> fetch_from(std::size_t i, std::vector<kv::ScannedRow>& rows) {
    std::vector<std::size_t> fetched;
    std::vector<Bytes> keys;
    std::size_t bytes = 0;
    for (; i < rows.size() && bytes < kFetchedBytes(); ++i) {
      if (is_lost_row(rows[i].value)) continue;
      const auto size = size_of_record(rows[i].value.value);
      if (!size) return internal_error(size.error().message);
      bytes += *size;
      if (rows[i].value.value.size() != kScannedOctets) continue;
      fetched.push_back(i);
      keys.push_back(rows[i].key);
    }
    TRY(auto values, context_.store.get_around_lost(keys, deadline_));
    for (std::size_t n = 0; n < fetched.size(); ++n) {
      rows[fetched[n]].value = values[n] ? *std::move(values[n]) : kv::VersionedValue();
    }
    return {};
  }

  const Context& context_;
  const RowRequest& request_;
  const Deadline deadline_;
  RowPage page_;
};

}  // namespace

Outcome<void> meet_lost_item(const Context& context, const Table& table, Item key,
                             std::uint64_t version, RowPage& page, Deadline deadline) {
  TRY(const bool is_accepted,
      context.store.is_loss_accepted(RowSpace{table}.row_key(key), version, deadline));
  if (is_accepted) {
    page.lost.push_back(std::move(key));
    return {};
  }
  page.is_cut = true;
  if (!page.rows.empty()) return {};
  std::string name = "The item ";
  append_json(name, key);
  return internal_error(kv::stopped_at_loss(name));
}

Outcome<RowPage> read_rows(const Context& context, const RowRequest& request, Deadline deadline) {
  return PageReader(context, request, deadline).read();
}

// As fractions in base 256: the sum, halved.
Bytes middle_of(BytesView from, BytesView to) {
  CHECK(from < to);
  const std::size_t size = std::max(from.size(), to.size()) + 1;
  const auto digit = [](BytesView octets, std::size_t place) {
    return place < octets.size() ? static_cast<unsigned char>(octets[place]) : 0u;
  };
  std::vector<unsigned> sum(size + 1);  // sum[0] is the carry.
  for (std::size_t place = size; place-- > 0;) {
    const unsigned total = digit(from, place) + digit(to, place) + sum[place + 1];
    sum[place + 1] = total % 256;
    sum[place] = total / 256;
  }
  Bytes middle;
  unsigned rest = sum[0];
  for (std::size_t place = 0; place < size; ++place) {
    const unsigned digits = rest * 256 + sum[place + 1];
    middle += static_cast<char>(digits / 2);
    rest = digits % 2;
  }
  // Zeros at the end would put it behind a key without them.
  while (middle.size() > from.size() && middle.back() == '\0') middle.pop_back();
  return middle > from ? middle : Bytes(from) + '\0';
}

namespace {

class LastRowsFinder {
 public:
  LastRowsFinder(const Context& context, const kv::KeyRange& range, std::size_t rows_limit,
                 Deadline deadline)
      : context_(context), range_(range), rows_limit_(rows_limit), deadline_(deadline) {}

  Outcome<LastRows> find(std::size_t value_octets) {
    Bytes from = range_.from;
    while (true) {
      TRY(from, find_beginning(std::move(from)));
      // Somebody may have written more rows meanwhile.
      TRY(std::vector<kv::ScannedRow> rows, scan(from, value_octets));
      if (rows.size() <= rows_limit_) return LastRows{std::move(rows), std::move(from)};
    }
  }

 private:
  // Where the last rows begin, few enough of them.
  Outcome<Bytes> find_beginning(Bytes from) {
    Bytes end = range_.to;  // There is no row at or behind it.
    TRY(std::vector<kv::ScannedRow> rows, scan(from, 0));
    while (rows.size() > rows_limit_) {
      const Bytes last_seen = rows.back().key;
      from = middle_of(last_seen, end);
      TRY(rows, scan(from, 0));
      if (!rows.empty()) continue;
      end = std::exchange(from, last_seen);
      TRY(rows, scan(from, 0));
    }
    return from;
  }

  // All rows from `from` on, or one more than the limit.
  Outcome<std::vector<kv::ScannedRow>> scan(Bytes from, std::size_t value_octets) {
    std::vector<kv::ScannedRow> rows;
    while (from < range_.to && rows.size() <= rows_limit_) {
      TRY(kv::ScanReply reply,
          context_.store.scan_around_lost({.from = from,
                                           .to = range_.to,
                                           .rows_limit = rows_limit_ + 1 - rows.size(),
                                           .value_octets = value_octets},
                                          deadline_));
      for (kv::ScannedRow& row : reply.rows) rows.push_back(std::move(row));
      from = std::move(reply.covered_to);
    }
    return rows;
  }

  const Context& context_;
  const kv::KeyRange& range_;
  const std::size_t rows_limit_;
  const Deadline deadline_;
};

}  // namespace

Outcome<LastRows> scan_last(const Context& context, const kv::KeyRange& range,
                            std::size_t rows_limit, std::size_t value_octets, Deadline deadline) {
  return LastRowsFinder(context, range, rows_limit, deadline).find(value_octets);
}

}  // namespace keelson::api::dynamodb

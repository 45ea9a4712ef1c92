// Tested by tests/core/dynamodb/backward_scan_test.cc.
#include "core/dynamodb/store/backward_scan.h"

#include <algorithm>
#include <utility>

#include "core/base/check.h"

namespace keelson::api::dynamodb {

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

// Ages: how old data is at least. Whatever deletes data for its age asks this.
//
// Data counts its age from its stamp. A stamp may be too early, as when a slow clock and a right
// one start together. When the date is then put right, the log's time leaps, which must not age
// that data. So each span with such stamps is recorded as a *doubt* (doubts.h), in one row:
//
//   "date/doubts" = count:u64 (from_ms:u64 dates_from_ms:u64 seen_ms:u64 end_ms:u64)*
//
// Data from outside all doubts has the plain age, so a leap ages it at once.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "core/kv/store.h"

namespace keelson::date {

// The log ran at the true rate from `from_ms` to `seen_ms`, and the true date was then `end_ms` at
// the latest. So the log's time from `seen_ms` to `end_ms` ages nothing that was stamped meanwhile.
struct Doubt {
  // A doubt also covers the stamps of this long after `seen_ms`.
  static constexpr std::int64_t kCoversMs = 15'000;
  static constexpr std::int64_t kNoDates = WallBounds::kUnbounded;

  std::int64_t from_ms = 0;
  std::int64_t dates_from_ms = kNoDates;  // The dates of objects are in doubt from this one on.
  std::int64_t seen_ms = 0;
  std::int64_t end_ms = 0;

  bool operator==(const Doubt&) const = default;
};

Bytes doubts_key();
Bytes encode(const std::vector<Doubt>& doubts);
// A row that cannot be decoded puts all earlier stamps in doubt.
std::vector<Doubt> doubts_in(const std::optional<kv::VersionedValue>& row);

class Ages {
 public:
  // Knows no doubt. It can only show that data is too young to be worth a look at the row.
  explicit Ages(std::int64_t now_ms = 0) : now_ms_(now_ms), read_ms_(now_ms) {}
  // REQUIRES: the row was read after the data that is judged.
  Ages(std::int64_t now_ms, std::vector<Doubt> doubts);

  // Stands in for a row that cannot be read. Nothing has an age by it.
  static Ages unknown(std::int64_t now_ms) {
    return Ages(now_ms, {{.dates_from_ms = 0, .end_ms = WallBounds::kUnbounded}});
  }

  std::int64_t now_ms() const { return now_ms_; }

  // Each returns the time from which the age counts. `stamp_ms` is of the log, and `date_ms` is
  // from to_stamp().
  std::int64_t since_stamp(std::int64_t stamp_ms) const;
  std::int64_t since_date(std::int64_t date_ms) const;

  // Whatever the log has stamped before the result is older than `age`.
  kv::Timestamp horizon(Duration age) const;

  // Returns a guess for a later time. It soon forgets the doubts, which may have ended.
  Ages guess_at(std::int64_t now_ms) const;

 private:
  std::int64_t since(std::int64_t written_ms, std::int64_t Doubt::*from) const;

  std::int64_t now_ms_;
  std::int64_t read_ms_;
  std::vector<Doubt> doubts_;
};

}  // namespace keelson::date

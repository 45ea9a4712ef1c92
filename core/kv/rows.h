// Rows: the state of one group as an ordered map, as its rules (core/kv/group_machine.h) see it.
// The state store is one (core/state/state_store.h); tests have a std::map.
//
// Keys of users do not begin with the octet 0. What the rules keep beside them does, so that
// whatever copies, digests or counts rows carries it along:
//   0 "c"                         the group's clock: last timestamp, safe point, ceiling
//   0 "d" cluster                 in the default group: core/placement/directory.h
//   0 "g"                         the gaps that a recovery has left: core/recovery/losses.h
//   0 "h" key' end:u64 (big)      an old version of a key, which `end` has ended: as its version
//                                 says, it had begun at that timestamp. key' is the key with each
//                                 octet 0 as 0 255, and 0 1 at the end: the order of keys is kept
//   0 "m"                         of the default group: the shard map
//   0 "o"                         what the group does not serve (core/kv/ownership.h)
//   0 "p" transaction             a Prepare that was not decided here yet; its version is when
//   0 "r" transaction             in its primary, a transaction's Record; its version is when
//   0 "s"                         only during a recovery: core/state/set_aside_state.h
//   0 "t" token ...               the outcome of a batch: core/coordinator/token_rows.h
#pragma once

#include <algorithm>
#include <optional>
#include <set>
#include <vector>

#include "core/kv/hlc.h"
#include "core/kv/key_range.h"
#include "core/kv/store.h"

namespace keelson::kv {

struct Row {
  Bytes key;
  VersionedValue value;
  bool is_lost = false;  // Then the value is a packed LostValue (core/kv/lost_value.h).
};

struct RowSize {
  Bytes key;
  std::size_t bytes = 0;  // Counts the key and the value.
};

// The keys of a range that a group has written or removed, for StateStore::watch().
struct ChangedKeys {
  GroupId group;
  KeyRange range;
  std::set<Bytes> keys = {};
  std::set<Bytes> token_rows = {};  // All rows of kTokenRows that the group has written.
};

class Rows {
 public:
  virtual ~Rows() = default;

  // May suspend, all three. Errors: io_error, corrupt.
  virtual Result<std::optional<VersionedValue>> get(BytesView key) = 0;
  // Without the value, which costs less.
  virtual Result<std::optional<std::uint64_t>> version(BytesView key) = 0;
  // The first rows, at most `limit`, of those from `from` to before `to`; an empty `to` is no end.
  virtual Result<std::vector<Row>> scan(BytesView from, BytesView to, std::size_t limit) = 0;
  // Finds the same rows as scan(), and cuts each value to `value_bytes`.
  virtual Result<std::vector<Row>> scan_heads(BytesView from, BytesView to, std::size_t limit,
                                              std::size_t value_bytes) {
    KEELSON_TRY(std::vector<Row> rows, scan(from, to, limit));
    for (Row& row : rows) row.value.value = row.value.value.substr(0, value_bytes);
    return rows;
  }
  // Does what scan_heads() does, but finds the last rows, and returns the last one first.
  virtual Result<std::vector<Row>> scan_backwards(BytesView from, BytesView to, std::size_t limit,
                                                  std::size_t value_bytes) {
    KEELSON_TRY(std::vector<Row> rows, scan_heads(from, to, SIZE_MAX, value_bytes));
    std::reverse(rows.begin(), rows.end());
    rows.resize(std::min(rows.size(), limit));
    return rows;
  }
  // Finds the same rows as scan(). A store need not read large values for it.
  virtual Result<std::vector<RowSize>> scan_sizes(BytesView from, BytesView to, std::size_t limit) {
    KEELSON_TRY(const std::vector<Row> rows, scan(from, to, limit));
    std::vector<RowSize> sizes;
    for (const Row& row : rows) sizes.push_back({row.key, row.key.size() + row.value.value.size()});
    return sizes;
  }

  virtual void put(BytesView key, VersionedValue value) = 0;
  // Puts a row that comes from another group. Only a store that can lose values heeds is_lost.
  virtual void put_row(Row row) { put(row.key, std::move(row.value)); }
  virtual void remove(BytesView key) = 0;

  // Puts what is under the key `from` under `to`, too. A store that keeps large values apart needs
  // no second place for them.
  virtual Result<void> copy(BytesView from, BytesView to) {
    KEELSON_TRY(std::optional<VersionedValue> value, get(from));
    if (value) put(to, *std::move(value));
    return {};
  }
};

// What a client may name a key, or the ends of a range.
inline bool is_user_key(BytesView key) { return !key.empty() && key.front() != '\0'; }

// The first key from this one on that may be a user's.
inline Bytes first_user_key(BytesView from) {
  return is_user_key(from) ? Bytes(from) : Bytes(1, '\1');
}

// The rows of the rules.
inline constexpr BytesView kClockRow{"\0c", 2};
inline constexpr BytesView kDirectoryRows{"\0d", 2};
inline constexpr BytesView kHistoryRows{"\0h", 2};
inline constexpr BytesView kMirrorRows{"\0i", 2};  // See core/coordinator/mirrors.h.
inline constexpr BytesView kShardMapRow{"\0m", 2};
inline constexpr BytesView kOwnershipRow{"\0o", 2};
inline constexpr BytesView kPreparedRows{"\0p", 2};
inline constexpr BytesView kRecordRows{"\0r", 2};
inline constexpr BytesView kTokenRows{"\0t", 2};

// The row kClockRow.
struct GroupClock {
  Timestamp last;        // Of the newest command.
  Timestamp safe_point;  // Nobody reads before it; never goes back.
  Timestamp ceiling;     // See core/coordinator/timestamps.h.

  bool operator==(const GroupClock&) const = default;
};
Bytes encode(const GroupClock& clock);
// Errors: corrupt.
Result<GroupClock> decode_clock(BytesView bytes);

}  // namespace keelson::kv

// KeyHeat: how much is read and written of each bucket, table and queue, minute by minute, and
// which objects and items most of all. It stands between the adapters of a node and the store,
// counts what clients ask for, and changes nothing. Each node counts what it was asked itself;
// admin/operations/heat_api.h adds the nodes up.
//
// Its memory is bounded: 256 owners with an hour each are about 400 KiB. When there are more, the
// half that was asked for least is forgotten. Of the keys one in 8 is looked at, at distances that
// keep step with no pattern of requests.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <vector>

#include "core/base/bytes.h"
#include "core/date/dates.h"
#include "core/kv/store.h"
#include "core/node/key_owner.h"

namespace keelson {

// SpaceSaving: the keys that come most often in a stream, in memory that does not grow (Metwally,
// Agrawal and El Abbadi, "Efficient Computation of Frequent and Top-k Elements in Data Streams",
// 2005). A key that makes more than one in `capacity` of the stream is always among them.
class SpaceSaving {
 public:
  struct Counter {
    std::uint64_t hash = 0;
    std::uint64_t count = 0;  // At least as often as the key came.
    std::uint64_t error = 0;  // By so much it may be too high.
    Bytes key = {};
  };

  // REQUIRES: capacity > 0.
  explicit SpaceSaving(std::size_t capacity) : capacity_(capacity) {}

  void add(BytesView key);

  // In no order.
  const std::vector<Counter>& counters() const { return counters_; }

 private:
  std::size_t capacity_;
  std::vector<Counter> counters_;
};

struct Heat {
  std::uint64_t reads = 0;   // Of rows, and of ranges of them.
  std::uint64_t writes = 0;  // Of rows.
  std::uint64_t bytes = 0;   // Of values, either way.

  Heat& operator+=(const Heat& more) {
    reads += more.reads;
    writes += more.writes;
    bytes += more.bytes;
    return *this;
  }
  bool operator==(const Heat&) const = default;
};

class KeyHeat : public kv::Store {
 public:
  static constexpr std::int64_t kMinutes = 60;
  static constexpr std::size_t kOwnersMax = 256;
  static constexpr std::uint64_t kSampled = 8;  // One key in so many.
  static constexpr std::size_t kKeysMax = 64;

  // The references outlive this object.
  KeyHeat(const Clock& clock, kv::Store& store) : clock_(clock), store_(store) {}

  // --- Store ---
  Result<kv::BatchOutcome> execute(kv::Batch batch, Deadline deadline) override;
  Result<std::vector<std::optional<kv::VersionedValue>>> get(std::vector<Bytes> keys,
                                                             Deadline deadline) override;
  Result<kv::ScanReply> scan(kv::ScanRequest request, Deadline deadline) override;
  kv::Timestamp now() override { return store_.now(); }
  void set_write_listener(kv::WriteListener* listener) override {
    store_.set_write_listener(listener);
  }
  bool hears_of(BytesView key) const override { return store_.hears_of(key); }

  // --- what was counted ---
  struct OwnerHeat {
    KeyOwner::Kind kind = KeyOwner::Kind::none;
    Bytes id;
    std::int64_t latest = 0;  // The last minute since 1970 in which something was asked of it.
    // That of minute m is at m % kMinutes, for the kMinutes up to `latest`.
    std::array<Heat, kMinutes> minutes = {};

    Heat in_minute(std::int64_t minute) const;
  };
  // By what identifies them on this node.
  const std::map<std::uint64_t, OwnerHeat>& owners() const { return owners_; }
  // The keys of objects and items, and about how often each was asked for in the last half hour to
  // hour.
  std::map<Bytes, std::uint64_t> hot_keys() const;

 private:
  std::int64_t minute() const { return date::to_show(clock_) / 60'000; }
  // What identifies the owner of the key.
  std::uint64_t count(BytesView key, const Heat& heat);
  void add(OwnerHeat& owner, const Heat& heat);
  static void begin_minute(OwnerHeat& owner, std::int64_t now);
  OwnerHeat& add_owner(std::uint64_t number, const KeyOwner& owner);
  void add_bytes(std::uint64_t owner, std::uint64_t bytes);
  void forget_the_cold();
  void sample(BytesView key);

  const Clock& clock_;
  kv::Store& store_;
  std::map<std::uint64_t, OwnerHeat> owners_;

  std::uint64_t until_sample_ = 0;
  std::uint64_t distances_ = 1;
  // Of the half hour that began in minute `keys_since_`, and of the one before.
  std::int64_t keys_since_ = 0;
  SpaceSaving keys_{kKeysMax};
  SpaceSaving keys_before_{kKeysMax};
};

}  // namespace keelson

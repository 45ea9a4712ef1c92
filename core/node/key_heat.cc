// Tested by tests/core/node/key_heat_test.cc.
#include "core/node/key_heat.h"

#include <algorithm>
#include <boost/container/small_vector.hpp>
#include <utility>

namespace keelson {

namespace {

constexpr std::int64_t kKeysMinutes = 30;

}  // namespace

Heat KeyHeat::OwnerHeat::in_minute(std::int64_t minute) const {
  if (minute > latest || minute <= latest - kMinutes) return {};
  return minutes[static_cast<std::size_t>(minute % kMinutes)];
}

void KeyHeat::add(OwnerHeat& owner, const Heat& heat) {
  if (const std::int64_t now = minute(); now != owner.latest) begin_minute(owner, now);
  owner.minutes[static_cast<std::size_t>(owner.latest % kMinutes)] += heat;
}

void KeyHeat::begin_minute(OwnerHeat& owner, std::int64_t now) {
  // The places of the minutes in which nothing was asked of it have those of an hour before. A
  // clock that was set back begins anew.
  if (now < owner.latest - 1) owner.latest = now - kMinutes;
  for (std::int64_t idle = std::max(owner.latest, now - kMinutes) + 1; idle <= now; ++idle) {
    owner.minutes[static_cast<std::size_t>(idle % kMinutes)] = {};
  }
  owner.latest = std::max(owner.latest, now);
}

std::uint64_t KeyHeat::count(BytesView key, const Heat& heat) {
  sample(key);
  const KeyOwner owner = owner_of(key);
  if (owner.kind == KeyOwner::Kind::none) return 0;
  const std::uint64_t number = hash64(owner.id, static_cast<std::uint64_t>(owner.kind));
  const auto known = owners_.find(number);
  add(known != owners_.end() ? known->second : add_owner(number, owner), heat);
  return number;
}

KeyHeat::OwnerHeat& KeyHeat::add_owner(std::uint64_t number, const KeyOwner& owner) {
  if (owners_.size() >= kOwnersMax) forget_the_cold();
  OwnerHeat& added = owners_[number];
  added.kind = owner.kind;
  added.id = owner.id;
  return added;
}

void KeyHeat::add_bytes(std::uint64_t owner, std::uint64_t bytes) {
  const auto known = owners_.find(owner);
  if (known != owners_.end() && bytes > 0) add(known->second, {.bytes = bytes});
}

void KeyHeat::forget_the_cold() {
  const std::int64_t now = minute();
  std::vector<std::pair<std::uint64_t, std::uint64_t>> by_heat;
  for (const auto& [number, owner] : owners_) {
    std::uint64_t asked = 0;
    for (std::int64_t minute = now - kMinutes + 1; minute <= now; ++minute) {
      const Heat heat = owner.in_minute(minute);
      asked += heat.reads + heat.writes;
    }
    by_heat.emplace_back(asked, number);
  }
  std::sort(by_heat.begin(), by_heat.end());
  by_heat.resize(by_heat.size() / 2);
  for (const auto& [asked, number] : by_heat) owners_.erase(number);
}

void KeyHeat::sample(BytesView key) {
  if (until_sample_ > 0) {
    --until_sample_;
    return;
  }
  // 0 to 14 are passed over, 7 on average (Knuth's MMIX generator; its upper bits are the good
  // ones).
  distances_ = distances_ * 6364136223846793005u + 1442695040888963407u;
  until_sample_ = 2 * (distances_ >> 61);
  if (known_part(key).empty()) return;
  const std::int64_t now = minute();
  if (now >= keys_since_ + kKeysMinutes || now < keys_since_ - 1) {
    const bool is_next = now < keys_since_ + 2 * kKeysMinutes && now >= keys_since_;
    keys_before_ = std::exchange(keys_, SpaceSaving(kKeysMax));
    if (!is_next) keys_before_ = SpaceSaving(kKeysMax);
    keys_since_ = now;
  }
  keys_.add(key);
}

std::map<Bytes, std::uint64_t> KeyHeat::hot_keys() const {
  std::map<Bytes, std::uint64_t> all;
  const std::int64_t age = minute() - keys_since_;
  const auto add_all = [&](const SpaceSaving& keys) {
    for (const SpaceSaving::Counter& each : keys.counters()) all[each.key] += kSampled * each.count;
  };
  if (age < 2 * kKeysMinutes) add_all(keys_);
  if (age < kKeysMinutes) add_all(keys_before_);
  return all;
}

Result<kv::BatchOutcome> KeyHeat::execute(kv::Batch batch, Deadline deadline) {
  for (const kv::Mutation& mutation : batch.mutations) {
    count(mutation.key, {.writes = 1, .bytes = mutation.value ? mutation.value->size() : 0});
  }
  return store_.execute(std::move(batch), deadline);
}

Result<std::vector<std::optional<kv::VersionedValue>>> KeyHeat::get(std::vector<Bytes> keys,
                                                                    Deadline deadline) {
  boost::container::small_vector<std::uint64_t, 4> owners;
  for (const Bytes& key : keys) owners.push_back(count(key, {.reads = 1}));
  auto found = store_.get(std::move(keys), deadline);
  for (std::size_t i = 0; found && i < owners.size(); ++i) {
    if ((*found)[i]) add_bytes(owners[i], (*found)[i]->value.size());
  }
  return found;
}

Result<kv::ScanReply> KeyHeat::scan(kv::ScanRequest request, Deadline deadline) {
  const std::uint64_t owner = count(request.from, {.reads = 1});
  auto reply = store_.scan(std::move(request), deadline);
  if (!reply) return reply;
  std::uint64_t bytes = 0;
  for (const kv::ScannedRow& row : reply->rows) bytes += row.value.value.size();
  add_bytes(owner, bytes);
  return reply;
}

void SpaceSaving::add(BytesView key) {
  const std::uint64_t hash = hash64(key);
  Counter* least = nullptr;
  for (Counter& counter : counters_) {
    if (counter.hash == hash && counter.key == key) {
      ++counter.count;
      return;
    }
    if (least == nullptr || counter.count < least->count) least = &counter;
  }
  if (least == nullptr || counters_.size() < capacity_) {
    counters_.push_back({.hash = hash, .count = 1, .error = 0, .key = Bytes(key)});
    return;
  }
  // It may have been the one that is forgotten here, and have come as often.
  *least = {.hash = hash, .count = least->count + 1, .error = least->count, .key = Bytes(key)};
}

}  // namespace keelson

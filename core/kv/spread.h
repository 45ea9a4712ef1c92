// Where keys lie. Neighbours in order are neighbours in a shard (core/kv/shard_map.h), so each
// adapter begins its keys with the spread() of the name of what belongs together (a bucket, a
// table, a queue): that puts it together, and puts different ones all over the shards of a new
// cluster. A shard can still be split in the middle of one of them.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>

#include "core/base/bytes.h"
#include "core/base/check.h"

namespace keelson::kv {

// How many there are. None begins with the octet 0, which is for rows of the groups' own.
inline constexpr std::uint64_t kSpreads = 255 * 256;

// Two octets, in the order of the numbers. REQUIRES: number < kSpreads.
inline std::array<char, 2> nth_spread_bytes(std::uint64_t number) {
  KEELSON_CHECK(number < kSpreads);
  return {static_cast<char>(1 + number / 256), static_cast<char>(number % 256)};
}
inline Bytes nth_spread(std::uint64_t number) {
  const std::array<char, 2> bytes = nth_spread_bytes(number);
  return {bytes[0], bytes[1]};
}

inline Bytes spread(BytesView name) { return nth_spread(hash64(name) % kSpreads); }

// Returns the spread of the name, followed by the parts. It allocates once.
Bytes spread_key(BytesView name, std::same_as<BytesView> auto... parts) {
  const std::array<char, 2> bytes = nth_spread_bytes(hash64(name) % kSpreads);
  Bytes key((bytes.size() + ... + parts.size()), '\0');
  char* next = std::copy(bytes.begin(), bytes.end(), key.data());
  ((next = std::copy(parts.begin(), parts.end(), next)), ...);
  return key;
}

}  // namespace keelson::kv

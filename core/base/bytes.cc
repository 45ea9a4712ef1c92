#include "core/base/bytes.h"

#include <xxhash.h>

#include <cstring>

#include "core/base/check.h"
#include "core/base/xxhash.h"

namespace keelson {

namespace {

template <typename Int>
Int read_little_endian(BytesView bytes) {
  CHECK(bytes.size() >= sizeof(Int));
  Int value;
  std::memcpy(&value, bytes.data(), sizeof value);
  return value;
}

}  // namespace

std::uint64_t hash64(BytesView bytes, std::uint64_t seed) {
  constexpr std::size_t kShortBytesMax = 240;  // XXH3 uses no vectors up to this size.
  if (bytes.size() > kShortBytesMax) return hash64_of_long(bytes, seed);
  return XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed);
}

Bytes digest_of_name(BytesView name) {
  Bytes digest;
  append_u64(digest, hash64(name));
  return digest;
}

std::string to_hex(BytesView bytes) {
  static constexpr auto kPairs = [] {
    constexpr std::string_view kDigits = "0123456789abcdef";
    std::array<std::array<char, 2>, 256> pairs = {};
    for (std::size_t i = 0; i < pairs.size(); ++i) pairs[i] = {kDigits[i >> 4], kDigits[i & 15]};
    return pairs;
  }();
  std::string hex(bytes.size() * 2, '\0');
  char* next = hex.data();
  for (const unsigned char byte : bytes) {
    std::memcpy(next, kPairs[byte].data(), 2);
    next += 2;
  }
  return hex;
}

void append_u32(Bytes& out, std::uint32_t value) { out += FixedInts(value).view(); }
void append_u64(Bytes& out, std::uint64_t value) { out += FixedInts(value).view(); }
std::uint32_t read_u32(BytesView bytes) { return read_little_endian<std::uint32_t>(bytes); }
std::uint64_t read_u64(BytesView bytes) { return read_little_endian<std::uint64_t>(bytes); }

}  // namespace keelson

// Bytes: owned and borrowed runs of octets, and the one hash Keelson uses for checksums of records
// and frames and for trace digests (XXH3, 64 bits, of libxxhash).
#pragma once

#include <array>
#include <bit>
#include <concepts>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

namespace keelson {

// std::string carries octets as well as text, and every library we stand on takes it.
using Bytes = std::string;
using BytesView = std::string_view;

// Deterministic across machines, compilers and runs. Not cryptographic.
std::uint64_t hash64(BytesView bytes, std::uint64_t seed = 0);

// 8 octets in the place of a longer name; what is alike in part of two names does not show.
Bytes digest_of_name(BytesView name);

// Two hex digits an octet, lower case.
std::string to_hex(BytesView bytes);

// Every machine we build for is little-endian; elsewhere these functions would swap.
static_assert(std::endian::native == std::endian::little);

// Holds little-endian integers one after the other, each as wide as its type. It needs no
// allocation, and goes into a string with one append.
template <std::unsigned_integral... Ints>
class FixedInts {
 public:
  explicit FixedInts(Ints... values) {
    char* next = bytes_.data();
    ((std::memcpy(next, &values, sizeof values), next += sizeof values), ...);
  }

  BytesView view() const { return {bytes_.data(), bytes_.size()}; }

 private:
  std::array<char, (sizeof(Ints) + ...)> bytes_;
};

// Little-endian fixed-width integers, as frames and records have them.
void append_u32(Bytes& out, std::uint32_t value);
void append_u64(Bytes& out, std::uint64_t value);
// REQUIRES: bytes.size() >= 4 (8).
std::uint32_t read_u32(BytesView bytes);
std::uint64_t read_u64(BytesView bytes);

}  // namespace keelson

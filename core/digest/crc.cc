// Tested by tests/core/digest/crc_test.cc.
#include "core/digest/crc.h"

#include <bit>

#if defined(__x86_64__)
#include <wmmintrin.h>
#endif

namespace keelson::api {

namespace {

constexpr std::size_t kFoldedBytes = 64;

// Multiplies a reflected remainder by x to this power.
std::uint64_t shifted(std::uint64_t remainder, std::size_t power, std::uint64_t polynomial) {
  for (; power > 0; --power) remainder = (remainder >> 1) ^ ((remainder & 1) * polynomial);
  return remainder;
}

#if defined(__x86_64__)
// Returns 64 bytes that leave the same remainder as `blocks` after `remainder`. Each step moves
// four lanes of 16 bytes forward by carry-less multiplication, and adds the next block to them.
[[gnu::target("pclmul")]] std::array<char, kFoldedBytes> fold(
    std::uint64_t remainder, BytesView blocks, const std::array<std::uint64_t, 2>& factors) {
  const auto load = [](const void* at) { return _mm_loadu_si128(static_cast<const __m128i*>(at)); };
  const __m128i by = load(factors.data());
  __m128i lanes[] = {load(&blocks[0]) ^ _mm_cvtsi64_si128(static_cast<std::int64_t>(remainder)),
                     load(&blocks[16]), load(&blocks[32]), load(&blocks[48])};
  for (std::size_t at = kFoldedBytes; at < blocks.size();) {
#pragma GCC unroll 4
    for (__m128i& lane : lanes) {
      lane = _mm_clmulepi64_si128(lane, by, 0x00) ^ _mm_clmulepi64_si128(lane, by, 0x11) ^
             load(&blocks[at]);
      at += sizeof lane;
    }
  }
  return std::bit_cast<std::array<char, kFoldedBytes>>(lanes);
}
#endif

}  // namespace

const Crc& Crc::castagnoli() {
  static const Crc crc(0x82F63B78, 32);
  return crc;
}

const Crc& Crc::nvme() {
  static const Crc crc(0x9A6C9329AC4BC9B5, 64);
  return crc;
}

Crc::Crc(std::uint64_t polynomial, int bits) : mask_(UINT64_MAX >> (64 - bits)) {
  for (std::size_t zeros = 0; zeros < tables_.size(); ++zeros) {
    for (std::size_t byte = 0; byte < 256; ++byte) {
      tables_[zeros][byte] = shifted(byte, 8 * (zeros + 1), polynomial);
    }
  }
  // The product of two reflected numbers comes out multiplied by x, so each power is one less.
  const auto factor = [&](std::size_t distance) {
    return shifted(std::uint64_t{1} << (bits - 1), distance - 1, polynomial) << (64 - bits);
  };
  folding_factors_ = {factor(8 * kFoldedBytes + 64), factor(8 * kFoldedBytes)};
}

std::uint64_t Crc::extend(std::uint64_t before, BytesView more) const {
  std::uint64_t remainder = before ^ mask_;
#if defined(__x86_64__)
  if (more.size() >= 2 * kFoldedBytes && __builtin_cpu_supports("pclmul")) {
    const BytesView blocks = more.substr(0, more.size() - more.size() % kFoldedBytes);
    const auto folded = fold(remainder, blocks, folding_factors_);
    remainder = extend_by_tables(0, {folded.data(), folded.size()});
    more.remove_prefix(blocks.size());
  }
#endif
  return extend_by_tables(remainder, more) ^ mask_;
}

std::uint64_t Crc::extend_by_tables(std::uint64_t remainder, BytesView bytes) const {
  for (; bytes.size() >= 8; bytes.remove_prefix(8)) {
    const std::uint64_t word = remainder ^ read_u64(bytes);
    remainder = 0;
#pragma GCC unroll 8
    for (std::size_t i = 0; i < 8; ++i) remainder ^= tables_[7 - i][(word >> (8 * i)) & 255];
  }
  for (const unsigned char byte : bytes) {
    remainder = (remainder >> 8) ^ tables_[0][(remainder ^ byte) & 255];
  }
  return remainder;
}

}  // namespace keelson::api

// Tested by tests/core/state/state_mark_test.cc.
#include "core/storage/sqlite_wal.h"

#include <array>
#include <bit>
#include <cstring>

namespace keelson {

namespace {

// "WAL-Index Header", which begins the shared memory; numbers as the machine has them.
constexpr std::size_t kFramesAt = 16;
constexpr std::size_t kSaltAt = 32;

// The header of the -wal file: its last 8 octets are the checksum of those before.
constexpr std::size_t kHeaderSize = 32;
constexpr std::size_t kHeaderChecked = 24;
// The lowest bit says that checksums are of big-endian words.
constexpr std::uint32_t kWalMagic = 0x377f'0682;

std::uint32_t read_word(const char* bytes, bool is_big_endian) {
  std::uint32_t value = 0;
  for (int i = 0; i < 4; ++i) {
    const int at = is_big_endian ? i : 3 - i;
    value = value << 8 | static_cast<unsigned char>(bytes[at]);
  }
  return value;
}

using WalSums = std::pair<std::uint32_t, std::uint32_t>;

WalSums add_words(WalSums sums, BytesView bytes,
                  bool is_big_endian = std::endian::native == std::endian::big) {
  for (std::size_t at = 0; at < bytes.size(); at += 8) {
    sums.first += read_word(bytes.data() + at, is_big_endian) + sums.second;
    sums.second += read_word(bytes.data() + at + 4, is_big_endian) + sums.first;
  }
  return sums;
}

WalSums stored_sums(const char* bytes) {
  return {read_word(bytes, true), read_word(bytes + 4, true)};
}

}  // namespace

WalExtent wal_extent(SqliteFiles& files) {
  const auto& regions = files.shared_memory().regions;
  WalExtent extent;
  if (regions.empty()) return extent;
  std::uint32_t frames = 0;
  std::memcpy(&frames, regions.front().get() + kFramesAt, sizeof frames);
  std::memcpy(&extent.salt, regions.front().get() + kSaltAt, sizeof extent.salt);
  extent.frames = frames;
  return extent;
}

Result<bool> has_wal_header(SqliteFiles& files) {
  std::array<char, kHeaderSize> header;
  TRY(const std::size_t count, files.read_wal(header, 0));
  if (count < kHeaderSize) return false;
  const std::uint32_t magic = read_word(header.data(), true);
  if ((magic & ~1u) != kWalMagic) return false;
  return stored_sums(header.data() + kHeaderChecked) ==
         add_words({}, {header.data(), kHeaderChecked}, (magic & 1) != 0);
}

// A frame's checksum continues the one before. That is known twice: as stored, and as computed.
Result<std::vector<WalFrame>> read_wal_frames(File& file, std::optional<std::uint64_t>& salt,
                                              Pacer& pacer) {
  constexpr std::size_t kFrameHeadBytes = 24;
  Bytes bytes(kFrameHeadBytes + SqliteFiles::kPageSize, '\0');
  const BytesView frame = bytes;
  const BytesView page = frame.substr(kFrameHeadBytes);
  const auto after_frame = [&](WalSums sums) {
    return add_words(add_words(sums, frame.substr(0, 8)), page);
  };
  TRY(file.pread(std::span(bytes).first(kHeaderSize), 0, Deadline::never()));
  if (!salt) std::memcpy(&salt.emplace(), bytes.data() + 16, sizeof *salt);
  WalSums stored = stored_sums(bytes.data() + kHeaderChecked);
  WalSums computed = add_words({}, frame.substr(0, kHeaderChecked));
  std::vector<WalFrame> frames;
  for (std::uint64_t at = kHeaderSize;; at += bytes.size()) {
    pacer.yield_if_due();
    TRY(const std::size_t count, file.pread(bytes, at, Deadline::never()));
    if (count < bytes.size()) return frames;
    const WalSums stored_before = std::exchange(stored, stored_sums(bytes.data() + 16));
    computed = after_frame(computed);
    if (computed != stored) computed = after_frame(stored_before);
    frames.emplace_back();
    if (computed != stored || std::memcmp(&*salt, bytes.data() + 8, sizeof *salt) != 0) continue;
    frames.back() = {read_word(bytes.data(), true), read_word(bytes.data() + 4, true) != 0,
                     at + kFrameHeadBytes, hash64(page)};
  }
}

}  // namespace keelson

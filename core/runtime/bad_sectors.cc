// Tested by tests/core/node/damage_table_test.cc.
#include "core/runtime/bad_sectors.h"

#include <algorithm>
#include <array>
#include <string>

namespace keelson {

namespace {

// A file of one block has no other part, so it only has to answer a read past its end. That read
// must leave the file's page, which older kernels load before they compare with the size.
bool has_readable_part(File& file, Deadline deadline) {
  constexpr std::uint64_t kBlockBytes = 4096;
  constexpr std::uint64_t kPageBytesMax = 65536;
  const auto size = file.size();
  if (!size) return false;
  const std::array<std::uint64_t, 3> probes{0, *size / 2,
                                            *size > kBlockBytes ? *size - 1 : kPageBytesMax};
  std::array<char, 1> byte{};
  return std::ranges::any_of(
      probes, [&](std::uint64_t at) { return file.pread(byte, at, deadline).has_value(); });
}

}  // namespace

Result<std::size_t> read_stored(File& file, std::span<char> into, std::uint64_t offset,
                                Deadline deadline) {
  constexpr int kRetries = 4;
  for (int retries = 0;; ++retries) {
    auto read = file.pread(into, offset, deadline);
    if (read || read.error().code != ErrorCode::io_error) return read;
    if (retries == kRetries) {
      return Error{ErrorCode::corrupt,
                   read.error().message + ", in a read at offset " + std::to_string(offset)};
    }
    if (!has_readable_part(file, deadline)) return read;
  }
}

Result<std::size_t> read_around_bad_sectors(File& file, std::span<char> into, std::uint64_t offset,
                                            std::vector<std::uint64_t>& bad, Deadline deadline) {
  auto read = read_stored(file, into, offset, deadline);
  if (read || read.error().code != ErrorCode::corrupt) return read;
  const std::uint64_t first = offset / kSmallestSectorBytes;
  const std::uint64_t last = (offset + into.size() - 1) / kSmallestSectorBytes;
  if (into.empty() || first == last) {
    std::ranges::fill(into, '\0');
    bad.push_back(first * kSmallestSectorBytes);
    return into.size();
  }
  const std::size_t half = (first + last + 1) / 2 * kSmallestSectorBytes - offset;
  TRY(const std::size_t front,
      read_around_bad_sectors(file, into.first(half), offset, bad, deadline));
  TRY(const std::size_t back,
      read_around_bad_sectors(file, into.subspan(half), offset + half, bad, deadline));
  return front + back;
}

}  // namespace keelson

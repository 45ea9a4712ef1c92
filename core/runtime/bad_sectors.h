// Reads that tell a bad sector from an error that may pass.
//
// A sector is bad if it keeps failing while other parts of its file can be read. That is damage,
// like a wrong checksum. Any other failure says nothing about the stored bytes.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "core/runtime/disk.h"

namespace keelson {

inline constexpr std::uint64_t kSmallestSectorBytes = 512;

// Reads like File::pread(). Errors: corrupt (a bad sector), io_error (unreadable for now).
Result<std::size_t> read_stored(File& file, std::span<char> into, std::uint64_t offset,
                                Deadline deadline);

// Reads each bad sector as zeros, and adds its offset to `bad`. Errors: io_error.
Result<std::size_t> read_around_bad_sectors(File& file, std::span<char> into, std::uint64_t offset,
                                            std::vector<std::uint64_t>& bad, Deadline deadline);

}  // namespace keelson

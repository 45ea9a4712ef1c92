// Numbers with a fraction or a unit, as scenario files and Compose files write them.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace keelson::programs {

// Docker refuses less memory than this, too.
constexpr std::uint64_t kLeastMemory = std::uint64_t{6} << 20;

// Returns 1500 for "1.5". Further digits are dropped.
std::optional<std::uint64_t> parse_thousandths(std::string_view text);
// Returns the bytes of "512MiB", "1.5g", "64 kB" or "4096". Every unit is a power of 1,024.
std::optional<std::uint64_t> parse_size(std::string_view text);

}  // namespace keelson::programs

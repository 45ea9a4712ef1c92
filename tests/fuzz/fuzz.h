// A fuzz target is one function that takes any bytes and returns. It must not crash, and it CHECKs
// a property of what the parsers made of the bytes.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>

// Removes the text up to the first separator, or all of it, and returns it without the separator.
inline std::string_view take_until(std::string_view& rest, std::string_view separator) {
  const std::string_view taken = rest.substr(0, rest.find(separator));
  rest.remove_prefix(std::min(taken.size() + separator.size(), rest.size()));
  return taken;
}

inline std::string_view take_line(std::string_view& rest) {
  return take_until(rest, "\n");
}

// Parts have a separator and no length, so that a mutation can make one longer.
inline std::string_view take_part(std::string_view& rest) {
  return take_until(rest, "\n%%\n");
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

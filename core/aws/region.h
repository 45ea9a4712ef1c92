// Which region a request works in. There is one set of buckets, tables and queues for all regions;
// a region is only a name in signatures, ARNs and the location of a bucket.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

namespace keelson::api {

// The region setting of a node that follows the region for which each request is signed.
inline constexpr std::string_view kAnyRegion = "any";
inline constexpr std::string_view kDefaultRegion = "us-east-1";

// Returns the region that a node with this setting uses where no client names one.
inline std::string home_region(std::string_view setting) {
  return std::string(setting == kAnyRegion ? kDefaultRegion : setting);
}

// Returns true if the text can stand in an ARN or a header as a region.
inline bool is_region_name(std::string_view text) {
  const auto is_letter = [](char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); };
  const auto is_allowed = [&](char c) {
    return is_letter(c) || (c >= '0' && c <= '9') || c == '-' || c == '_';
  };
  return !text.empty() && text.size() <= 63 && is_letter(text.front()) &&
         std::ranges::all_of(text, is_allowed);
}

}  // namespace keelson::api

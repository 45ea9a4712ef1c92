// Conditions on reads, and ranges of octets: what HTTP has for parts of an object and for caches.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "core/http/http.h"

namespace keelson::api::s3 {

// True if an If-Match or If-None-Match list contains the ETag (given with its quotation marks).
bool etag_list_contains(std::string_view list, std::string_view etag, bool takes_weak);

// The names under which conditions on a read come: those of HTTP, or those of a copy's source.
struct ConditionNames {
  std::string_view match = "If-Match";
  std::string_view none_match = "If-None-Match";
  std::string_view modified_since = "If-Modified-Since";
  std::string_view unmodified_since = "If-Unmodified-Since";
};
inline constexpr ConditionNames kCopySourceConditions{
    "x-amz-copy-source-if-match", "x-amz-copy-source-if-none-match",
    "x-amz-copy-source-if-modified-since", "x-amz-copy-source-if-unmodified-since"};

// 200, 304 or 412: what the conditions make of a read.
int judge_read_conditions(const HttpHeaders& headers, std::string_view etag,
                          std::int64_t modified_ms, const ConditionNames& names = {});

struct ByteRange {
  std::uint64_t first = 0;
  std::uint64_t count = 0;
};

// A single "bytes=…" range of something `size` long. Nothing if it is to be ignored (another unit,
// several ranges, malformed); count 0 if it cannot be satisfied.
std::optional<ByteRange> parse_range(std::string_view text, std::uint64_t size);

}  // namespace keelson::api::s3

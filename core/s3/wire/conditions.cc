// Tested by tests/core/s3/request_test.cc.
#include "core/s3/wire/conditions.h"

#include <algorithm>

#include "core/base/check.h"
#include "core/http/date.h"
#include "core/s3/wire/request.h"

namespace keelson::api::s3 {

bool etag_list_contains(std::string_view list, std::string_view etag, bool takes_weak) {
  CHECK(etag.size() >= 2 && etag.front() == '"' && etag.back() == '"');
  const std::string_view bare = etag.substr(1, etag.size() - 2);
  while (!list.empty()) {
    const std::size_t end = std::min(list.find(','), list.size());
    std::string_view item = trim(list.substr(0, end));
    if (takes_weak && item.starts_with("W/")) item.remove_prefix(2);
    if (item == "*" || item == etag || item == bare) return true;
    list.remove_prefix(std::min(end + 1, list.size()));
  }
  return false;
}

// RFC 9110 §13.2.2: the ETag conditions come before, and displace, the dated ones.
int judge_read_conditions(const HttpHeaders& headers, std::string_view etag,
                          std::int64_t modified_ms, const ConditionNames& names) {
  const std::int64_t modified_second = modified_ms / 1000;
  const auto date_in = [&](std::string_view name) {
    const std::string* const text = headers.find(name);
    return text == nullptr ? std::nullopt : parse_http_date(*text);
  };
  if (const std::string* const list = headers.find(names.match)) {
    if (!etag_list_contains(*list, etag, /*takes_weak=*/false)) return 412;
  } else if (const auto date = date_in(names.unmodified_since)) {
    if (modified_second > *date / 1000) return 412;
  }
  if (const std::string* const list = headers.find(names.none_match)) {
    if (etag_list_contains(*list, etag, /*takes_weak=*/true)) return 304;
  } else if (const auto date = date_in(names.modified_since)) {
    if (modified_second <= *date / 1000) return 304;
  }
  return 200;
}

std::optional<ByteRange> parse_range(std::string_view text, std::uint64_t size) {
  constexpr std::string_view kUnit = "bytes=";
  if (!text.starts_with(kUnit)) return std::nullopt;
  text.remove_prefix(kUnit.size());
  const std::size_t dash = text.find('-');
  if (dash == std::string_view::npos || text.contains(',')) return {};
  const std::string_view from = trim(text.substr(0, dash));
  const std::string_view to = trim(text.substr(dash + 1));
  const auto last = parse_count(to);
  if (from.empty()) {  // The last so many octets.
    if (!last) return std::nullopt;
    const std::uint64_t count = std::min(*last, size);
    return ByteRange{size - count, count};
  }
  const auto first = parse_count(from);
  if (!first || (!to.empty() && (!last || *last < *first))) return std::nullopt;
  if (*first >= size) return ByteRange{0, 0};
  const std::uint64_t end = to.empty() ? size : std::min<std::uint64_t>(size - 1, *last) + 1;
  return ByteRange{*first, end - *first};
}

}  // namespace keelson::api::s3

// Tested by tests/admin/buckets_api_test.cc and tests/admin/tables_api_test.cc.
#include "admin/requests/data_request.h"

#include <fmt/format.h>

#include "core/base/number.h"
#include "core/digest/digest.h"

namespace keelson::admin {

std::vector<std::string> segments_of(std::string_view path) {
  std::vector<std::string> segments;
  while (true) {
    const std::size_t end = std::min(path.find('/'), path.size());
    segments.emplace_back(path.substr(0, end));
    if (end == path.size()) return segments;
    path.remove_prefix(end + 1);
  }
}

std::string query_value(const api::HttpRequest& request, std::string_view name) {
  const auto parameters = api::parse_query(request.query, /*plus_is_space=*/true);
  if (!parameters) return {};
  for (const api::QueryParameter& parameter : *parameters) {
    if (parameter.name == name) return parameter.value;
  }
  return {};
}

OrRefusal<PageRequest> PageRequest::of(const api::HttpRequest& request,
                                       std::size_t limit_by_default, std::size_t limit_max) {
  PageRequest page{.prefix = query_value(request, "prefix"),
                   .limit = limit_by_default,
                   .next_token = query_value(request, "next_token")};
  const std::string limit = query_value(request, "limit");
  if (limit.empty()) return page;
  page.limit = parse_number<std::size_t>(limit).value_or(0);
  if (page.limit == 0 || page.limit > limit_max) {
    return invalid_request(fmt::format("limit: must be a number from 1 to {}", limit_max));
  }
  return page;
}

// Tested by tests/admin/users_api_test.cc and tables_api_test.cc.

std::string etag_of(std::string_view content) {
  return '"' + to_hex(sha256(content).substr(0, 16)) + '"';
}

OrRefusal<Precondition> Precondition::of(const api::HttpRequest& request) {
  const std::string_view match = request.headers.get("If-Match");
  const std::string_view none_match = request.headers.get("If-None-Match");
  if (none_match.empty()) return Precondition{.etag = std::string(match)};
  if (none_match != "*" || !match.empty() || request.method != "PUT") {
    return invalid_request("If-None-Match: can only be *, for a PUT without If-Match");
  }
  return Precondition{.etag = {}, .must_be_new = true};
}

bool Precondition::holds(std::optional<std::string_view> content) const {
  if (must_be_new) return !content;
  return etag.empty() || (content && etag_of(*content) == etag);
}

}  // namespace keelson::admin

// What requests about buckets, tables, queues and the audit have in common: paths in segments, and
// pages of lists.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "admin/requests/answers.h"

namespace keelson::admin {

// "a/b" is "a" and "b". An empty segment stays: it is no name.
std::vector<std::string> segments_of(std::string_view path);

// ?prefix, ?limit and ?next_token of a list.
struct PageRequest {
  std::string prefix;
  std::size_t limit = 0;
  std::string next_token;  // As the last page had it; empty: the first page.

  static OrRefusal<PageRequest> of(const api::HttpRequest& request, std::size_t limit_by_default,
                                   std::size_t limit_max);
};

// The value of a parameter of the query, or nothing at all: "".
std::string query_value(const api::HttpRequest& request, std::string_view name);

}  // namespace keelson::admin

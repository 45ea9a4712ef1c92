// What requests about buckets, tables, queues, users and the audit have in common: paths in
// segments, pages of lists, and preconditions.
#pragma once

#include <optional>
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

// A write can name what its sender has seen, so that it does not replace somebody else's change.

// Returns the ETag of this content, with its quotation marks.
std::string etag_of(std::string_view content);

struct Precondition {
  std::string etag;          // "If-Match": the content must have this ETag.
  bool must_be_new = false;  // "If-None-Match: *": there must be no content yet.

  // Refuses every other use of "If-None-Match" with 400.
  static OrRefusal<Precondition> of(const api::HttpRequest& request);

  // `content` is missing if the thing does not exist.
  bool holds(std::optional<std::string_view> content) const;
};

}  // namespace keelson::admin

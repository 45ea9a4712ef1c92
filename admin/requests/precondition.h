// A write can name what its sender has seen, so that it does not replace somebody else's change.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "admin/requests/answers.h"

namespace keelson::admin {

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

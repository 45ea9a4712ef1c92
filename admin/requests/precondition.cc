// Tested by tests/admin/users_api_test.cc and tables_api_test.cc.
#include "admin/requests/precondition.h"

#include "core/digest/digest.h"

namespace keelson::admin {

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

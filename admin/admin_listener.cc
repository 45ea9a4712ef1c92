// Tested by tests/admin/admin_router_test.cc.
#include "admin/admin_listener.h"

#include <algorithm>
#include <optional>

#include "admin/requests/answers.h"
#include "core/base/text.h"

namespace keelson::admin {

namespace {

constexpr std::string_view kRoot = "/admin";
constexpr std::string_view kApi = "/admin/api";
constexpr std::string_view kApiV1 = "/admin/api/v1/";
constexpr std::string_view kAssets = "/admin/assets";
constexpr std::size_t kBodyMax = 64 * 1024;

// Whether `path` is `prefix` or below it.
bool is_at_or_below(std::string_view path, std::string_view prefix) {
  return path.starts_with(prefix) && (path.size() == prefix.size() || path[prefix.size()] == '/');
}

// Begins with "/", and no segment but the last is empty, "." or ".."; the last may be empty.
bool has_proper_segments(std::string_view path) {
  if (!path.starts_with('/')) return false;
  while (!path.empty()) {
    path.remove_prefix(1);
    const std::size_t end = std::min(path.find('/'), path.size());
    const std::string_view segment = path.substr(0, end);
    if (segment == "." || segment == ".." || (segment.empty() && end < path.size())) return false;
    path.remove_prefix(end);
  }
  return true;
}

// The path behind "/admin/api/v1/", if the request is one to the API.
std::optional<std::string> endpoint_of(const api::HttpRequest& request) {
  std::optional<std::string> path = request.path();
  if (!path || !has_proper_segments(*path) || !path->starts_with(kApiV1)) return std::nullopt;
  return path->substr(kApiV1.size());
}

// A balancer with a misspelt probe would take the console's page for a yes from every node. Below
// the console's own views a word is a name, and a bucket may well be called "health".
bool resembles_probe(std::string_view below_root) {
  const std::string path = to_lower(below_root) + "/";
  for (const char* const view : {"/buckets/", "/tables/", "/queues/", "/users/", "/heat/"}) {
    if (path.starts_with(view)) return false;
  }
  const std::vector<std::string> words{"health", "healthz",   "leader", "ready",
                                       "readyz", "readiness", "livez",  "liveness"};
  for (std::size_t begin = 0; begin < path.size();) {
    const std::size_t end = path.find_first_not_of("abcdefghijklmnopqrstuvwxyz", begin);
    const std::string word = path.substr(begin, end - begin);
    if (word.starts_with("health") || !nearest(word, words).empty()) return true;
    begin = end + 1;
  }
  return false;
}

api::HttpResponse not_found() { return api::json_error(404, "not_found"); }

}  // namespace

api::HttpResponse AdminListener::handle(const api::HttpRequest& request, Deadline deadline) {
  const std::optional<std::string> path = request.path();
  if (!path || !has_proper_segments(*path)) return not_found();
  if (path->starts_with(kApiV1)) {
    return api_.handle(request, std::string_view(*path).substr(kApiV1.size()), deadline);
  }
  if (is_at_or_below(*path, kApi)) return not_found();
  if (is_at_or_below(*path, kRoot)) return handle_console(request, *path);
  return not_found();
}

api::HttpResponse AdminListener::handle_console(const api::HttpRequest& request,
                                              std::string_view path) const {
  TRY(expect_method(request, {"GET", "HEAD"}, "only GET or HEAD supported"));
  if (console_ == nullptr) return not_found();
  if (is_at_or_below(path, kAssets)) return console_->serve(path.substr(kRoot.size() + 1), request);
  return resembles_probe(path.substr(kRoot.size())) ? not_found() : serve_index(console_->index());
}

bool AdminListener::streams_body(const api::HttpRequest& head) const {
  const auto endpoint = endpoint_of(head);
  return endpoint && AdminApi::streams_body(head, *endpoint);
}

std::size_t AdminListener::body_limit(const api::HttpRequest& head) const {
  const auto endpoint = endpoint_of(head);
  return endpoint ? api_.body_limit(head, *endpoint) : kBodyMax;
}

api::HttpResponse AdminListener::refusal(const api::HttpRequest&, int status,
                                       std::string_view message) const {
  if (status == 500) return api::json_error(status, "internal", message);
  return api::json_error(status, status == 413 ? "payload_too_large" : "bad_request", message);
}

}  // namespace keelson::admin

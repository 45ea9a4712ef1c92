// Tested by tests/admin/sessions_test.cc and tests/admin/admin_router_test.cc.
#include "admin/login/authenticator.h"

#include <algorithm>

#include "core/digest/digest.h"

namespace keelson::admin {

namespace {

constexpr std::string_view kBearer = "Bearer ";
constexpr std::string_view kSession = "Session ";

bool has_scheme(std::string_view authorization, std::string_view scheme) {
  return authorization.size() > scheme.size() &&
         api::equal_without_case(authorization.substr(0, scheme.size()), scheme);
}

// "127.0.0.1:8080", "localhost", "[::1]:8080": the machine that a browser's page cannot pretend to
// come from.
bool names_this_machine(std::string_view host) {
  if (host.starts_with('[')) return host == "[::1]" || host.starts_with("[::1]:");
  host = host.substr(0, host.find(':'));
  const bool is_number = host.find_first_not_of("0123456789.") == std::string_view::npos;
  return api::equal_without_case(host, "localhost") || (is_number && host.starts_with("127."));
}

// A proxy on this machine connects from loopback and passes on any Host that its client names.
bool came_through_proxy(const api::HttpRequest& request) {
  constexpr std::string_view kHeaders[] = {
      "Forwarded", "Via", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Real-IP"};
  return std::ranges::any_of(
      kHeaders, [&](std::string_view name) { return request.headers.find(name) != nullptr; });
}

api::HttpResponse unauthenticated(std::string_view message) {
  api::HttpResponse response = api::json_error(401, "unauthenticated", message);
  response.headers.add("WWW-Authenticate", "Bearer");
  return response;
}

api::HttpResponse refuse_other_page(const api::HttpRequest& request) {
  std::string why = "only the console's own page may use the admin API";
  const std::string origin(request.headers.get("Origin"));
  const auto with_origin = api::TrustedPages::parse({origin});
  if (with_origin && with_origin->is_same_origin(request)) {
    why += "; if this is the console behind a proxy, start the node with " +
           api::flag_to_allow(origin);
  }
  return api::json_error(403, "forbidden", why);
}

}  // namespace

bool Authenticator::has_token() const {
  return !access_.token.empty() || (access_.tokens != nullptr && !access_.tokens->empty());
}

bool Authenticator::is_token(std::string_view authorization) const {
  if (!has_scheme(authorization, kBearer)) return false;
  // Digests, so that not even the length of the token is told.
  const Bytes sent = sha256(authorization.substr(kBearer.size()));
  const auto is_sent = [&sent](const Bytes& token) {
    return !token.empty() && equal_in_constant_time(sent, sha256(token));
  };
  return is_sent(access_.token) ||
         (access_.tokens != nullptr && std::ranges::any_of(*access_.tokens, is_sent));
}

Result<Caller, api::HttpResponse> Authenticator::admit_without_secret(
    const api::HttpRequest& request) const {
  const auto forbidden = [](std::string_view why) {
    return api::json_error(403, "forbidden", why);
  };
  if (access_.lacks_keys()) {
    return forbidden(
        "the cluster requires access keys, and this node has none: start it with --credentials and "
        "--admin-token-file. To switch keys off, start every node with --allow-unsigned");
  }
  if (access_.is_loopback && came_through_proxy(request)) {
    return forbidden(
        "a request through a proxy must authenticate: start the node with --admin-token-file or "
        "--admin-credentials");
  }
  if (access_.is_loopback && !names_this_machine(request.headers.get("Host"))) {
    return forbidden("without a token, Host must be this machine itself");
  }
  if (access_.pages.has_foreign_host(request)) {
    const std::string host(request.headers.get("Host"));
    const std::string flag = api::flag_to_allow(request.scheme() + host);
    return forbidden("a browser may use this host name only with " +
                     (flag.empty() ? "--admin-token-file" : flag));
  }
  if (!access_.pages.is_same_origin(request)) return refuse_other_page(request);
  return Caller{.name = "loopback", .role = AdminRole::full};
}

Result<Caller, api::HttpResponse> Authenticator::admit(const api::HttpRequest& request,
                                                       Deadline deadline) const {
  if (is_open()) return admit_without_secret(request);
  const std::string_view authorization = request.headers.get("Authorization");
  if (is_token(authorization)) {
    return Caller{
        .name = "token", .role = AdminRole::full, .authorization = std::string(authorization)};
  }
  // A cookie comes along by itself: who says in so many words who they are is judged by that.
  if (authorization.empty() && Sessions::has_cookie(request)) {
    // Browsers send cookies from the pages of all ports of a host, and S3's are among them.
    if (request.headers.get("Sec-Fetch-Site") == "same-site") return refuse_other_page(request);
    return sessions_.admit(request, deadline);
  }
  return unauthenticated(has_token() ? "send the admin token: Authorization: Bearer ..."
                                     : "log in first");
}

Result<Caller, api::HttpResponse> Authenticator::recognise(std::string_view authorization,
                                                           bool is_write, Deadline deadline) const {
  if (is_open()) return Caller{.name = "loopback", .role = AdminRole::full};
  if (is_token(authorization)) {
    return Caller{
        .name = "token", .role = AdminRole::full, .authorization = std::string(authorization)};
  }
  if (has_scheme(authorization, kSession)) {
    return sessions_.recognise(authorization.substr(kSession.size()), is_write, deadline);
  }
  return unauthenticated("the leader has another admin token");
}

}  // namespace keelson::admin

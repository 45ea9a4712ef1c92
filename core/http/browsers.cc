// Tested by tests/core/http/browsers_test.cc and tests/real/access/test_browsers.py.
#include "core/http/browsers.h"

#include <algorithm>

#include "core/base/text.h"
#include "core/runtime/address.h"

namespace keelson::api {

namespace {

constexpr std::string_view kAfterScheme = "://";
constexpr const char* kHiddenOrigin = "null";

bool consists_of(std::string_view text, std::string_view characters) {
  return !text.empty() && text.find_first_not_of(characters) == text.npos;
}

// Returns "host:port", or an empty text if the URL has no scheme.
std::string_view authority_of_url(std::string_view url) {
  const std::size_t scheme_end = url.find(kAfterScheme);
  if (scheme_end == url.npos) return {};
  url.remove_prefix(scheme_end + kAfterScheme.size());
  return url.substr(0, url.find_first_of("/?#"));
}

std::string origin_of_url(std::string_view url) {
  const std::string_view authority = authority_of_url(url);
  if (authority.empty()) return kHiddenOrigin;
  return to_lower(url.substr(0, url.find(kAfterScheme) + kAfterScheme.size() + authority.size()));
}

std::string host_of_authority(std::string_view authority) {
  const std::size_t from = authority.starts_with('[') ? authority.find(']') : 0;
  return to_lower(authority.substr(0, authority.find(':', from)));
}

// Browsers resolve the names below "localhost" themselves (RFC 6761).
bool is_local_host(const std::string& host) {
  return is_loopback({.host = host}) || host.ends_with(".localhost");
}

bool is_numeric_host(std::string_view host) {
  return host.starts_with('[') || consists_of(host, "0123456789.");
}

bool is_to_loopback(const HttpRequest& request) {
  return is_local_host(host_of_authority(request.headers.get("Host")));
}

// Sec-Fetch-Mode and Referer alone prove nothing, since Node.js and Go send them too.
bool is_from_browser(const HttpRequest& request) {
  const auto has = [&](std::string_view name) { return request.headers.find(name) != nullptr; };
  if (has("Sec-Fetch-Site")) return true;
  const std::string_view agent = request.headers.get("User-Agent");
  if (!agent.starts_with("Mozilla/")) return has("Origin");
  const auto is_named = [&](std::string_view name) { return agent.contains(name); };
  const bool imitates_browser = is_named(" jsdom/") || is_named(" HappyDOM/");
  // Firefox lets a page choose such a name, but it sends Sec-Fetch-Site to loopback.
  if (has("Origin")) return !(imitates_browser && is_to_loopback(request));
  if (!request.is("GET") && !request.is("HEAD")) return false;
  if (imitates_browser || is_named("PowerShell/")) return false;
  // Many programs call themselves Mozilla. Every browser also claims Gecko, and names a language.
  return is_named("Gecko") || has("Accept-Language") || has("Referer");
}

// A browser sends such a request to another origin only if a preflight has allowed it.
bool needs_preflight(const HttpRequest& request) {
  return !(request.is("GET") || request.is("HEAD") || request.is("POST")) ||
         request.headers.find("Idempotency-Key") != nullptr ||
         request.headers.get("Content-Type") == "application/json";
}

bool embeds_media(const HttpRequest& request) {
  const std::string_view kind = request.headers.get("Sec-Fetch-Dest");
  return request.is("GET") && (kind == "image" || kind == "video" || kind == "audio");
}

bool is_own_site(std::string_view fetch_site) {
  return fetch_site == "same-origin" || fetch_site == "none";
}

bool opens_tab(const HttpRequest& request) {
  if (!request.is("GET")) return false;
  const std::string* const destination = request.headers.find("Sec-Fetch-Dest");
  if (destination != nullptr) return *destination == "document";
  return request.headers.find("Upgrade-Insecure-Requests") != nullptr;
}

Result<std::string> parse_allowed_origin(std::string_view given) {
  std::string origin = to_lower(trim(given));
  if (origin.ends_with('/')) origin.pop_back();
  const std::string authority(authority_of_url(origin));
  const bool has_port = host_of_authority(authority) != authority;
  if (origin != origin_of_url(origin) || origin.starts_with(kAfterScheme) ||
      !consists_of(authority, "abcdefghijklmnopqrstuvwxyz0123456789.-_:[]") ||
      (has_port && !split_address(authority))) {
    return Error{ErrorCode::invalid_argument,
                 "'" + std::string(given) +
                     "' is not an origin: write https://HOST, http://HOST:PORT or a lone *"};
  }
  const bool has_default_port = (origin.starts_with("https:") && origin.ends_with(":443")) ||
                                (origin.starts_with("http:") && origin.ends_with(":80"));
  if (has_default_port) origin.resize(origin.rfind(':'));
  return origin;
}

// A browser runs no script of these in the host's origin, and its viewers may fail in a sandbox.
bool is_passive_type(std::string_view content_type) {
  const std::string type = to_lower(trim(content_type.substr(0, content_type.find(';'))));
  if (type == "application/pdf" || type == "application/ogg") return true;
  return (type.starts_with("video/") || type.starts_with("audio/")) &&
         consists_of(type.substr(type.find('/') + 1), "abcdefghijklmnopqrstuvwxyz0123456789-._");
}

// A browser takes the last type of a list, and skips an item without a slash, such as the second
// of "video/webm;codecs=vp8,opus". Quotes are ignored, which can only find more types.
bool has_only_passive_types(std::string_view list) {
  for (std::size_t comma = list.rfind(','); comma != list.npos; comma = list.rfind(',')) {
    const std::string_view item = list.substr(comma + 1);
    if (item.contains('/') && !is_passive_type(item)) return false;
    list = list.substr(0, comma);
  }
  return is_passive_type(list);
}

}  // namespace

Result<TrustedPages> TrustedPages::parse(const std::vector<std::string>& origins) {
  TrustedPages pages;
  for (const std::string& given : origins) {
    if (trim(given) == "*") {
      pages.trusts_all_ = true;
      continue;
    }
    TRY(std::string origin, parse_allowed_origin(given));
    pages.origins_.push_back(std::move(origin));
  }
  return pages;
}

RequestSource TrustedPages::source_of(const HttpRequest& request) const {
  using Kind = RequestSource::Kind;
  if (trusts_all_ || !is_from_browser(request)) return {};
  const HttpHeaders& headers = request.headers;
  if (const std::string* const origin = headers.find("Origin")) {
    return trusts(*origin) ? RequestSource() : RequestSource{Kind::foreign_page, *origin};
  }
  const std::string referrer = origin_of_url(headers.get("Referer"));
  if (trusts(referrer)) return {};
  if (has_foreign_host(request)) {
    return {Kind::foreign_host, request.scheme() + to_lower(headers.get("Host"))};
  }
  const std::string_view site = headers.get("Sec-Fetch-Site");
  if (is_own_site(site)) return {};
  // To loopback a browser always says that a request crosses sites.
  const bool may_be_local_page = is_to_loopback(request) && referrer == kHiddenOrigin;
  if (may_be_local_page && site != "cross-site") return {};
  // For a browser, localhost and 127.0.0.1 are two sites.
  const bool is_only_shown = opens_tab(request) || (may_be_local_page && embeds_media(request));
  return {is_only_shown ? Kind::foreign_link : Kind::foreign_page, referrer};
}

bool TrustedPages::has_foreign_host(const HttpRequest& request) const {
  if (trusts_all_ || !is_from_browser(request)) return false;
  const HttpHeaders& headers = request.headers;
  if (names(headers.get("Origin")) || names(origin_of_url(headers.get("Referer")))) return false;
  const std::string host = host_of_authority(request.headers.get("Host"));
  const auto has_host = [&host](const std::string& origin) {
    return host_of_authority(authority_of_url(origin)) == host;
  };
  return !is_local_host(host) && !is_numeric_host(host) && std::ranges::none_of(origins_, has_host);
}

// Over plain HTTP, the preflight is all that tells the page behind a proxy from another one.
bool TrustedPages::is_same_origin(const HttpRequest& request) const {
  if (!is_cross_origin(request)) return true;
  return request.headers.find("Sec-Fetch-Site") == nullptr &&
         names(request.headers.get("Origin")) && needs_preflight(request);
}

bool TrustedPages::names(std::string_view origin) const {
  return std::ranges::count(origins_, to_lower(origin)) > 0;
}

bool TrustedPages::trusts(std::string_view origin) const {
  return is_local_host(host_of_authority(authority_of_url(origin))) || names(origin);
}

std::string flag_to_allow(std::string_view origin) {
  constexpr std::size_t kOriginBytesMax = 300;
  const auto parsed = parse_allowed_origin(origin);
  return parsed && origin.size() <= kOriginBytesMax ? "--allow-origin " + *parsed : "";
}

bool is_cross_origin(const HttpRequest& request) {
  const HttpHeaders& headers = request.headers;
  if (const std::string* const site = headers.find("Sec-Fetch-Site")) return !is_own_site(*site);
  const std::string* const origin = headers.find("Origin");
  return origin != nullptr && !equal_without_case(authority_of_url(*origin), headers.get("Host"));
}

void sandbox(HttpResponse& response) {
  constexpr std::string_view kPolicy = "Content-Security-Policy";
  HttpHeaders& headers = response.headers;
  if (headers.find(kPolicy) != nullptr) return;
  if (headers.count("Content-Type") == 1 && has_only_passive_types(headers.get("Content-Type"))) {
    return;
  }
  headers.add(kPolicy,
              "sandbox allow-scripts allow-forms allow-popups allow-modals allow-downloads");
}

}  // namespace keelson::api

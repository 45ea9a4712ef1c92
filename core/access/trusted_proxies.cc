// Tested by tests/core/access/trusted_proxies_test.cc.
#include "core/access/trusted_proxies.h"

#include <algorithm>
#include <optional>

#include "core/access/condition_keys.h"

namespace keelson::access {

namespace {

// Returns the last element of a comma-separated list, which may span several header fields.
std::optional<std::string> last_element(const api::HttpHeaders& headers, std::string_view name) {
  std::optional<std::string> last;
  for (const auto& [field, value] : headers) {
    if (!api::equal_without_case(field, name)) continue;
    last = value.substr(value.find_last_of(", \t") + 1);
  }
  return last;
}

// Most proxies write a bare address. Some add the port.
Address with_port(const std::string& client) {
  if (client.starts_with('[')) return client.ends_with(']') ? client + ":0" : client;
  const auto colons = std::ranges::count(client, ':');
  if (colons == 1) return client;
  return colons == 0 ? client + ":0" : "[" + client + "]:0";
}

}  // namespace

Result<TrustedProxies> TrustedProxies::parse(const std::vector<std::string>& texts) {
  TrustedProxies proxies;
  for (const std::string& text : texts) {
    const auto range = IpRange::parse(text);
    if (!range) {
      return Error{ErrorCode::invalid_argument,
                   "\"" + text + "\" is neither an IP address nor a range such as 10.0.0.0/8"};
    }
    proxies.ranges_.push_back(*range);
  }
  return proxies;
}

void TrustedProxies::apply(api::HttpRequest& request) const {
  const auto has_sender = [&](const IpRange& range) { return range.contains(source_ip(request)); };
  if (std::ranges::none_of(ranges_, has_sender)) return;
  if (const auto scheme = last_element(request.headers, "X-Forwarded-Proto")) {
    request.is_secure = api::equal_without_case(*scheme, "https");
    request.tls_version.clear();  // It is the proxy's version, not the client's.
  }
  if (const auto client = last_element(request.headers, "X-Forwarded-For")) {
    request.peer = with_port(*client);
  }
}

}  // namespace keelson::access

// The proxies that may tell a node where a request came from, and whether it came over HTTPS.
#pragma once

#include <string>
#include <vector>

#include "core/access/ip_range.h"
#include "core/http/http.h"

namespace keelson::access {

class TrustedProxies {
 public:
  // Each text is an address or a CIDR range. Errors: invalid_argument.
  static Result<TrustedProxies> parse(const std::vector<std::string>& texts);

  bool empty() const { return ranges_.empty(); }

  // If a trusted proxy sent the request, takes the client's address from X-Forwarded-For and its
  // scheme from X-Forwarded-Proto. Only the last value of each counts: the client may have written
  // the earlier ones.
  void apply(api::HttpRequest& request) const;

 private:
  std::vector<IpRange> ranges_;
};

}  // namespace keelson::access

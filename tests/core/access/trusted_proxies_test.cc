#include "core/access/trusted_proxies.h"

#include <gtest/gtest.h>

#include "core/access/condition_keys.h"

namespace keelson::access {
namespace {

TEST(TrustedProxies, OnlyTheLastWordOfATrustedProxyCounts) {
  struct Row {
    std::string peer;
    api::HttpHeaders headers;
    std::string source_ip, is_secure;
  };
  const std::string from = "X-Forwarded-For";
  const std::string scheme = "x-forwarded-proto";
  const std::vector<Row> rows = {
      {"10.0.0.1:5", {}, "10.0.0.1", "false"},
      {"10.0.0.1:5", {{from, "192.0.2.1"}, {scheme, "HTTPS"}}, "192.0.2.1", "true"},
      {"10.0.1.1:5", {{from, "192.0.2.1"}, {scheme, "https"}}, "10.0.1.1", "false"},
      {"[::1]:5", {{from, "10.0.0.2, 192.0.2.1"}, {scheme, "https,http"}}, "192.0.2.1", "false"},
      {"10.0.0.1:5", {{from, "10.0.0.2"}, {from, "192.0.2.1:77"}}, "192.0.2.1", "false"},
      {"10.0.0.1:5", {{from, "2001:db8::1"}}, "2001:db8::1", "false"},
      {"10.0.0.1:5", {{from, "[2001:db8::1]"}}, "2001:db8::1", "false"},
      {"10.0.0.1:5", {{from, "[2001:db8::1]:77"}}, "2001:db8::1", "false"},
      {"10.0.0.1:5", {{from, "unknown"}}, "unknown", "false"},
  };
  const auto proxies = TrustedProxies::parse({"10.0.0.0/24", "::1"});
  ASSERT_TRUE(proxies.has_value());
  for (const Row& row : rows) {
    api::HttpRequest request;
    request.peer = row.peer;
    request.headers = row.headers;
    proxies->apply(request);
    EXPECT_EQ(facts_of(request), (Facts{{"aws:requestedregion", "us-east-1"},
                                        {"aws:securetransport", row.is_secure},
                                        {"aws:sourceip", row.source_ip}}));
  }
  EXPECT_FALSE(TrustedProxies::parse({"proxy.example"}).has_value());
}

}  // namespace
}  // namespace keelson::access

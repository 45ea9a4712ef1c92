// Tested by tests/core/s3/judge_test.cc.
#include "core/access/facts.h"

#include "core/access/condition_keys.h"
#include "core/aws/region.h"
#include "core/aws/service_of_request.h"
#include "core/http/date.h"

namespace keelson::access {

namespace {

constexpr std::string_view kSecureTransport = "aws:securetransport";

Facts facts_of_connection(const api::HttpRequest& request) {
  Facts facts;
  facts.emplace(kSecureTransport, request.is_secure ? "true" : "false");
  facts.emplace(kSourceIp, source_ip(request));
  return facts;
}

}  // namespace

std::string source_ip(const api::HttpRequest& request) {
  std::string host = request.peer.substr(0, request.peer.rfind(':'));
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  return host;
}

Facts facts_of_time(std::int64_t now_ms) {
  const std::int64_t seconds = now_ms / 1000;
  return {{"aws:currenttime", api::iso_date(seconds * 1000)},
          {"aws:epochtime", std::to_string(seconds)}};
}

Facts facts_of(const api::HttpRequest& request, std::int64_t now_ms) {
  Facts facts = facts_of_time(now_ms);
  facts.merge(facts_of(request));
  return facts;
}

Facts facts_of(const api::HttpRequest& request) {
  Facts facts = facts_of_connection(request);
  if (!request.tls_version.empty()) facts.emplace("s3:tlsversion", request.tls_version);
  if (const std::string* const page = request.headers.find("Referer")) {
    facts.emplace("aws:referer", *page);
  }
  if (const std::string* const agent = request.headers.find("User-Agent")) {
    facts.emplace("aws:useragent", *agent);
  }
  const std::string region = api::signed_region(request);
  facts.emplace(kRequestedRegion, region.empty() ? api::kDefaultRegion : std::string_view(region));
  return facts;
}

const Facts& LazyFacts::covering(std::string_view key) {
  if (key == kSecureTransport || key == kSourceIp) {
    if (facts_.empty()) facts_ = facts_of_connection(request_);
  } else if (make_all_) {
    facts_ = std::exchange(make_all_, nullptr)();
  }
  return facts_;
}

}  // namespace keelson::access

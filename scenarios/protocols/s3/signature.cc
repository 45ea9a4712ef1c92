// The tester links none of the node's services, so it has its own signer.
// Tested by tests/scenarios/programs/stores_test.py and the scenario s3_rights.
#include "scenarios/protocols/s3/signature.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <vector>

#include "core/base/check.h"
#include "core/base/text.h"
#include "core/digest/digest.h"
#include "core/http/date.h"
#include "core/http/http.h"

namespace keelson::scenarios {

namespace {

constexpr const char* kContentHash = "X-Amz-Content-Sha256";

std::string sorted_query(std::string_view query) {
  const auto parameters = api::parse_query(query, false);
  CHECK(parameters.has_value());
  std::vector<std::pair<std::string, std::string>> pairs;
  for (const api::QueryParameter& each : *parameters) {
    pairs.emplace_back(api::percent_encode(each.name), api::percent_encode(each.value));
  }
  std::ranges::sort(pairs);
  std::string text;
  for (const auto& [name, value] : pairs) {
    text += fmt::format("{}{}={}", text.empty() ? "" : "&", name, value);
  }
  return text;
}

// Returns the canonical request, and the names of its headers.
std::pair<std::string, std::string> canonical_request(const HttpRequest& request) {
  std::map<std::string, std::vector<std::string>> values;
  for (const HttpField& field : request.headers) {
    values[api::to_lower(field.name)].push_back(field.value);
  }
  std::string lines, names;
  for (const auto& [name, all] : values) {
    lines += fmt::format("{}:{}\n", name, fmt::join(all, ","));
    names += (names.empty() ? "" : ";") + name;
  }
  const std::string_view target = request.target;
  const std::size_t path_size = std::min(target.find('?'), target.size());
  const std::string query = sorted_query(target.substr(std::min(path_size + 1, target.size())));
  return {fmt::format("{}\n{}\n{}\n{}\n{}\n{}", request.method, target.substr(0, path_size), query,
                      lines, names, values.at(api::to_lower(kContentHash)).front()),
          names};
}

}  // namespace

void add_signature(HttpRequest& request, const S3Keys& keys, const std::string& service,
                   std::int64_t wall_ms, SigningKeys* kept) {
  const auto has = [&](const char* name) {
    return std::ranges::any_of(request.headers,
                               [&](const auto& each) { return each.has_name(name); });
  };
  CHECK(has("Host") && !has("X-Amz-Date"));
  const std::string date = api::amz_date(wall_ms);
  request.headers.push_back({"X-Amz-Date", date});
  if (!has(kContentHash)) request.headers.push_back({kContentHash, to_hex(sha256(request.body))});

  const std::string parts[] = {date.substr(0, 8), keys.region, service, "aws4_request"};
  const std::string scope = fmt::format("{}", fmt::join(parts, "/"));
  Bytes used_once;
  Bytes& key = kept != nullptr ? (*kept)[{keys.secret_key, scope}] : used_once;
  if (key.empty()) {
    key = "AWS4" + keys.secret_key;
    for (const std::string& part : parts) key = hmac_sha256(key, part);
  }
  const auto [canonical, names] = canonical_request(request);
  const std::string to_sign =
      fmt::format("AWS4-HMAC-SHA256\n{}\n{}\n{}", date, scope, to_hex(sha256(canonical)));
  request.headers.push_back(
      {"Authorization",
       fmt::format("AWS4-HMAC-SHA256 Credential={}/{}, SignedHeaders={}, Signature={}",
                   keys.access_key, scope, names, to_hex(hmac_sha256(key, to_sign)))});
}

}  // namespace keelson::scenarios

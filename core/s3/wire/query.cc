// Tested by tests/core/s3/presigned_test.cc, model_test.cc.
#include "core/s3/wire/query.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/base/text.h"
#include "core/digest/checksums.h"
#include "core/s3/wire/checksum.h"

namespace keelson::api::s3 {

namespace {

constexpr std::string_view kOverrides[] = {
    "response-cache-control",    "response-content-disposition", "response-content-encoding",
    "response-content-language", "response-content-type",        "response-expires"};

constexpr std::string_view kSigningParameters[] = {
    "X-Amz-Algorithm", "X-Amz-Credential",    "X-Amz-Date",           "X-Amz-Expires",
    "X-Amz-Signature", "X-Amz-SignedHeaders", "X-Amz-Content-Sha256", "X-Amz-Security-Token"};

// Also true for a name in another letter case, which must not be taken for a header.
bool is_like_signature(std::string_view name) {
  return std::any_of(std::begin(kSigningParameters), std::end(kSigningParameters),
                     [&](std::string_view known) { return equal_without_case(name, known); });
}

bool is_checksum_of_nothing(const QueryParameter& parameter) {
  const auto kind = checksum_of_header(parameter.name);
  return kind && trim(parameter.value) == base64_encode(digest(*kind, ""));
}

}  // namespace

bool is_of_signature(std::string_view parameter) {
  return std::ranges::find(kSigningParameters, parameter) != std::end(kSigningParameters);
}

std::string_view overridden_header(std::string_view parameter) {
  constexpr std::string_view kPrefix = "response-";
  if (std::ranges::find(kOverrides, parameter) == std::end(kOverrides)) return {};
  return parameter.substr(kPrefix.size());
}

Outcome<std::vector<QueryParameter>> parameters_of(const HttpRequest& request) {
  auto parameters = parse_query(request.query, /*plus_is_space=*/true);
  if (!parameters) return Refusal{error::invalid_uri};
  return *std::move(parameters);
}

Outcome<std::optional<HttpRequest>> with_headers_of_query(const HttpRequest& request,
                                                          std::vector<QueryParameter>& parameters) {
  const bool is_presigned =
      std::any_of(parameters.begin(), parameters.end(),
                  [](const auto& parameter) { return parameter.name == "X-Amz-Signature"; });
  if (!is_presigned) return std::optional<HttpRequest>();
  HttpRequest meant = request;
  const bool says_nothing_of_the_body =
      std::any_of(parameters.begin(), parameters.end(), is_checksum_of_nothing);
  std::vector<QueryParameter> left;
  for (QueryParameter& parameter : parameters) {
    const std::string name = to_lower(parameter.name);
    if (says_nothing_of_the_body &&
        (is_checksum_of_nothing(parameter) || name == "x-amz-sdk-checksum-algorithm")) {
      continue;
    }
    if (!name.starts_with("x-amz-") || is_like_signature(name)) {
      left.push_back(std::move(parameter));
      continue;
    }
    if (meant.headers.find(name) != nullptr) {
      return Refusal{error::invalid_argument, parameter.name + " occurs twice"};
    }
    meant.headers.add(name, std::string(trim(parameter.value)));
  }
  parameters = std::move(left);
  return std::optional(std::move(meant));
}

}  // namespace keelson::api::s3

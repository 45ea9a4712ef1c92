// The canonical request of Signature Version 4: what a client signs, and a verifier builds anew.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "core/base/bytes.h"
#include "core/digest/digest.h"
#include "core/http/http.h"

namespace keelson::api {

inline constexpr std::string_view kSigV4Algorithm = "AWS4-HMAC-SHA256";

// The parts of a request that its signature covers.
struct SignedParts {
  std::string_view method;
  std::string_view path;
  std::string_view query;  // It is canonical already.
  const HttpHeaders& headers;
  std::string_view signed_headers;  // "host;x-amz-date".
  std::string_view payload_hash;
};

// The same parts, with the headers as canonical_headers() gives them.
struct Canonical {
  std::string_view method;
  std::string path;
  std::string query;
  std::string headers;
  std::string signed_headers;
  std::string payload_hash;
};

std::string canonical_query(const std::vector<QueryParameter>& parameters);
std::string canonical_headers(const HttpHeaders& headers, const std::vector<std::string>& names);
// "host;x-amz-date".
std::string join_names(const std::vector<std::string>& names);

// In hex. `amz_date` is "20130524T000000Z", `scope` "20130524/us-east-1/s3/aws4_request".
std::string signature_of(const Canonical& canonical, std::string_view amz_date,
                         std::string_view scope, const Bytes& key);
std::string signature_of(const Canonical& canonical, std::string_view amz_date,
                         std::string_view scope, HmacSha256& key);
std::string signature_of_parts(const SignedParts& parts, std::string_view amz_date,
                               std::string_view scope, HmacSha256& key);

// Removes the first item from a list, with its separator, and returns it.
inline std::string_view take_list_item(std::string_view& list, char separator) {
  const std::string_view item = list.substr(0, list.find(separator));
  list.remove_prefix(item.size() < list.size() ? item.size() + 1 : item.size());
  return item;
}

}  // namespace keelson::api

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

}  // namespace keelson::api

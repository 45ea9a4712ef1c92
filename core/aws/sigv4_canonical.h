// The canonical request of Signature Version 4, and the rules for it that differ between services.
// A client signs it, and a verifier builds it anew.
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

std::string canonical_query(const std::vector<QueryParameter>& parameters);
// "host;x-amz-date".
std::string join_names(const std::vector<std::string>& names);

// In hex. `amz_date` is "20130524T000000Z", `scope` "20130524/us-east-1/s3/aws4_request".
std::string signature_of_parts(const SignedParts& parts, std::string_view amz_date,
                               std::string_view scope, HmacSha256& key);

// Removes the first item from a list, with its separator, and returns it.
inline std::string_view take_list_item(std::string_view& list, char separator) {
  const std::string_view item = list.substr(0, list.find(separator));
  list.remove_prefix(item.size() < list.size() ? item.size() + 1 : item.size());
  return item;
}

// The rules of Signature Version 4 that differ between the services of AWS. A verifier and a signer
// take the row of their service.
//
//                        s3                              dynamodb, sqs and all others
//   signed payload       what X-Amz-Content-Sha256 says  the SHA-256 of the body
//   X-Amz-Content-Sha256 required in a signed header     of no meaning
//   path                 encoded once, as it was sent    normalised, and encoded once more
//   headers to be signed host, and every x-amz-*         host, and x-amz-target
//   X-Amz-Expires        required                        without it, the allowed clock skew
//
// The same for all: the service's name in the scope, 15 minutes of clock skew, and 7 days as the
// longest life of a presigned request.

struct SigV4Rules {
  enum class Payload {
    declared,  // A request can be verified by its head, before the body is read.
    body,
  };
  enum class Path { as_sent, normalised };

  // In the scope of a credential. Empty: the row for services that have none of their own.
  std::string_view service;
  Payload payload = Payload::body;
  Path path = Path::normalised;
  // A request with a header whose name begins so, and that is not signed, is refused: somebody on
  // the way could have added it.
  std::string_view signed_prefix = "x-amz-target";
  bool requires_expires = false;
  int presigned_seconds_max = 7 * 24 * 3600;
  int clock_skew_seconds = 15 * 60;
};

const SigV4Rules& sigv4_rules(std::string_view service);

// How the path of a request may stand in the canonical request, the service's own form first. Some
// clients send fewer escapes than they sign, or do not encode again.
std::vector<std::string> canonical_paths(const SigV4Rules& rules, const std::string& raw_path);

}  // namespace keelson::api

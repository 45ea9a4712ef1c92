// Requests of the admin API to the S3 adapter in this process, and the translation of its answers.
#pragma once

#include <string>
#include <string_view>

#include "admin/requests/json_body.h"
#include "core/http/xml.h"
#include "core/s3/s3_adapter.h"

namespace keelson::admin {

// An admin request about one bucket.
struct BucketCall {
  api::S3Adapter& s3;
  const api::HttpRequest& request;
  const std::string& bucket;
  Deadline deadline;
};

struct S3Request {
  std::string method;
  std::string target;
  api::HttpHeaders headers = {};
  Bytes body = {};
};

struct S3Answer {
  api::HttpHeaders headers;
  api::XmlElement document;  // Empty if the answer has no body.
};

// Returns an empty request with the client address and the TLS of `origin`. A bucket's policy then
// sees the operator's own connection.
api::HttpRequest request_from_client_of(const api::HttpRequest& origin);

// `origin` is the request to the admin API. REQUIRES: `asked` does not read an object's content.
OrRefusal<S3Answer> ask_s3(api::S3Adapter& s3, const api::HttpRequest& origin, S3Request asked,
                           Deadline deadline);

// Translates a refusal of S3 into this API's errors.
api::HttpResponse explain_s3(const api::HttpResponse& refused);

// Returns "/bucket/key", percent-encoded.
std::string target_of(const std::string& bucket, std::string_view key = {});
// Appends "versionId" to the target, unless `version` is empty.
std::string with_version(const std::string& target, std::string_view version);
// Decodes the id of an object in a path.
OrRefusal<std::string> object_key_of(std::string_view id);
// Reads the field "mode" of a retention.
OrRefusal<std::string> lock_mode_of(const JsonBody& body);

// Returns 0 for a missing element.
std::uint64_t xml_number(std::string_view text);
// Both read a listing that was requested with "encoding-type=url".
std::string listed_name(std::string_view name);
boost::json::object listing_of(const api::XmlElement& document);  // {objects, prefixes}

}  // namespace keelson::admin

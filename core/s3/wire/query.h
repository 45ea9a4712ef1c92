// Query parameters that do not select an operation: signatures, and parameters that stand for
// headers.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "core/http/http.h"
#include "core/s3/wire/refusal.h"

namespace keelson::api::s3 {

// The parameters of a request's query. Errors: InvalidURI.
Outcome<std::vector<QueryParameter>> parameters_of(const HttpRequest& request);

// A presigned URL may have in its query what else are headers: SDKs put x-amz-acl, x-amz-meta-*, …
// there ("hoist" them), and they mean the same. Gives the request with them for headers, whose
// signature is no longer that of what was sent; nothing if it is not presigned. A checksum of no
// octets is left out: SDKs that have no body yet when they presign a PUT put it there by themselves
// (JavaScript, since 3.729), and S3 takes what is then uploaded. Errors: InvalidArgument, for one
// that is there twice.
// `parameters` are those of the query; what became a header is taken out of them.
Outcome<std::optional<HttpRequest>> with_headers_of_query(const HttpRequest& request,
                                                          std::vector<QueryParameter>& parameters);

// True if the parameter belongs to a signature (X-Amz-Signature, ...).
bool is_of_signature(std::string_view parameter);

// The header of the answer that a parameter sets: "expires" for "response-expires". Empty if the
// parameter is none of those.
std::string_view overridden_header(std::string_view parameter);

}  // namespace keelson::api::s3

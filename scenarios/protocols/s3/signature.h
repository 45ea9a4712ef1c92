// Signs the requests of simulated clients by AWS's Signature Version 4.
#pragma once

#include <cstdint>
#include <string>

#include "scenarios/protocols/http/http_client.h"
#include "scenarios/system/signing_keys.h"

namespace keelson::scenarios {

// `service` is "s3" or "sts". REQUIRES: the request has a Host and no X-Amz-Date, its path is
// percent-encoded, and no header has blanks at its ends or two in a row.
void add_signature(HttpRequest& request, const S3Keys& keys, const std::string& service,
                   std::int64_t wall_ms, SigningKeys* kept = nullptr);

}  // namespace keelson::scenarios

// The keys with which simulated clients sign their requests.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "core/base/bytes.h"

namespace keelson::scenarios {

// The key is a secret with a scope, such as "20130524/us-east-1/s3/aws4_request".
using SigningKeys = std::map<std::pair<std::string, std::string>, Bytes>;

// The credentials with which a built-in client signs its S3 requests.
struct S3Keys {
  std::string access_key;
  std::string secret_key;
  std::string region = "us-east-1";
};

}  // namespace keelson::scenarios

// SigningKeys: the keys that simulated clients have derived. That costs more than a signature.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "core/base/bytes.h"

namespace keelson::scenarios {

// The key is a secret with a scope, such as "20130524/us-east-1/s3/aws4_request".
using SigningKeys = std::map<std::pair<std::string, std::string>, Bytes>;

}  // namespace keelson::scenarios

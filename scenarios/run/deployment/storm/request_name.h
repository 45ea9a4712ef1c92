// Names a request by its first bytes, for the fault `aimed_reset`.
#pragma once

#include <string>
#include <string_view>

namespace keelson::programs {

// A request that is encrypted, or in an unknown binary protocol, has this name.
inline constexpr const char* kUnnamedRequest = "a request";

// Returns "COMMIT", "INCR" or "POST /orders/#". It knows HTTP/1, redis, PostgreSQL, MySQL and lines
// of text. The name has no argument, since that varies and may be a secret.
std::string name_of_request(std::string_view bytes);

}  // namespace keelson::programs

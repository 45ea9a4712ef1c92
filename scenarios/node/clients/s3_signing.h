// Signatures of simulated S3 clients.
#pragma once

#include <optional>

#include "core/aws/credentials.h"
#include "scenarios/clients/s3_client.h"

namespace keelson::scenarios {

// A storm whose nodes check signatures has this key in its credentials.
inline constexpr const char* kRootKey = "root";
inline constexpr const char* kRootSecret = "the secret of root";  // The part "keys" has this one.

// Returns that key with its secret, or nothing if the nodes do not have it.
inline std::optional<S3Keys> root_keys(const api::Credentials& credentials) {
  const std::string* const secret = credentials.find_secret(kRootKey);
  if (secret == nullptr) return std::nullopt;
  return S3Keys{kRootKey, *secret};
}

}  // namespace keelson::scenarios

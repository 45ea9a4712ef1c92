// Signatures of simulated S3 clients.
#pragma once

#include <optional>

#include "core/aws/credentials.h"
#include "scenarios/clients/s3_client.h"

namespace keelson::scenarios {

// A storm whose nodes check signatures has this key in its credentials.
inline constexpr const char* kRootKey = "root";

// Returns that key with its secret, or nothing if the nodes do not have it.
std::optional<S3Keys> root_keys(const api::Credentials& credentials);

// `service` is "s3" or "sts". REQUIRES: the request has a Host.
void add_signature(HttpRequest& request, const S3Keys& keys, const std::string& service,
                   std::int64_t wall_ms);

}  // namespace keelson::scenarios

// Server-side encryption with S3's own keys (SSE-S3, "AES256"). Keelson encrypts nothing itself. It
// accepts and confirms SSE-S3 only if the operator has declared that all disks are encrypted.
#pragma once

#include "core/s3/store/call.h"

namespace keelson::api::s3 {

inline constexpr const char* kEncryptionHeader = "x-amz-server-side-encryption";

// Errors: NotImplemented, if the request asks for encryption and the disks are not encrypted.
Outcome<void> check_encryption(const Options& options, const HttpHeaders& headers,
                               const Request& request);

// Adds the header to answers about an object or a part, if the disks are encrypted.
void confirm_encryption(const Options& options, Operation operation, HttpHeaders& headers);

}  // namespace keelson::api::s3

// Decides whether a table, queue or topic may be called encrypted. Keelson encrypts nothing itself,
// so it confirms only what the operator has declared about the disks, as its S3 does.
#pragma once

#include <string_view>

namespace keelson::api {

enum class EncryptionSupport {
  none,
  disks,      // All disks are encrypted. That stands for the keys that AWS manages.
  pretended,  // The node stands in for AWS in development or in a test, and guards no real data.
};

// `is_own_key` says that the client names a key of its own, which no disk's encryption uses.
constexpr bool confirms_encryption(EncryptionSupport support, bool is_own_key = false) {
  return support == EncryptionSupport::pretended ||
         (support == EncryptionSupport::disks && !is_own_key);
}

inline constexpr std::string_view kEncryptionNeedsDisks =
    "Keelson does not encrypt data itself. Server-side encryption needs encrypted disks and nodes "
    "that run with --encrypted-at-rest. Nothing was changed.";

}  // namespace keelson::api

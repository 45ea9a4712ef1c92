// RestoredAccess: who can sign requests after a restore. A key that was removed since the backup
// works again, so the operator must see them all.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/result.h"

namespace keelson::admin {

struct RestoredAccess {
  struct User {
    std::string name;
    bool is_disabled = false;
    std::vector<std::string> access_keys = {};
  };

  // Takes whole records of a snapshot. Errors: invalid_argument, corrupt.
  Result<void> add(BytesView records, std::int64_t now_ms);

  std::vector<User> users;
  std::size_t sessions = 0;  // This counts the temporary credentials that have not expired.
};

}  // namespace keelson::admin

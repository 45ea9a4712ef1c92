// Users and sessions, as they are stored. Signatures need secrets in the clear, so they are in the
// rows, in the log, and in backups.
//
//   key = spread "access/user/" name      UserRecord
//       | spread "access/key/" id         UserRecord: the same again, so that one read finds it
//       | spread "access/session/" id     SessionRecord
//   spread = that of "access" (core/kv/spread.h)
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/result.h"
#include "core/kv/key_range.h"
#include "core/runtime/clock.h"

namespace keelson::access {

// A node trusts what it has read of a user for this long, counted from before the read.
inline constexpr Duration kUserIsTrusted = std::chrono::milliseconds(500);
// A change of a user binds every node after this time. The tenth is for the drift of clocks.
inline constexpr Duration kUserChangeBinds = kUserIsTrusted * 11 / 10;

struct AccessKey {
  std::string id;
  std::string secret;
  std::int64_t created_ms = 0;
};

struct NamedPolicy {
  std::string name;
  std::string document;  // As it was put, to the octet.
};

struct UserRecord {
  std::string name;
  std::int64_t created_ms = 0;
  bool is_disabled = false;
  std::vector<AccessKey> keys = {};
  std::vector<NamedPolicy> policies = {};

  // nullptr if the user has no such key.
  const AccessKey* find_key(std::string_view id) const;

  Bytes encode() const;
  static Result<UserRecord> decode(BytesView bytes);
};

struct SessionRecord {
  std::string secret;
  std::string token;
  std::int64_t ends_ms = 0;
  // Who began it. It ends with the key.
  std::string parent_key = {};
  std::string user = {};  // Empty: root.
  // Documents that limit what it may do: its own, and those of the session that it was begun in.
  std::vector<std::string> policies = {};
  // Ties a session of root to the secret of `parent_key`, which can change under the same id. It is
  // empty in a user's session, and in one that an earlier release has begun.
  Bytes parent_mark = {};

  Bytes encode() const;
  static Result<SessionRecord> decode(BytesView bytes);
};

Bytes user_row(std::string_view name);
kv::KeyRange all_users();
Bytes key_row(std::string_view id);
Bytes session_row(std::string_view id);

// Letters, digits and +=,.@_- : up to 64 of them.
bool is_valid_user_name(std::string_view name);

}  // namespace keelson::access

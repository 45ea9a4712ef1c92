// Users and sessions: their rows in the store, and how operators make and change them
// (admin/login/users_api.h).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/result.h"
#include "core/kv/key_range.h"
#include "core/kv/store.h"
#include "core/runtime/clock.h"
#include "core/runtime/random.h"

namespace keelson::access {

// Users and sessions, as they are stored. Signatures need secrets in the clear, so they are in the
// rows, in the log, and in backups.
//
//   key = spread "access/user/" name      UserRecord
//       | spread "access/key/" id         UserRecord: the same again, so that one read finds it
//       | spread "access/session/" id     SessionRecord
//   spread = that of "access" (core/kv/spread.h)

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

// Two, so that a new one can be handed out before the old one goes.
inline constexpr std::size_t kKeysOfUserMax = 2;

// A new access key. Its id begins with `prefix`.
AccessKey make_access_key(std::string_view prefix, const Clock& clock, RandomSource& random);

class Users {
 public:
  // The references outlive this object.
  Users(const Clock& clock, RandomSource& random, kv::Store& store)
      : clock_(clock), random_(random), store_(store) {}

  // All suspend. Errors besides those of the store: invalid_argument (what was asked cannot be),
  // not_found (no such user), conflict (others change it all the time).

  Result<UserRecord> find(const std::string& name, Deadline deadline);
  // False: there is a user of this name.
  Result<bool> create(const std::string& name, Deadline deadline);
  Result<void> remove(const std::string& name, Deadline deadline);
  Result<void> set_enabled(const std::string& name, bool is_enabled, Deadline deadline);
  Result<AccessKey> add_key(const std::string& name, Deadline deadline);
  Result<void> remove_key(const std::string& name, const std::string& id, Deadline deadline);

  // Decides by the present document of a policy, if there is one, whether it may be changed.
  using PolicyCheck = std::function<bool(std::optional<std::string_view> document)>;
  // Both return false, and change nothing, if `may_change` refuses. The check and the change are
  // one step. All documents of a user together have at most kPolicyBytesMax octets.
  Result<bool> put_policy(const std::string& name, const NamedPolicy& policy, Deadline deadline,
                          const PolicyCheck& may_change = {});
  Result<bool> remove_policy(const std::string& name, const std::string& policy, Deadline deadline,
                             const PolicyCheck& may_change = {});

 private:
  using Change = std::function<Result<void>(UserRecord&)>;
  Result<void> change(const std::string& name, const Change& change, Deadline deadline);
  Result<bool> change_policy(const std::string& name, const std::string& policy,
                             const PolicyCheck& may_change, const Change& edit, Deadline deadline);

  const Clock& clock_;
  RandomSource& random_;
  kv::Store& store_;
};

}  // namespace keelson::access

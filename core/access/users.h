// Users: their rows in the store, as operators make and change them (admin/login/users_api.h).
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "core/access/records.h"
#include "core/kv/store.h"
#include "core/runtime/random.h"

namespace keelson::access {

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

// Tested by tests/core/access/callers_test.cc.
#include "core/access/users.h"

#include <algorithm>
#include <utility>

#include "core/access/policy_check.h"
#include "core/aws/characters.h"
#include "core/aws/keys.h"
#include "core/aws/service_store.h"
#include "core/base/check.h"
#include "core/base/protobuf_record.h"
#include "core/date/dates.h"
#include "core/digest/checksums.h"
#include "core/kv/spread.h"
#include "core/runtime/knob.h"

namespace keelson::access {

namespace {

using protobuf::field;
using protobuf::Of;

constexpr Knob<int> kAttemptsMax{"refusal.users.attempts", 8, 1};

Error invalid(std::string message) {
  return {ErrorCode::invalid_argument, std::move(message)};
}

Error no_such(const std::string& what) {
  return {ErrorCode::not_found, "there is no " + what};
}

// Writes the user's row, and its copies by access key, in the place of what `before` had.
// REQUIRES: one of the two is there.
void write_user(const UserRecord* before, const UserRecord* after, kv::Batch& batch) {
  if (before != nullptr) {
    for (const AccessKey& key : before->keys) {
      batch.mutations.push_back({key_row(key.id), std::nullopt});
    }
  }
  if (after == nullptr) {
    CHECK(before != nullptr);
    batch.mutations.push_back({user_row(before->name), std::nullopt});
    return;
  }
  const Bytes record = after->encode();
  batch.mutations.push_back({user_row(after->name), record});
  for (const AccessKey& key : after->keys) {
    const auto same = std::find_if(batch.mutations.begin(), batch.mutations.end(),
                                   [&](const auto& one) { return one.key == key_row(key.id); });
    if (same == batch.mutations.end()) {
      batch.mutations.push_back({key_row(key.id), record});
    } else {
      same->value = record;
    }
  }
}

}  // namespace

AccessKey make_access_key(std::string_view prefix, const Clock& clock, RandomSource& random) {
  constexpr std::size_t kIdSize = 20;
  constexpr std::string_view kBase32 = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
  AccessKey key{.id = std::string(prefix), .secret = {}, .created_ms = date::to_show(clock)};
  // An id has room for only a part of an identifier, and two may share their first bytes.
  const Bytes chance = sha256(random.identifier());
  for (std::size_t i = 0; key.id.size() < kIdSize; ++i) {
    key.id += kBase32[static_cast<unsigned char>(chance[i]) % kBase32.size()];
  }
  Bytes secret = random.identifier();
  secret += random.identifier();
  key.secret = api::base64_encode(secret.substr(0, 30));  // Without padding: 40 characters.
  return key;
}

Result<UserRecord> Users::find(const std::string& name, Deadline deadline) {
  TRY(const auto found, store_.get({user_row(name)}, deadline));
  if (!found[0]) return no_such("user " + name);
  return UserRecord::decode(found[0]->value);
}

Result<bool> Users::create(const std::string& name, Deadline deadline) {
  if (!is_valid_user_name(name)) {
    return invalid("a user's name has up to 64 letters, digits and +=,.@_-");
  }
  const UserRecord user{.name = name, .created_ms = date::to_show(clock_)};
  kv::Batch batch{.token = kv::own_token(random_.identifier())};
  batch.conditions.push_back(api::is_absent(user_row(name)));
  write_user(nullptr, &user, batch);
  TRY(const kv::BatchOutcome outcome, store_.execute(std::move(batch), deadline));
  return outcome.applied;
}

Result<void> Users::change(const std::string& name, const Change& change, Deadline deadline) {
  for (int attempt = 0; attempt < kAttemptsMax(); ++attempt) {
    TRY(const auto found, store_.get({user_row(name)}, deadline));
    if (!found[0]) return no_such("user " + name);
    TRY(const UserRecord before, UserRecord::decode(found[0]->value));
    UserRecord after = before;
    TRY(change(after));
    kv::Batch batch{.token = kv::own_token(random_.identifier())};
    batch.conditions.push_back(api::version_is(user_row(name), found[0]->version));
    write_user(&before, after.name.empty() ? nullptr : &after, batch);
    TRY(const kv::BatchOutcome outcome, store_.execute(std::move(batch), deadline));
    if (outcome.applied) return {};
  }
  return Error{ErrorCode::conflict, "others change this user at the same time"};
}

Result<void> Users::remove(const std::string& name, Deadline deadline) {
  const Change clear = [](UserRecord& user) -> Result<void> {
    user.name.clear();
    return {};
  };
  return change(name, clear, deadline);
}

Result<void> Users::set_enabled(const std::string& name, bool is_enabled, Deadline deadline) {
  const Change set = [&](UserRecord& user) -> Result<void> {
    user.is_disabled = !is_enabled;
    return {};
  };
  return change(name, set, deadline);
}

Result<AccessKey> Users::add_key(const std::string& name, Deadline deadline) {
  AccessKey key = make_access_key("AKIA", clock_, random_);
  const Change add = [&](UserRecord& user) -> Result<void> {
    if (user.keys.size() >= kKeysOfUserMax) {
      return Error{ErrorCode::conflict, "a user has at most 2 access keys: remove one first"};
    }
    user.keys.push_back(key);
    return {};
  };
  TRY(change(name, add, deadline));
  return key;
}

Result<void> Users::remove_key(const std::string& name, const std::string& id, Deadline deadline) {
  const Change remove = [&](UserRecord& user) -> Result<void> {
    const auto removed = std::erase_if(user.keys, [&](const auto& key) { return key.id == id; });
    return removed == 1 ? Result<void>() : no_such("access key " + id);
  };
  return change(name, remove, deadline);
}

Result<bool> Users::change_policy(const std::string& name, const std::string& policy,
                                  const PolicyCheck& may_change, const Change& edit,
                                  Deadline deadline) {
  bool is_refused = false;
  const Change checked = [&](UserRecord& user) -> Result<void> {
    std::optional<std::string_view> document;
    for (const NamedPolicy& each : user.policies) {
      if (each.name == policy) document = each.document;
    }
    is_refused = may_change && !may_change(document);
    return is_refused ? Error{ErrorCode::conflict, "the policy has changed"} : edit(user);
  };
  const auto changed = change(name, checked, deadline);
  if (!changed && !is_refused) return changed.error();
  return !is_refused;
}

Result<bool> Users::put_policy(const std::string& name, const NamedPolicy& policy,
                               Deadline deadline, const PolicyCheck& may_change) {
  if (!is_valid_user_name(policy.name)) {
    return invalid("a policy's name has up to 64 letters, digits and +=,.@_-");
  }
  TRY(check_new_policy_of_caller(policy.document));
  const Change put = [&](UserRecord& user) -> Result<void> {
    std::erase_if(user.policies, [&](const auto& other) { return other.name == policy.name; });
    user.policies.push_back(policy);
    std::size_t size = 0;
    for (const NamedPolicy& each : user.policies) size += each.document.size();
    if (size <= kPolicyBytesMax) return {};
    return invalid("all policies of a user together have at most 20480 bytes");
  };
  return change_policy(name, policy.name, may_change, put, deadline);
}

Result<bool> Users::remove_policy(const std::string& name, const std::string& policy,
                                  Deadline deadline, const PolicyCheck& may_change) {
  const Change remove = [&](UserRecord& user) -> Result<void> {
    const auto removed =
        std::erase_if(user.policies, [&](const auto& other) { return other.name == policy; });
    return removed == 1 ? Result<void>() : no_such("policy " + policy);
  };
  return change_policy(name, policy, may_change, remove, deadline);
}

constexpr auto wire_form(Of<AccessKey>) {
  return std::tuple(field(1, &AccessKey::id), field(2, &AccessKey::secret),
                    field(3, &AccessKey::created_ms));
}
constexpr auto wire_form(Of<NamedPolicy>) {
  return std::tuple(field(1, &NamedPolicy::name), field(2, &NamedPolicy::document));
}
constexpr auto wire_form(Of<UserRecord>) {
  return std::tuple(field(1, &UserRecord::name), field(2, &UserRecord::created_ms),
                    field(3, &UserRecord::is_disabled), field(4, &UserRecord::keys),
                    field(5, &UserRecord::policies));
}
constexpr auto wire_form(Of<SessionRecord>) {
  using Session = SessionRecord;
  return std::tuple(field(1, &Session::secret), field(2, &Session::token),
                    field(3, &Session::ends_ms), field(4, &Session::parent_key),
                    field(5, &Session::user), field(6, &Session::policies),
                    field(7, &Session::parent_mark));
}

namespace {

Bytes row(std::string_view kind, std::string_view name) {
  return kv::spread("access") + Bytes(kind) + Bytes(name);
}

}  // namespace

const AccessKey* UserRecord::find_key(std::string_view id) const {
  const auto found =
      std::find_if(keys.begin(), keys.end(), [&](const AccessKey& key) { return key.id == id; });
  return found == keys.end() ? nullptr : &*found;
}

Bytes UserRecord::encode() const {
  return protobuf::encode_record(*this);
}

Result<UserRecord> UserRecord::decode(BytesView bytes) {
  return protobuf::decode_record<UserRecord>(bytes, "user");
}

Bytes SessionRecord::encode() const {
  return protobuf::encode_record(*this);
}

Result<SessionRecord> SessionRecord::decode(BytesView bytes) {
  return protobuf::decode_record<SessionRecord>(bytes, "session");
}

Bytes user_row(std::string_view name) {
  return row("access/user/", name);
}

kv::KeyRange all_users() {
  return api::beginning_with(user_row({}));
}

Bytes key_row(std::string_view id) {
  return row("access/key/", id);
}

Bytes session_row(std::string_view id) {
  return row("access/session/", id);
}

bool is_valid_user_name(std::string_view name) {
  constexpr std::size_t kSizeMax = 64;
  return !name.empty() && name.size() <= kSizeMax &&
         api::has_only_letters_digits_and("+=,.@_-", name);
}

}  // namespace keelson::access

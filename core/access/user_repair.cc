// Tested by tests/core/node/repair_test.cc.
#include "core/access/user_repair.h"

#include <algorithm>
#include <utility>

#include "core/access/users.h"

namespace keelson::access {

namespace {

using api::RepairPass;

constexpr api::Damage kKeyLost{"user", "key_lost", true,
                               "this access key was lost or revoked, and no longer works"};
constexpr api::Damage kUserRestored{"user", "settings_restored", false,
                                    "its access keys agree again, on the newest policies"};

// Returns the newest record of the user, among its own row and those of the keys that it lists.
Result<UserRecord> newest_record(RepairPass& pass, kv::VersionedValue newest) {
  TRY(const UserRecord own, UserRecord::decode(newest.value));
  for (const AccessKey& key : own.keys) {
    TRY(RepairPass::Value copy, pass.get_one(key_row(key.id)));
    if (copy && copy->version > newest.version) newest = *std::move(copy);
  }
  return UserRecord::decode(newest.value);
}

Result<void> repair_user(RepairPass& pass, const std::string& name) {
  TRY(const RepairPass::Value row, pass.get_one(user_row(name)));
  if (!row) return {};
  TRY(UserRecord user, newest_record(pass, *row));
  std::vector<Bytes> keys{user_row(name)};
  for (const AccessKey& key : user.keys) keys.push_back(key_row(key.id));
  TRY(const auto rows, pass.get(keys));
  if (!rows[0] || rows[0]->version != row->version) return api::changed_during_repair();
  const auto agrees = [&](const auto& copy) { return copy && copy->value == row->value; };
  if (std::ranges::all_of(rows, agrees)) return {};
  std::size_t next = 1;
  for (const AccessKey& key : std::exchange(user.keys, {})) {
    if (rows[next++]) {
      user.keys.push_back(key);
    } else {
      TRY(pass.report(kKeyLost, name, key.id));
    }
  }
  TRY(pass.report(kUserRestored, name));
  kv::Batch batch{.conditions = {api::version_is(keys[0], row->version)},
                  .mutations = {{keys[0], user.encode()}}};
  for (const AccessKey& key : user.keys)
    batch.mutations.push_back({key_row(key.id), user.encode()});
  return pass.commit(std::move(batch));
}

// A key that its user does not list would work, and no operator could revoke it.
Result<void> remove_if_unlisted(RepairPass& pass, const kv::ScannedRow& copy,
                                const std::string& id) {
  TRY(const UserRecord holder, UserRecord::decode(copy.value.value));
  TRY(const auto rows, pass.get({copy.key, user_row(holder.name)}));
  if (!rows[0]) return {};
  if (rows[1]) {
    TRY(const UserRecord user, UserRecord::decode(rows[1]->value));
    if (user.find_key(id) != nullptr) return {};
  }
  TRY(pass.report(kKeyLost, holder.name, id));
  return pass.commit({.conditions = {api::is_unchanged(copy.key, rows[0])},
                      .mutations = {{copy.key, std::nullopt}}});
}

}  // namespace

Result<void> repair_users(RepairPass& pass) {
  TRY(pass.for_each_row(all_users(), [&](const kv::ScannedRow& row) {
    const std::string name = row.key.substr(user_row({}).size());
    return pass.attempt("user", name, [&] { return repair_user(pass, name); });
  }));
  return pass.for_each_row(api::beginning_with(key_row({})), [&](const kv::ScannedRow& row) {
    const std::string id = row.key.substr(key_row({}).size());
    return pass.attempt("user", id, [&] { return remove_if_unlisted(pass, row, id); });
  });
}

}  // namespace keelson::access

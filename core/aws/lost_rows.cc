// Tested by tests/core/node/damage_test.cc.
#include "core/aws/lost_rows.h"

#include <utility>

#include "core/kv/lost_value.h"

namespace keelson::api {

namespace {

// A scan without values reads no large value. The version is read first, so that a row which was
// overwritten meanwhile is never taken for a lost one.
Result<kv::ScanReply> scan_one_by_one(kv::Store& store, kv::ScanRequest request, Deadline deadline,
                                      std::set<Bytes>* lost) {
  const std::size_t bytes = std::exchange(request.value_octets, 0);
  TRY(kv::ScanReply reply, store.scan(std::move(request), deadline));
  for (kv::ScannedRow& row : std::exchange(reply.rows, {})) {
    if (!row.is_folded) {
      const auto found = store.get({row.key}, deadline);
      if (!found && found.error().code != kv::kValueIsLost) return found.error();
      if (found && !found->front()) continue;
      if (found) row.value = {found->front()->value.substr(0, bytes), found->front()->version};
      if (!found && lost != nullptr) lost->insert(row.key);
    }
    reply.rows.push_back(std::move(row));
  }
  return reply;
}

}  // namespace

Result<std::vector<std::optional<kv::VersionedValue>>> get_around_lost(
    kv::Store& store, const std::vector<Bytes>& keys, Deadline deadline, std::set<Bytes>* lost) {
  auto all = store.get(keys, deadline);
  if (all || all.error().code != kv::kValueIsLost) return all;
  std::vector<std::optional<kv::VersionedValue>> values;
  for (const Bytes& key : keys) {
    TRY(kv::ScanReply one, scan_one_by_one(store, {key, key + '\0'}, deadline, lost));
    values.emplace_back();
    if (!one.rows.empty()) values.back() = std::move(one.rows.front().value);
  }
  return values;
}

Result<kv::ScanReply> scan_around_lost(kv::Store& store, kv::ScanRequest request, Deadline deadline,
                                       std::set<Bytes>* lost) {
  auto all = store.scan(request, deadline);
  if (all || all.error().code != kv::kValueIsLost) return all;
  return scan_one_by_one(store, std::move(request), deadline, lost);
}

}  // namespace keelson::api

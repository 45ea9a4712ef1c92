// Reads in which a lost value (core/kv/lost_value.h) does not fail its neighbours.
//
// They work as those of kv::Store. But a row whose value is lost comes with its version and an
// empty value, and its key is added to `lost`, unless that is null. The rows are then not of one
// moment. A value that cannot be read for now still fails the call.
//
// No answer to a client may hide such a row. A reader returns what lies before it and then fails,
// unless an operator has accepted the loss (core/kv/accepted_loss.h).
#pragma once

#include <optional>
#include <set>
#include <vector>

#include "core/kv/store.h"

namespace keelson::api {

Result<std::vector<std::optional<kv::VersionedValue>>> get_around_lost(
    kv::Store& store, const std::vector<Bytes>& keys, Deadline deadline,
    std::set<Bytes>* lost = nullptr);
Result<kv::ScanReply> scan_around_lost(kv::Store& store, kv::ScanRequest request, Deadline deadline,
                                       std::set<Bytes>* lost = nullptr);

// REQUIRES: the row is of a kind that is never empty, such as an object, an item or a message.
inline bool is_lost_row(const kv::VersionedValue& row) {
  return row.value.empty();
}

}  // namespace keelson::api

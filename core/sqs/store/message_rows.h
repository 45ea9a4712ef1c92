// Reads the rows of messages so that a damaged one does not hold up the others.
#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "core/sqs/store/queue_store.h"

namespace keelson::api::sqs {

// No stored row has this version.
inline constexpr std::uint64_t kVersionOfDamagedRow = 0;

// As QueueStore::get(), but a row whose value is lost is empty and has kVersionOfDamagedRow. The
// row of a message never changes, so the rows need not be read at one moment.
inline Outcome<QueueStore::Values> read_message_rows(QueueStore& store,
                                                     const std::vector<Bytes>& keys,
                                                     Deadline deadline) {
  auto all = store.get(keys, deadline);
  if (all || all.error().type != ErrorType::internal_failure) return all;
  QueueStore::Values rows;
  for (const Bytes& key : keys) {
    auto one = store.get({key}, deadline);
    if (!one && one.error().type != ErrorType::internal_failure) return one;
    rows.push_back(one ? std::move(one->front()) : kv::VersionedValue{{}, kVersionOfDamagedRow});
  }
  return rows;
}

}  // namespace keelson::api::sqs

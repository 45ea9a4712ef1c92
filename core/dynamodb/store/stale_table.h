// What a request does when a partition's mark does not have the version of the table that it knows.
#pragma once

#include "core/dynamodb/store/table_store.h"

namespace keelson::api::dynamodb {

// Reads the record again, so that the caller can try with that. Only a recovery can leave the
// record unchanged; trying again would then never end, and this fails with ThrottlingException.
// Suspends.
inline Outcome<void> replace_stale(TableStore& store, const Table& stale, Deadline deadline) {
  store.forget(stale.name);
  const Outcome<Table> now = store.read(stale.name, deadline);
  if (!now && now.error().type != ErrorType::resource_not_found) return now.error();
  if (!now || now->version != stale.version) return {};
  return Refusal{ErrorType::throttling, "Nothing was done; try again (the table " + stale.name +
                                            " waits for the repair after a recovery)"};
}

}  // namespace keelson::api::dynamodb

// An operator accepts the loss of a value (lost_value.h) by writing an empty row beside the data of
// the services. That row counts only if it is newer than the lost one, so a later loss of the same
// key stops readers again.
#pragma once

#include <optional>

#include "core/kv/spread.h"
#include "core/kv/store.h"

namespace keelson::kv {

inline Bytes acceptance_key(BytesView lost_key) {
  Bytes key = spread("lost") + "lost/";
  append_u64(key, hash64(lost_key));
  return key;
}

inline bool is_accepted(const std::optional<VersionedValue>& acceptance,
                        std::uint64_t lost_version) {
  return acceptance && acceptance->version >= lost_version;
}

// Returns what a reader is told at a loss that is not accepted. `what` begins the sentence.
inline std::string stopped_at_loss(const std::string& what) {
  return what +
         " is damaged, and no replica has a good copy. An operator lets readers pass it with "
         "`keelsonctl recover --accept-lost-values`.";
}

}  // namespace keelson::kv

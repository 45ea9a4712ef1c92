// An operator accepts lost values (lost_value.h) by their versions. One row beside the data of the
// services has them all, so it counts wherever a shard moves. All values that one recovery could
// not decide share a version, and a later loss has another one, which stops readers again.
#pragma once

#include <algorithm>
#include <utility>
#include <vector>

#include "core/base/packed.h"
#include "core/kv/spread.h"
#include "core/kv/store.h"

namespace keelson::kv {

struct LostVersions {
  static constexpr char kFormat = 1;

  // Bytes that cannot be decoded have no version.
  static LostVersions of(BytesView bytes) {
    char format = 0;
    LostVersions versions;
    if (!unpack(bytes, format, versions.spans) || format != kFormat) versions.spans.clear();
    return versions;
  }
  bool contains(std::uint64_t version) const {
    return std::ranges::any_of(
        spans, [&](const auto& span) { return span.first <= version && version <= span.second; });
  }

  std::vector<std::pair<std::uint64_t, std::uint64_t>> spans;  // Each includes both its ends.
};

inline Bytes accepted_versions_key() {
  return spread("lost") + "lost/versions";
}

// Releases up to 0.9.0 wrote this row for each lost key. It accepts the versions up to its own.
inline Bytes acceptance_key(BytesView lost_key) {
  Bytes key = spread("lost") + "lost/";
  append_u64(key, hash64(lost_key));
  return key;
}

// Returns what a reader is told at a loss that is not accepted. `what` begins the sentence.
inline std::string stopped_at_loss(const std::string& what) {
  return what +
         " is damaged, and no replica has a good copy. An operator lets readers pass it with "
         "`keelsonctl recover --accept-lost-values`.";
}

}  // namespace keelson::kv

// A value is lost if every copy of it is known to be damaged. Its row keeps its key and version, so
// all replicas still apply each write alike. Only a read of the value fails, with kValueIsLost.
//
// Snapshots, backups and moves of shards carry a LostValue in the place of such a value.
#pragma once

#include <cstdint>
#include <string>

#include "core/base/packed.h"
#include "core/kv/rows.h"

namespace keelson::kv {

// Nodes of all releases pass this code on to clients as "what is stored cannot be read".
inline constexpr ErrorCode kValueIsLost = ErrorCode::not_found;

struct LostValue {
  std::uint32_t size = 0;
  std::uint64_t checksum = 0;  // A copy that turns up later is recognised by it.
  std::string name = {};       // For people, as in "object photos/cat.jpg". It may be empty.
};

// A recovery stores this for a value that it could not decide. No copy can match it.
inline constexpr std::uint64_t kChecksumOfUndecided = 0;

// A group has this row while a recovery has left gaps in it (core/recovery/losses.h).
inline constexpr BytesView kGapsRow{"\0g", 2};

auto members_of(Any<LostValue> auto& lost) {
  return members(lost.size, lost.checksum, lost.name);
}

// Applying an entry never reads the values of these rows. It does read those of the others.
inline bool may_be_lost(BytesView key) {
  return is_user_key(key) || key.starts_with(kHistoryRows);
}

}  // namespace keelson::kv

// The time that a majority of the nodes' clocks has reached, as a row. In releases up to 0.11.0,
// sessions, object locks and lifecycle rules go by it. core/s3/store/log_time.h writes it for them.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "core/base/number.h"
#include "core/kv/spread.h"
#include "core/kv/store.h"

namespace keelson::access {

struct MajorityTime {
  // The row is written each minute. A clock that is further ahead of it than this is not believed.
  static constexpr std::int64_t kAheadMsMax = std::int64_t{5} * 60'000;

  std::int64_t ms = 0;  // Milliseconds since 1970; 0 until a majority has reported.

  static Bytes key() { return kv::spread("s3") + Bytes("s3/time"); }
  static MajorityTime of(const std::optional<kv::VersionedValue>& row) {
    return {row ? parse_number<std::int64_t>(row->value).value_or(0) : 0};
  }
  // Returns the write that makes the nodes begin to report their clocks.
  static kv::Mutation request() { return {key(), "0"}; }

  // Corrects a clock reading that the majority contradicts.
  std::int64_t correct(std::int64_t clock_ms) const {
    return ms == 0 ? clock_ms : std::clamp(clock_ms, ms, ms + kAheadMsMax);
  }
};

}  // namespace keelson::access

// The operations and calls of a test's own clients, as they pass between a storm and the tester.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "sim/true_time.h"

namespace keelson::scenarios {

struct OwnOperation {
  sim::Duration at{};  // Since the faults began.
  std::size_t client = 0;
  std::shared_ptr<const void> value = {};  // Only the test knows its type.
  std::string (*show)(const void* value) = nullptr;
};

// A call that a fault could strike. That fault is drawn from this item of this stream.
struct OwnCallSite {
  std::string stream;
  std::uint64_t item = 0;
  std::int64_t at_ns = 0;
  std::string operation;  // "put_object".
  std::string details;    // Its client, its arguments and the node's answer, even if that was lost.
  // A search of all placements may fix the item's first draw to 1 plus the position of one of these
  // kinds. An empty entry does not fit the call.
  std::vector<std::string> placements = {};
};

// This placement is no further fault. It ends an earlier one.
inline constexpr const char* kWakingKind = "moment of waking";

}  // namespace keelson::scenarios

// The operations and calls of a test's own clients, as they pass between a storm and the tester.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "sim/true_time.h"

namespace keelson::scenarios {

struct OwnOperation {
  sim::Duration at{};  // Since the faults began.
  std::size_t client = 0;
  std::shared_ptr<const void> value = {};  // Only the test knows its type.
};

// A call that a fault could strike. That fault is drawn from this item of this stream.
struct OwnCallSite {
  std::string stream;
  std::uint64_t item = 0;
  std::int64_t at_ns = 0;
  std::string operation;  // "put_object".
  std::string details;    // Its client, its arguments and the node's answer, even if that was lost.
};

}  // namespace keelson::scenarios

// ReadMeter: counts what a caller of the store reads against a budget of memory.
//
// The size of a read is known only afterwards. If it does not fit, the coordinator drops the
// result, waits for that much memory, and reads again. So no operation has to estimate its needs.
#pragma once

#include <cstddef>
#include <functional>

#include "core/base/result.h"
#include "core/runtime/clock.h"

namespace keelson::kv {

// Both functions act for the running fiber. Without them, reads have no budget.
struct ReadMeter {
  // Counts the bytes, and returns whether they fit. Never suspends.
  std::function<bool(std::size_t bytes)> try_add = {};
  // Waits until all that was counted fits. Errors: unavailable.
  std::function<Result<void>(Deadline)> wait = {};
};

}  // namespace keelson::kv

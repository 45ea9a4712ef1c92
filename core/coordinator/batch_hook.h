// BatchHook: lets a simulation watch, delay or change each batch that a node is about to execute.
#pragma once

#include <functional>

#include "core/kv/store.h"
#include "core/runtime/scheduler.h"

namespace keelson::kv {

// It runs on the caller's fiber, may suspend, and executes the batch by calling `execute`.
using BatchHook = std::function<Result<BatchOutcome>(
    Scheduler& scheduler, Batch batch, const std::function<Result<BatchOutcome>(Batch)>& execute)>;

}  // namespace keelson::kv

// Lets one fiber at a time use something, such as a connection to the state's database. For the
// state store alone.
#pragma once

#include "core/runtime/fair_lock.h"
#include "core/runtime/sync.h"

namespace keelson::kv {

using FiberLock = FairLock;

}  // namespace keelson::kv

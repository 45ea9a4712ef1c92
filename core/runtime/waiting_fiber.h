// Every call that waits begins here, so that a wait outside a fiber is explained in one place.
#pragma once

#include "core/base/check.h"
#include "core/runtime/fiber.h"

namespace keelson {

// Takes Fiber::current().
inline Fiber& waiting_fiber(Fiber* current) {
  if (current == nullptr) [[unlikely]] {
    misuse("only a fiber can wait; use an Env inside its machine's program, or Machine::spawn()");
  }
  return *current;
}

}  // namespace keelson

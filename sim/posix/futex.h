// The system call futex, on which C++ builds futures, semaphores, latches, barriers, waits for
// atomics and the guards of local statics.
#pragma once

#include <cstdint>
#include <ctime>

#include "sim/posix/description.h"

namespace keelson::posix {

class Process;

// Waits or wakes. Any other operation ends the process, because callers retry without looking at
// the error. Suspends.
Outcome call_futex(Process& process, const std::uint32_t* word, int operation, std::uint32_t value,
                   const timespec* time, std::uint32_t bits);

}  // namespace keelson::posix

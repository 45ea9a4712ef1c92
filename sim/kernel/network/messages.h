// Messages of sendmsg() and recvmsg(), with the descriptors that go over Unix sockets.
#pragma once

#include <cstdint>

#include "sim/kernel/processes/thread.h"

namespace keelson::packaged {

// The message is the structure at `address` in the program's memory. Both suspend.
Outcome send_message(Thread& thread, int descriptor, std::uint64_t address, int flags);
Outcome receive_message(Thread& thread, int descriptor, std::uint64_t address, int flags);

}  // namespace keelson::packaged

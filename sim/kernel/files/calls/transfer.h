// The read or write behind preadv2(), pwritev2() and io_submit().
#pragma once

#include <sys/uio.h>

#include <cstdint>
#include <optional>

#include "sim/kernel/core/description.h"

namespace keelson::packaged {

constexpr int kKnownTransferFlags = RWF_HIPRI | RWF_DSYNC | RWF_SYNC | RWF_NOWAIT | RWF_APPEND;

struct Transfer {
  bool writes = false;
  std::optional<std::uint64_t> offset = {};  // Without one, it uses the description's position.
  int flags = 0;                             // Some of kKnownTransferFlags.
};

// The caller has checked the access mode. May suspend.
Outcome transfer(Thread& thread, Description& description, IoBuffer& buffer, const Transfer& how);

}  // namespace keelson::packaged

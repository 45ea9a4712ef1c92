// A Ring is an io_uring that the kernel permits this process to use.
#pragma once

#include <memory>

#include "core/base/result.h"

struct io_uring;

namespace keelson {

struct CloseRing {
  void operator()(io_uring* ring) const;
};
using Ring = std::unique_ptr<io_uring, CloseRing>;

// Errors: invalid_argument, "io_uring is not permitted: ...".
Result<Ring> open_ring(unsigned entries);

// Returns whether the kernel knows the operation, such as IORING_OP_FSYNC.
bool supports(const Ring& ring, int operation);

}  // namespace keelson

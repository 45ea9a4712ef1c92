// Translates the errors of a machine's disk and network for programs that were written for Linux.
#pragma once

#include "core/base/result.h"

namespace keelson::sim {

// Returns a positive errno.
int errno_of(const Error& error);

}  // namespace keelson::sim

// The kernel's name for sim/disk/range_set.h.
#pragma once

#include "sim/disk/range_set.h"

namespace keelson::packaged {

using sim::RangeSet;

}  // namespace keelson::packaged

// The tests of the oracles share these node ids.
#pragma once

#include "core/raft/types.h"

namespace keelson::scenarios {

inline constexpr NodeId kN1{1};
inline constexpr NodeId kN2{2};
inline constexpr NodeId kN3{3};
inline constexpr NodeId kN4{4};

}  // namespace keelson::scenarios

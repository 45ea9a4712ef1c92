// MemberRole: what an operator wants a node to be in a group.
#pragma once

#include <cstdint>

namespace keelson::scenarios {

enum class MemberRole : std::uint8_t { none, learner, voter };

}  // namespace keelson::scenarios

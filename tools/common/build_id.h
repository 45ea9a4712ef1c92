// Which build this is, by the object code of all that a node is made of: programs of one build say
// the same, and a recording is replayed by the build that made it.
#pragma once

#include <string_view>

namespace keelson {

std::string_view build_id();

}  // namespace keelson

// The variables of the caller that every tested command inherits.
#pragma once

#include <string>

namespace keelson::scenarios {

// True for a name such as PATH, HOME or GOFLAGS.
bool steers_toolchain(const std::string& name);

}  // namespace keelson::scenarios

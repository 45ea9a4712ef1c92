// This file suggests known names for an unknown one.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace keelson::scenarios {

// Returns "is 'a' or 'b' meant?", or an empty text if no name is near.
std::string ask_if_meant(std::string_view given, const std::vector<std::string>& names);

// The same, but without a near name it returns "it has a, b, c". The `others` may only be near.
std::string say_nearest(std::string_view given, const std::vector<std::string>& names,
                        const std::vector<std::string>& others = {});

}  // namespace keelson::scenarios

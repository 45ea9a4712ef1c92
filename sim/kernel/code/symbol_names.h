// Makes the symbols of C++ and Rust readable.
#pragma once

#include <string>
#include <string_view>

namespace keelson::packaged {

// Returns a name like "shop::Till::sell", without any types. Other symbols stay as they are.
std::string readable_name(std::string_view symbol);

}  // namespace keelson::packaged

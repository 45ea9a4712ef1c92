// The name of a file, as streams of choices have it.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

namespace keelson::programs {

// Returns the last part of a path, in printable ASCII.
inline std::string plain_file_name(std::string_view path) {
  std::string name(path.substr(path.rfind('/') + 1));
  std::ranges::replace_if(
      name, [](char each) { return each < ' ' || each > '~'; }, '?');
  return name;
}

}  // namespace keelson::programs

// SourceLine: where a piece of code comes from.
#pragma once

#include <cstdint>
#include <string>

namespace keelson::packaged {

// The search for races prefers the user's code, and leaves a language's runtime alone.
enum class Author : std::uint8_t { user, library, runtime };

struct SourceLine {
  std::string file = {};  // Without a line table this is like "libc.so.6+0x85d16", or empty.
  int number = 0;         // It is 0 without a line table.
  std::string function = {};
  Author author = Author::user;

  // Returns "bank.c:14".
  std::string brief() const {
    return file.substr(file.rfind('/') + 1) + (number > 0 ? ":" + std::to_string(number) : "");
  }
};

}  // namespace keelson::packaged

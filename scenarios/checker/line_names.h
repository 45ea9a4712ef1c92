// LineNames: how an explanation points to lines of a history. The reader of a file looks for their
// numbers, and the reader of a run for their times.
#pragma once

#include <cstddef>
#include <functional>
#include <string>

namespace keelson::checker {

struct LineNames {
  // Returns a text such as "2.300 s". Without one, a line is named by its number.
  std::function<std::string(std::size_t line)> time_of = {};

  // "in line 12", or "at 2.300 s".
  std::string where(std::size_t line) const;
  // "line 12", or "at 2.300 s".
  std::string name(std::size_t line) const;
  // "lines 7 and 9", or "2.100 s to 2.300 s". `last` is 0 if the operation never ended.
  std::string span(std::size_t first, std::size_t last) const;
};

}  // namespace keelson::checker

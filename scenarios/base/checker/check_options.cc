// Tested by tests/scenarios/protocols/contradiction_test.cc.
#include "scenarios/base/checker/check_options.h"

#include <fmt/format.h>

namespace keelson::checker {

namespace {

bool knows_time(const LineNames& names, std::size_t line) {
  return names.time_of && !names.time_of(line).empty();
}

}  // namespace

std::string LineNames::where(std::size_t line) const {
  return knows_time(*this, line) ? name(line) : "in " + name(line);
}

std::string LineNames::name(std::size_t line) const {
  return knows_time(*this, line) ? "at " + time_of(line) : fmt::format("line {}", line);
}

std::string LineNames::span(std::size_t first, std::size_t last) const {
  if (last == 0) return name(first);
  if (!knows_time(*this, first) || !knows_time(*this, last)) {
    return fmt::format("lines {} and {}", first, last);
  }
  return time_of(first) == time_of(last) ? name(first) : time_of(first) + " to " + time_of(last);
}

}  // namespace keelson::checker

// PlaceName: a place in a program's code, as a script names it: "bank.c:14" or "bank+0x11c9".
// Tested by tests/tools/test_places.py.
#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string>

#include "scenarios/base/faults/fault_script.h"

namespace keelson::programs {

struct PlaceName {
  std::string file;
  int line = 0;  // It is 0 if the place has an offset.
  std::uint64_t offset = 0;
};

// Returns nothing if the step's site is a system call, whose name a blank follows.
inline std::optional<PlaceName> place_of_step(const ScriptStep& step) {
  const std::string& site = step.site;
  const std::size_t at = site.find_last_of(":+");
  if (at == std::string::npos || at == 0 || site.find_first_of(" *") != std::string::npos)
    return {};
  PlaceName name{site.substr(0, at)};
  const char* const end = site.data() + site.size();
  const auto parsed = site.compare(at, 3, "+0x") == 0
                          ? std::from_chars(site.data() + at + 3, end, name.offset, 16)
                          : std::from_chars(site.data() + at + 1, end, name.line);
  const bool is_place = parsed.ptr == end && (site[at] == ':' ? name.line > 0 : name.offset > 0);
  return is_place ? std::optional(name) : std::nullopt;
}

}  // namespace keelson::programs

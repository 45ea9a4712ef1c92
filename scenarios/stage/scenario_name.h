// A scenario that a file describes is named by the file's path, with a suffix if `--faults` limits
// its faults. Workers, reports and .repro files pass the name on, so they all keep the limit.
#pragma once

#include <string_view>

namespace keelson::scenarios {

inline constexpr std::string_view kAntithesisSuffix = "+antithesis";

// Returns the name without the suffix.
constexpr std::string_view file_of_scenario(std::string_view name) {
  if (name.ends_with(kAntithesisSuffix)) name.remove_suffix(kAntithesisSuffix.size());
  return name;
}

}  // namespace keelson::scenarios

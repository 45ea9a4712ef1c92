// A scenario that a file describes is named by the file's path, with a suffix if flags select its
// faults (fault_selection.h). Reports and .repro files have the name, so they keep the selection.
#pragma once

#include <string_view>

namespace keelson::scenarios {

inline constexpr std::string_view kAntithesisSuffix = "+antithesis";

// Returns the name without the suffix.
constexpr std::string_view file_of_scenario(std::string_view name) {
  if (name.ends_with(kAntithesisSuffix)) name.remove_suffix(kAntithesisSuffix.size());
  for (const std::string_view key : {"+without=", "+with=", "+faults="}) {
    const std::size_t at = name.rfind(key);
    if (name.find_first_of(".'", at) == name.npos) name = name.substr(0, at);
  }
  return name;
}

}  // namespace keelson::scenarios

// What --faults, --with and --without say about a scenario file. Its name ends with them:
//
//   suffix = [ "+faults=" list ] [ "+with=" list ] [ "+without=" list ] [ "+antithesis" ]
#pragma once

#include <set>
#include <string>
#include <string_view>

namespace keelson::scenarios {

struct FaultSelection {
  using Names = std::set<std::string>;

  Names only = {};  // Empty: those of the file. It may have the word "none".
  Names with = {};
  Names without = {};
  bool is_for_antithesis = false;

  bool operator==(const FaultSelection&) const = default;
};

// Splits a list at commas and blanks, and ignores the case of letters.
FaultSelection::Names names_in_list(std::string_view list);

std::string suffix_of(const FaultSelection& selection);
FaultSelection selection_in(std::string_view scenario);

// A scenario that a file describes is named by the file's path, with a suffix if flags select its
// faults (fault_selection.h). Reports and .repro files have the name, so they keep the selection.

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

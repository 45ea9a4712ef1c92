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

}  // namespace keelson::scenarios

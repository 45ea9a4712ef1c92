// How release 0.10.0 has combined the parts of the storm.
//
// A stored run lists each part that was drawn, even one that another part then kept out. So a file
// of that release needs these rules to get its parts again. They never change.
#pragma once

#include <string_view>

namespace keelson::scenarios::rules_of_0_10 {

bool exclude_each_other(std::string_view one, std::string_view other);
// True if random faults have damaged no disk beside this part.
bool needs_fault_budget(std::string_view part);

}  // namespace keelson::scenarios::rules_of_0_10

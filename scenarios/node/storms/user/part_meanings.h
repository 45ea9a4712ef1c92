// This file describes each part of the storm, for `list --parts`.
#pragma once

#include <string_view>

namespace keelson::scenarios {

// Returns one sentence without its full stop. It is empty for an unknown name.
std::string_view meaning_of_part(std::string_view part);

}  // namespace keelson::scenarios

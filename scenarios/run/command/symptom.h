// Tells apart the ways in which one test of one build fails.
#pragma once

#include <string>
#include <string_view>

namespace keelson::programs {

// Returns a hash of the error in a failed test's output, without its values, and of the source
// lines that the output names.
std::string symptom_in(std::string_view output);

}  // namespace keelson::programs

// Tells people which failures were excused, and which excuses should change.
#pragma once

#include <string>

#include "tools/simulate/reports/summary.h"

namespace keelson::simulate {

inline constexpr const char* kTooFrequent = "a known failure has become far more frequent";

// Returns a line for each entry that was met, and for each that enough seeds have missed.
std::string known_as_text(const Summary& summary);
// Returns lines about too frequent entries, too wide ones, and the build before the change.
std::string excuses_as_text(const Summary& summary);

}  // namespace keelson::simulate

// Tells which source lines of the tested programs have run: in the verdict, and as an lcov file.
#pragma once

#include <span>
#include <string>

#include "tools/engine/reports/summary.h"

namespace keelson::simulate {

// Returns indented lines, or nothing if no coverage was asked for.
std::string line_coverage_as_text(const Summary& summary);

// These do nothing if the path is empty.
Result<void> check_can_cover(const std::string& path, std::span<const ScenarioSpec> scenarios);
Result<void> write_lcov(const std::string& path, std::span<const Summary> summaries);

}  // namespace keelson::simulate

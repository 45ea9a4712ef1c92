// Picks the functions that a verdict names as never run. A large program has thousands, and most of
// them have nothing to do with faults.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/stage/line_coverage.h"

namespace keelson::simulate {

struct LineCounts {
  std::uint64_t all = 0;
  std::uint64_t run = 0;
  std::uint64_t under_faults = 0;

  void add(std::span<const scenarios::Reach> lines);
};

// A function has all lines up to the next one. The views point into the coverage.
struct CoveredFunction {
  std::string_view path;
  int line = 0;
  std::string_view name;
  LineCounts counts = {};
  bool has_run = false;

  // Returns the name without its package or namespace.
  std::string_view own_name() const;
};

std::vector<CoveredFunction> functions_in(std::string_view path,
                                          const scenarios::SourceCoverage& source);

struct UnrunFunctions {
  std::string word = {};                        // All their names have it. It may be empty.
  std::vector<CoveredFunction> functions = {};  // The weightiest is first.
};

UnrunFunctions largest_related_functions(const scenarios::LineCoverage& coverage);

}  // namespace keelson::simulate

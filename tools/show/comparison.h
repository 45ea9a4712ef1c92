// Compares a failing run with the nearest run that passes.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace keelson::show {

struct TraceLine {
  std::int64_t at = 0;
  std::string machine;
  std::string text;
  bool is_log = false;  // A program or a node has printed it.

  bool operator==(const TraceLine&) const = default;
};

struct Comparison {
  struct Part {
    std::string title;
    std::int64_t at = 0;
    std::vector<std::string> lines = {};
  };
  std::string heading;
  std::vector<Part> parts = {};
};

// Shows where the runs part, and the log lines that only the failure has. `change` says how
// the passing run differs, such as "lacks one fault".
Comparison compare_runs(const std::vector<TraceLine>& failing,
                        const std::vector<TraceLine>& passing, const std::string& change);

std::string to_text(const Comparison& comparison);

}  // namespace keelson::show

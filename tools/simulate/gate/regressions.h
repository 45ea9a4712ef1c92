// Stored failures, each of a bug that is gone: .repro files that must hold on the present code.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "tools/simulate/workers/worker_pool.h"

namespace keelson::simulate {

struct Regression {
  std::string file;      // Its path, or why it cannot be run.
  std::string scenario;
  std::uint64_t listed = 0;   // Choices in the file,
  std::uint64_t matched = 0;  // and those that the run asked for.
  std::optional<Outcome::Failure> failure = {};
  bool is_deterministic = true;
  std::vector<std::string> missed_faults = {};  // They struck when the failure was stored.
  bool is_accepted = false;                     // The run met a failure that its file accepts.

  // Returns why the run no longer tests what it was stored for, or an empty string.
  std::string staleness() const;
  bool is_stale() const { return !staleness().empty(); }
  std::uint64_t match_percent() const { return listed == 0 ? 100 : 100 * matched / listed; }
};

// Runs every .repro file in the folder and below it, in the order of their names, each in two
// processes. Errors: invalid_argument: the folder or a file cannot be read.
Result<std::vector<Regression>> run_regressions(const std::string& folder);

}  // namespace keelson::simulate

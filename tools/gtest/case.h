// Case: everything that determines one run of a test, and what came of that run.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sim/choices.h"
#include "tools/gtest/simulation.h"
#include "tools/simulate/crashes/watchdog.h"

namespace keelson::gtest {

// rapidcheck generates a tree: a value, its simpler forms, their simpler forms, and so on. A path
// names one of them by the position that it takes at each level.
using ShrinkPath = std::vector<std::uint64_t>;

struct Case {
  std::uint64_t seed = 0;
  std::vector<ShrinkPath> paths = {};  // One for each generated value. Missing ones are empty.
  std::optional<sim::ChoicesByStream> choices = {};  // Without them, the seed makes the choices.
  scenarios::RunLimits limits = {};
  simulate::RunTimes times = {};
};

struct CaseResult {
  Ending ending = Ending::passed;
  std::string message = {};
  std::string fingerprint = {};  // Failures of one kind have the same.
  bool is_lost = false;          // The process has ended without telling any of the following.
  sim::TrueTime at = {};
  std::uint64_t events = 0;
  std::int64_t processor_ms = 0;
  std::vector<ShrinkPath> paths = {};          // The case's paths, as far as they exist.
  std::vector<sim::DrawnChoice> choices = {};  // Only a failure has them.
  std::string explanation = {};                // Only an explained failure has these two.
  std::string page = {};
};

struct FailedCase {
  Case input;
  CaseResult result;
};

// A result travels in this form from the run's process to the test's.
std::string encode(CaseResult result);
// Returns nothing if the bytes are incomplete.
std::optional<CaseResult> decode(std::string_view bytes);

}  // namespace keelson::gtest

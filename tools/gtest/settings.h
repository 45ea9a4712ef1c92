// The environment variables of simulated tests. docs/testing/library-reference.md lists them.
#pragma once

#include <cstdint>
#include <string>

#include "core/base/result.h"

namespace keelson::gtest {

struct Settings {
  std::uint64_t first_seed = 0;
  std::uint64_t seeds = 0;
  std::int64_t shrink_ms = 0;
  std::int64_t search_ms = 0;
  std::string replay;  // A .repro file to run in place of seeds, or empty.
  std::string out;     // The folder for the files of failures.
  std::string trace;   // The file for the trace of one run, or empty.
  std::size_t jobs = 1;
};

// Errors: invalid_argument, with the name of the variable.
Result<Settings> read_settings();

}  // namespace keelson::gtest

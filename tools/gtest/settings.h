// The environment variables of simulated tests. docs/testing/library-reference.md lists them.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "core/base/result.h"

namespace keelson::gtest {

struct Settings {
  std::uint64_t first_seed = 0;
  std::uint64_t seeds = 0;
  std::chrono::seconds shrink_time{};
  std::string replay;  // A .repro file to run in place of seeds, or empty.
  std::string out;     // The folder for the files of failures.
};

// Errors: invalid_argument, with the name of the variable.
Result<Settings> read_settings();

}  // namespace keelson::gtest

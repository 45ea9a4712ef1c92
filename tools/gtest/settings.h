// The settings of a simulated test, from its code and from the environment. The environment wins.
// docs/testing/library-reference.md lists them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "tools/gtest/simulation.h"

namespace keelson::gtest {

inline constexpr std::size_t kJobsMax = 256;  // Each job takes a file descriptor.

struct Settings {
  std::uint64_t first_seed = 1;
  bool is_seed_named = false;  // KEELSON_SEED asks for a certain run.
  std::uint64_t seeds = 0;
  std::optional<sim::Duration> time = {};
  std::optional<std::size_t> jobs = {};
  std::int64_t shrink_ms = 0;
  std::int64_t search_ms = 0;
  std::string replay = {};  // A .repro file to run in place of seeds, or empty.
  std::string out = {};     // The folder for the files of failures.
  std::string trace = {};   // The file for the trace of one run, or empty.
  // Each sentence names a setting that has no effect, or not the one that was asked for.
  std::vector<std::string> warnings = {};
};

// Returns the variables of this process that are meant for Keelson or for rapidcheck.
NamedTexts testing_variables();

// Errors: invalid_argument, with the name of the setting.
Result<Settings> read_settings(const TestSettings& in_code, const NamedTexts& variables);

// Returns the warnings for a test that `run` or `gate` has started, whose flags choose the seeds.
std::vector<std::string> warnings_under_tester(const TestSettings& in_code,
                                               const NamedTexts& variables);

}  // namespace keelson::gtest

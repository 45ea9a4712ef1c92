// Runs a case in a child process. A crash is then a failure like any other, which can be shrunk,
// and no run sees what an earlier one has left in global variables.
#pragma once

#include <string>

#include "tools/gtest/case.h"

namespace keelson::gtest {

struct ForkOptions {
  bool is_quiet = false;  // Drops what the run prints.
  // The command that repeats the run. With it, a failure gets an explanation and a page.
  std::string repeat = {};
};

CaseResult run_forked(const SimulatedTest& test, const Case& input,
                      const ForkOptions& options = {});

}  // namespace keelson::gtest

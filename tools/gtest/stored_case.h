// A failed case as a .repro file (sim/shrinking/repro.h). The path of generated value N is the
// stream "rapidcheck/N". Its positions count from 1, because the file leaves out zeros.
#pragma once

#include <string>

#include "core/base/result.h"
#include "tools/gtest/case.h"

namespace keelson::gtest {

struct StoredCase {
  std::string test;
  Case input;
};

std::string to_repro_text(const std::string& test, const FailedCase& failed);
// Errors: invalid_argument, with the path.
Result<StoredCase> load_case(const std::string& path);

}  // namespace keelson::gtest

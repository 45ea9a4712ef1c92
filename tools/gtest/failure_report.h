// What a failed test tells its author.
#pragma once

#include <string>

#include "tools/gtest/case.h"
#include "tools/gtest/settings.h"

namespace keelson::gtest {

// Runs the case once more to explain it, writes its files, and returns the test's message.
std::string report_failure(const SimulatedTest& test, const FailedCase& failed,
                           const Settings& settings);

}  // namespace keelson::gtest

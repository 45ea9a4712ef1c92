// One run of a test, inside the process that was forked for it.
#pragma once

#include <functional>
#include <string>

#include "tools/gtest/case.h"

namespace keelson::gtest {

// Runs under the tripwire and the watchdog, until the body returns or something fails. Then it
// calls `deliver` and ends the process. A failure is explained unless `repeat` is empty.
[[noreturn]] void run_and_exit(const SimulatedTest& test, const Case& input,
                               const std::string& repeat,
                               const std::function<void(CaseResult)>& deliver) noexcept;

}  // namespace keelson::gtest

// Reads the stacks that Go, Java and Python print of themselves.
#pragma once

#include <string>
#include <vector>

#include "sim/kernel/hangs.h"

namespace keelson::programs {

struct RuntimeStacks {
  // The threads that run only the runtime's own code are left out.
  std::vector<packaged::ThreadState> threads;
  std::vector<std::string> circle;  // The threads of a deadlock that the runtime has found.
  std::vector<std::string> tests;   // Go's tests that are under way.
};

RuntimeStacks read_runtime_stacks(packaged::Runtime runtime, const std::string& dump);

}  // namespace keelson::programs

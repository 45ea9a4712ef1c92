// A failure of a simulated test (tools/gtest) can run only in that test's program. So the command
// line hands a command about such a .repro file to the program that the file names.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/base/result.h"

namespace keelson::simulate {

// Returns the command's exit code, or nothing if it is not about a test or its file. `words` are
// the whole command line. Errors: invalid_argument, if the program or its test is gone.
Result<std::optional<int>> hand_to_test_program(const std::vector<std::string>& words);

// In a test's program: returns the command line that it was handed, if any. From then on, standard
// output is that of the command.
std::vector<std::string> take_handed_command();

}  // namespace keelson::simulate

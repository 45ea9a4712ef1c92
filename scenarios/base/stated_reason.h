// Finds in the output of a failed program why it has failed, and where.
#pragma once

#include <string>
#include <string_view>

#include "scenarios/base/failure.h"

namespace keelson::scenarios {

// Returns the line of `output` that says why a program failed: the last failed assertion, panic or
// exception, with the place in the source if a traceback has it. Empty if there is none.
std::string stated_reason(std::string_view output);

struct StatedReason {
  std::string words = {};  // They lack the place and the statement that a traceback has added.
  std::string place = {};  // "server.c:41".
  std::string text = {};   // It is the result of stated_reason().
};
StatedReason reason_in(std::string_view output);

// Returns what the output of a failed program says: its reason or else its last line, and the place
// of that.
FailureFacts facts_in(std::string_view output);

// Returns ": " and the gist of the stated reason, or else of the last line. Empty if there is no
// gist. Append it to the kind of a failure, so that different errors are different failures.
std::string reason_suffix(std::string_view output);

}  // namespace keelson::scenarios

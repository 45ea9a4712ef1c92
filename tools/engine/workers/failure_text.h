// Puts the facts of a failure into words, for text and pages.
#pragma once

#include <string>

#include "scenarios/base/failure.h"
#include "tools/engine/workers/outcome.h"

namespace keelson::simulate {

// Returns "broke 'token'". The text of `run` and the page share it.
std::string say_what_broke(const scenarios::Failure& failure);

// Returns a line that says whose check has failed, or an empty text if that is unknown.
std::string say_blame(const Outcome& outcome);

// Returns the lines that follow the message: the stack and the last words of a crash, or the
// servers of a wrong history. Each begins with a line end.
std::string details_of(const scenarios::Failure& failure);

// Returns words that follow "it", such as "needs read_error on n2". They are empty if the faults
// are unknown.
std::string say_needs(const scenarios::NeededFaults& needs);

}  // namespace keelson::simulate

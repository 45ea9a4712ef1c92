// Tells one crash from another.
#pragma once

#include <string>

#include "scenarios/run/deployment/output/printed.h"
#include "scenarios/stage/failure.h"
#include "sim/kernel/process_crash.h"

namespace keelson::programs {

// Returns what the program said about the crash, such as a failed assertion, or an empty string.
std::string reason_for(const packaged::ProcessCrash& crash, const Printed& printed);

// Returns the kind of the failure. It has the signal, the program, and the instruction or `reason`.
std::string kind_of(const packaged::ProcessCrash& crash, const std::string& reason);

// Sets the program, the signal, the stack and the place. Call it while the crash is reported.
void add_facts_of(const packaged::ProcessCrash& crash, scenarios::FailureFacts& facts);

}  // namespace keelson::programs

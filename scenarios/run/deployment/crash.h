// Decides whether a process may crash, and tells one crash from another.
#pragma once

#include <string>

#include "scenarios/run/deployment/output/printed.h"
#include "scenarios/system/system.h"

namespace keelson::programs {

struct Crash {
  std::string executable;  // Its path.
  std::string how;         // "ended by SIGSEGV at server+0x1139", or "ended by SIGABRT".
};

bool is_allowed(const Crash& crash, const System& system);

// Returns what the program said about the crash, such as a failed assertion, or an empty string.
std::string reason_for(const Crash& crash, const Printed& printed);

// Returns the kind of the failure. It has the signal, the program, and the instruction or `reason`.
std::string kind_of(const Crash& crash, const std::string& reason);

}  // namespace keelson::programs
